package cue

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/internal/spelling"
	"github.com/writ-dev/writ/lang/diag"
)

// onlyPackage is the name of the package that a directory holds. Files without
// a package clause make a package only when they are alone.
func onlyPackage(dir string, files []*ast.File) (string, error) {
	byName := map[string][]*ast.File{}
	for _, f := range files {
		byName[packageName(f)] = append(byName[packageName(f)], f)
	}
	if len(byName) > 1 {
		delete(byName, "")
	}

	names := slices.Sorted(maps.Keys(byName))
	switch len(names) {
	case 0:
		return "", diag.List{{
			Code: "CUE003", Message: "no CUE files in " + dir,
			Hint: "name the directory or the file that holds the program",
		}}
	case 1:
		return names[0], nil
	}
	return "", diag.List{describeSeveralPackages(dir, byName)}
}

// describeSeveralPackages takes the package with the most files for the intended one. Of
// equally large packages, it prefers the one that is named after the directory.
func describeSeveralPackages(dir string, byName map[string][]*ast.File) diag.Diagnostic {
	names := slices.Sorted(maps.Keys(byName))
	intended := names[0]
	for _, name := range names {
		surplus := len(byName[name]) - len(byName[intended])
		if surplus > 0 || (surplus == 0 && name == path.Base(dir)) {
			intended = name
		}
	}

	d := diag.Diagnostic{
		Code:    "CUE003",
		Pos:     diag.Position{File: dir},
		Message: "the directory contains several packages",
		Hint:    "name one of them, as DIR:" + intended,
	}

	misspelt := slices.IndexFunc(names, func(name string) bool {
		isLessLikely := len(byName[name]) < len(byName[intended]) || intended == path.Base(dir)
		return name != intended && isLessLikely && len(name) > 2 && spelling.Nearest(name, []string{intended}) != ""
	})

	for i, name := range names {
		first := byName[name][0]
		if i != misspelt {
			d.Notes = append(d.Notes, diag.Note{Pos: diag.Position{File: first.Filename}, Text: "package " + name})
			continue
		}

		d.Pos = findPackageName(first)
		d.Message += fmt.Sprintf(", and the clause %q looks misspelt", "package "+name)
		d.Hint = suggestName(intended)
	}
	return d
}

// findPackageName returns the position of the name in a file's package clause.
func findPackageName(f *ast.File) diag.Position {
	for _, declaration := range f.Decls {
		if clause, ok := declaration.(*ast.Package); ok {
			return position(clause.Name.Pos())
		}
	}
	return diag.Position{File: f.Filename}
}
