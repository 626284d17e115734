package cue

import (
	"io/fs"
	"path"

	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
)

// LocateModuleFile finds a file that is named like an import, such as example.com/lib/a.yaml,
// in the dependencies of the module around dir. It returns the file's name in fsys, or "" if no
// dependency has that path. A download must match its pin. Errors are a diag.List.
func LocateModuleFile(fsys fs.FS, dir string, settings lang.Settings, name string) (string, error) {
	l := newLoader(lang.Program{FS: fsys, Settings: settings}, nil)
	if err := l.findModule(dir); err != nil {
		return "", err
	}

	holders := l.dependencies.holding(ast.ImportPath{Path: name})
	if len(holders) == 0 {
		return "", nil
	}

	d := holders[0]
	root := l.root(d)
	download, isDownload := d.getDownload()
	if _, err := l.reader.Stat(root); err != nil && isDownload {
		return "", diag.List{{
			Code:    lockfile.Code,
			Pos:     d.pos,
			Message: "the module " + download.String() + ", which has " + name + ", is not downloaded",
			Hint:    lockfile.FetchHint,
			Cause:   diag.NotFetched,
		}}
	}
	if err := l.verifyModule(module{root: root}); err != nil {
		return "", err
	}

	rest, _ := below(name, d.path)
	file := path.Join(root, rest)
	if _, err := l.reader.Stat(file); err != nil {
		return "", diag.List{{
			Code:    "CUE006",
			Pos:     d.pos,
			Message: "the module " + d.path + " has no file " + rest,
			Hint:    "correct the name " + name + "; the module's files are in " + root,
		}}
	}
	return file, nil
}
