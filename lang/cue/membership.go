package cue

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"cuelang.org/go/cue/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Membership records which files are part of some programs. It parses only the headers of
// files, and evaluates nothing. It is not for concurrent use.
type Membership struct {
	headers map[string]*ast.File
	members map[string]bool
	// packages has, for each directory with members, the name of their package.
	packages map[string]string
	// takesInputs has the directories that contribute to an entry's own package.
	takesInputs map[string]bool
	// fileEntries has, by directory, an entry that is a single file.
	fileEntries map[string]string
	imported    map[packageKey]bool
	// isSettled has the entries whose files do not depend on inputs.
	isSettled map[string]bool
}

// NewMembership returns a Membership without programs. All programs must have the same FS.
func NewMembership() *Membership {
	return &Membership{
		headers: map[string]*ast.File{}, members: map[string]bool{}, packages: map[string]string{},
		takesInputs: map[string]bool{}, fileEntries: map[string]string{},
		imported: map[packageKey]bool{}, isSettled: map[string]bool{},
	}
}

// Add records the files that a program has with its inputs, and the files that they import.
// After an error, the program may have further files.
func (m *Membership) Add(p lang.Program) error {
	if m.isSettled[p.Entry] {
		return nil
	}

	l := m.newLoader(p)
	dir, files, err := l.selectEntryFiles()
	if err != nil {
		return err
	}

	if dir != l.program.Entry && !p.Tests {
		m.fileEntries[dir] = l.program.Entry
	}
	for _, f := range files {
		m.takesInputs[path.Dir(f.Filename)] = true
	}
	m.isSettled[p.Entry] = len(l.inputs.known) == 0
	return m.addFiles(l, files)
}

// AddPackageOf records the package of the file p.Entry, for any inputs.
func (m *Membership) AddPackageOf(p lang.Program) error {
	if m.members[p.Entry] {
		return nil
	}

	p.Tests = true // a test file is loaded with its package
	l := m.newLoader(p)
	l.inputs.all = true
	_, files, err := l.selectEntryFiles()
	if err != nil {
		return err
	}
	return m.addFiles(l, files)
}

func (m *Membership) newLoader(p lang.Program) *loader {
	l := newLoader(p, nil)
	l.files = m.headers
	l.parsesHeaders = true
	return l
}

func (m *Membership) addFiles(l *loader, files []*ast.File) error {
	var problems diag.List
	for _, f := range files {
		m.members[f.Filename] = true
		if !lang.IsTest(f.Filename) {
			m.packages[path.Dir(f.Filename)] = packageName(f)
		}

		for spec := range f.ImportSpecs() {
			problems = append(problems, diag.From(m.addImport(l, spec))...)
		}
	}
	return problems.Err()
}

// addImport skips built-in, generated and downloaded packages, which import nothing of the user's.
func (m *Membership) addImport(l *loader, spec *ast.ImportSpec) error {
	text, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
	key := packageKey{l.module, text}
	first, _, _ := strings.Cut(text, "/")
	if m.imported[key] || first == libraryModule || !strings.Contains(first, ".") {
		return nil
	}
	m.imported[key] = true

	importPath := ast.ParseImportPath(l.dependencies.canonical(text))
	dirs, owner := l.packageDirs(importPath)
	var files []*ast.File
	for _, dir := range dirs {
		if lang.IsWithin(l.locateCache(), dir) || lang.IsWithin(path.Join(l.module.root, "cue.mod", "gen"), dir) {
			continue
		}
		if info, err := l.reader.Stat(dir); err != nil || !info.IsDir() {
			continue
		}

		found, err := l.packageFiles(dir, importPath.Qualifier, owner, newInputs(nil, nil), l.parse)
		if err != nil {
			return err
		}
		files = append(files, found...)
	}
	return m.addFiles(l, files)
}

// List returns the files that are part of a program, sorted.
func (m *Membership) List() []string { return slices.Sorted(maps.Keys(m.members)) }

// Has reports whether a file is part of a program.
func (m *Membership) Has(name string) bool { return m.members[name] }

// HasDir reports whether a file of a directory is part of a program, other than a test file.
func (m *Membership) HasDir(dir string) bool {
	_, ok := m.packages[dir]
	return ok
}

// ReadPackageName returns the package clause of the file p.Entry, or "".
func (m *Membership) ReadPackageName(p lang.Program) string {
	f, err := m.newLoader(p).parse(p.Entry)
	if err != nil {
		return ""
	}
	return packageName(f)
}

// ExplainOmission says why the package in its directory leaves out the file p.Entry, and how
// to include it. The reason is "" if no program has a file of that directory. inputs are
// the sets of inputs that the programs get.
func (m *Membership) ExplainOmission(p lang.Program, inputs []map[string]string) (reason, hint string) {
	name, dir := p.Entry, path.Dir(p.Entry)
	if !m.HasDir(dir) {
		return "", ""
	}
	if path.Base(name)[0] == '_' {
		return `starts with "_", so CUE leaves it out of its package`, "rename or remove it"
	}

	f, err := m.newLoader(p).parse(name)
	if err != nil {
		return "cannot be parsed, and no program includes it", "run 'writ lint' to see the error"
	}

	conditions := newInputs(nil, nil)
	conditions.all = true
	mayBeIncluded, _ := conditions.included(f) // the program that loads it reports the error
	own, wanted := packageName(f), m.packages[dir]

	switch {
	case !mayBeIncluded:
		return "is excluded by its @ignore attribute", "remove the attribute or the file"
	case m.fileEntries[dir] != "":
		return "is not rendered: the entry " + m.fileEntries[dir] + " is a single file", "name the directory as the entry"
	case own == "" && wanted != "":
		return "has no package clause, so the package in its directory leaves it out", "add 'package " + wanted + "'"
	case own != wanted:
		return "is in the package " + own + ", which no program uses", "write 'package " + wanted + "', or import it"
	case len(conditions.known) == 0:
		return "", ""
	case !m.takesInputs[dir]:
		return "is excluded by its @if attribute, because inputs do not reach an imported package", "move the condition to the entry package"
	}
	return "is excluded by its @if attribute in every environment", suggestCondition(slices.Sorted(maps.Keys(conditions.known)), inputs)
}

// suggestCondition explains how to satisfy an @if attribute with some names.
func suggestCondition(names []string, sets []map[string]string) string {
	for _, values := range sets {
		for _, input := range slices.Sorted(maps.Keys(values)) {
			if value := values[input]; slices.Contains(names, value) && values[value] != "true" {
				return fmt.Sprintf("@if(%s) needs the input %[1]s: true, not %s: %[1]s; add it to that environment", value, input)
			}
		}
	}
	return "@if holds for an input that is true; set " + strings.Join(names, ", ") + " accordingly in an environment"
}
