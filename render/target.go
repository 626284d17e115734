package render

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/yaml"
)

// allEnvironments stands for every environment of a project.
const allEnvironments = "all"

// Target is one program in one environment: what Render evaluates.
type Target struct {
	// Unit is the unit's name, and Environment the environment's; empty in a
	// project that has none.
	Unit, Environment string
	// Of is the unit of the project file that this one was made of; most often itself.
	Of string
	// Entry is the program, relative to the project. When Text is not nil, that is
	// what the file has.
	Entry string
	Text  []byte
	// Namespace and FallbackNamespace are as in Options.
	Namespace, FallbackNamespace string
	// Inputs the program must have; Offers it may have.
	Inputs, Offers map[string]string
	// Settings are of the language; directories are relative to the project.
	Settings lang.Settings
	// Optional says that having no document is no mistake.
	Optional bool
	// GetsDefaults is Project.DescribesRelease. The defaults are added after the programs are merged.
	GetsDefaults bool `json:",omitempty"`
}

// Options are how to render the target of the project in dir of a module.
func (t Target) Options(module fs.FS, dir string, evaluators map[Language]lang.Evaluator) Options {
	o := Options{
		FS: module, Entry: path.Join(dir, t.Entry), Inputs: t.Inputs, Offers: t.Offers,
		Settings: t.Settings.Below(dir), Namespace: t.Namespace, Evaluators: evaluators,
		Optional: t.Optional, FallbackNamespace: t.FallbackNamespace,
	}
	o.Settings.Environment = t.Environment
	if t.Text != nil {
		o.Overlay = map[string][]byte{o.Entry: t.Text}
	}
	return o
}

// String names the target for people: "web in prod".
func (t Target) String() string {
	s := t.Entry
	if t.Unit != "" {
		s = t.Unit
	}
	if t.Environment != "" {
		s += " in " + t.Environment
	}
	return s
}

// Select names the targets that are wanted.
type Select struct {
	// Environments are names, or "all". In a project that has environments one
	// must be named.
	Environments []string
	// Units are names or patterns of names; none means all. A unit of the project
	// file that is a pattern stands for all that it matches.
	Units []string
	// Inputs go before all others. The only program of a project must have
	// them; of several programs each takes those that it has.
	Inputs map[string]string
	// Code names those of Inputs that are expressions of Jsonnet.
	Code []string
}

// Targets lists the wanted programs of the project in dir, sorted by
// environment, in the order of the project file, and by unit.
//
// An input comes, in this order, from Select, from the unit, from the
// environment, or from the project.
func (p *Project) Targets(dir fs.FS, s Select) ([]Target, error) {
	environments, err := p.Selected(s.Environments)
	if err != nil {
		return nil, err
	}
	units, err := p.units(dir)
	if err != nil {
		return nil, err
	}
	for _, want := range s.Units {
		if !slices.ContainsFunc(units, func(u Unit) bool { return u.in([]string{want}) }) {
			return nil, unknown("unit", want, unitNames(units))
		}
	}
	var targets []Target
	for _, e := range environments {
		for _, u := range units {
			if !u.in(s.Units) || !u.everywhere && !u.in(e.Units) {
				continue
			}
			if u.group == "" && u.Name != "" {
				name, _ := lang.ResolveEntry(dir, u.Entry)
				if _, err := fs.Stat(dir, name); errors.Is(err, fs.ErrNotExist) {
					problems := lang.Failure(u.Pos, u.Entry, err)
					if u.Helm != nil {
						problems[0].Hint = "vendor the chart: run 'helm pull REPO/CHART --untar --untardir " + shellword.Quote(path.Dir(u.Entry)) + "'"
					}
					return nil, problems
				}
			}
			t := p.target(e, u)
			t.give(s.Inputs)
			t.Settings = p.Settings(e, u, s)
			t.Settings.Helm = u.resolveHelm(dir, e)
			t.Settings.Patches = u.resolvePatches(e, units)
			t.Settings.Omitted = p.listPatchFilesIn(u.Entry)
			targets = append(targets, t)
		}
	}
	if len(targets) == 0 {
		return nil, diag.List{{
			Code: "PROJECT", Pos: diag.Position{File: ProjectFile},
			Message: "no units to render", Hint: "check the environment's units: and the selected units",
		}}
	}
	return targets, nil
}

// give adds the inputs of a Select.
func (t *Target) give(inputs map[string]string) {
	for name, value := range inputs {
		if _, ok := t.Inputs[name]; ok || t.Unit == "" {
			t.Inputs[name] = value
		} else {
			t.Offers[name] = value
		}
	}
}

// Settings are those of a unit in an environment.
func (p *Project) Settings(e Environment, u Unit, s Select) lang.Settings {
	code := map[string]bool{}
	// Who goes before others decides by what is last.
	for _, given := range []struct {
		inputs map[string]string
		code   []string
	}{{p.Inputs, p.Code}, {e.Inputs, e.Code}, {u.Inputs, u.Code}, {s.Inputs, s.Code}} {
		for name := range given.inputs {
			code[name] = slices.Contains(given.code, name)
		}
	}
	maps.DeleteFunc(code, func(_ string, is bool) bool { return !is })
	return lang.Settings{Search: p.Search, Code: slices.Sorted(maps.Keys(code)), ReferenceJsonnet: p.ReferenceJsonnet, WholeCUE: p.WholeCUE, Modules: p.Modules, Language: string(u.Language)}
}

func (p *Project) target(e Environment, u Unit) Target {
	t := Target{
		Unit: u.Name, Of: cmp.Or(u.group, u.Name), Environment: e.Name, Entry: u.Entry,
		Inputs: map[string]string{}, Offers: map[string]string{}, Namespace: p.Namespace,
		Optional: u.optional, GetsDefaults: p.DescribesRelease,
	}
	for _, n := range []string{u.Namespace, e.Namespace} {
		if n != "" {
			t.Namespace = n
			break
		}
	}
	maps.Copy(t.Offers, p.Inputs)
	maps.Copy(t.Offers, e.Inputs)
	maps.Copy(t.Inputs, u.Inputs)
	return t
}

// EnvironmentNames are those of all environments, in the order of the project file.
func (p *Project) EnvironmentNames() []string {
	var names []string
	for _, e := range p.Environments {
		names = append(names, e.Name)
	}
	return names
}

// Selected finds the environments that are named, "all" for all. A project without any
// has one without a name.
func (p *Project) Selected(names []string) ([]Environment, error) {
	known := p.EnvironmentNames()
	switch {
	case len(known) == 0 && len(names) == 0:
		return []Environment{{}}, nil
	case len(known) == 0 && slices.Equal(names, []string{allEnvironments}):
		return []Environment{{}}, nil
	case len(known) == 0:
		return nil, diag.List{{
			Code: "PROJECT", Message: fmt.Sprintf("no environment %q: the project has none", names[0]),
			Hint: "write environments: in " + ProjectFile,
		}}
	case len(names) == 0:
		return nil, diag.List{{
			Code: "PROJECT", Pos: p.Environments[0].Pos,
			Message: "the project has environments: " + strings.Join(known, ", "),
			Hint:    "select one: --env " + shellword.Quote(known[0]),
		}}
	case slices.Contains(names, allEnvironments):
		return p.Environments, nil
	}
	for _, n := range names {
		if !slices.Contains(known, n) {
			return nil, unknown("environment", n, known)
		}
	}
	return slices.DeleteFunc(slices.Clone(p.Environments), func(e Environment) bool { return !slices.Contains(names, e.Name) }), nil
}

// units resolves the patterns. A project without units is one, without a name.
func (p *Project) units(dir fs.FS) ([]Unit, error) {
	written := p.Units
	if len(written) == 0 {
		written = []Unit{{Entry: p.Entry}}
	}
	var units []Unit
	for _, u := range written {
		if u.group != "" { // SetPrograms has expanded it
			units = append(units, u)
			continue
		}
		if len(p.Units) == 0 || !u.isPattern() {
			// To open a pipe, as if it were a directory, takes until somebody writes to it.
			if info, err := fs.Stat(dir, u.Entry); err == nil && !info.IsDir() {
				units = append(units, u)
			} else {
				units = append(units, u.parts(dir)...)
			}
			continue
		}
		found, err := expand(dir, u)
		if err != nil {
			return nil, err
		}
		units = append(units, found...)
	}
	units = slices.DeleteFunc(units, func(u Unit) bool { return p.holdsOnlyPatches(dir, u) })
	if len(units) == 0 {
		return nil, diag.List{{
			Code: "PROJECT", Pos: diag.Position{File: ProjectFile}, Cause: diag.NoPrograms,
			Message: "nothing to render: the entries match only patch files", Hint: "name the units that the patches are for",
		}}
	}

	slices.SortFunc(units, func(a, b Unit) int { return strings.Compare(a.Name, b.Name) })
	for i := 1; i < len(units); i++ {
		if a, b := units[i-1], units[i]; a.Name == b.Name {
			return nil, diag.List{{
				Code: "PROJECT", Pos: b.Pos, Message: fmt.Sprintf("duplicate unit %q", b.Name),
				Notes: []diag.Note{{Pos: a.Pos, Text: "the other definition"}},
			}}
		}
	}
	return units, nil
}

// expand makes a unit of each match of a pattern.
func expand(dir fs.FS, u Unit) ([]Unit, error) {
	find := glob
	if isTree(u.Entry) {
		find = tree
		u.optional = true
	}
	found, err := find(dir, u.Entry)
	if err != nil {
		name := u.Entry
		if p, ok := errors.AsType[*fs.PathError](err); ok {
			name = p.Path
		}
		return nil, lang.Failure(u.Pos, name, err)
	}
	for _, m := range found {
		if m.err != nil {
			return nil, lang.Failure(u.Pos, m.name, m.err)
		}
	}
	found = slices.DeleteFunc(found, func(m match) bool { return !u.optional && !isProgram(path.Base(m.name), m.isDir) })
	var units []Unit
	for i, one := range u.each(found) {
		if found[i].isDir && !u.optional {
			units = append(units, one.parts(dir)...)
		} else { // a file, or what is listed as a program of a tree
			units = append(units, one)
		}
	}
	if len(units) == 0 {
		d := diag.Diagnostic{Code: "PROJECT", Pos: u.Pos, Message: fmt.Sprintf("no directory and no program matches %q", u.Entry)}
		if u.optional {
			d.Message = "nothing to render in the directory or its subdirectories"
			d.Cause = diag.NoPrograms
			if m := innerModule(dir, path.Dir(u.Entry)); m != "" {
				d.Hint = "name " + m + " in it, which is a separate module"
			}
		}
		if u.Pos.IsValid() {
			d.Path = ".units." + u.Name
		} else { // it is of the command line
			d.Pos.File = path.Dir(u.Entry)
		}
		return nil, diag.List{d}
	}
	return units, nil
}

// parts is the unit, or, when that is a directory of several programs, each of them, named
// after the unit: another may have the same directory.
func (u Unit) parts(dir fs.FS) []Unit {
	entries, err := lang.ReadDir(dir, u.Entry)
	if err != nil || u.Helm != nil || isPackage(entries) || !slices.ContainsFunc(entries, isLoose) {
		return []Unit{u} // what is not there says so when it is rendered
	}
	u.optional = true
	parts := u.each(programs(u.Entry, entries))
	for i, p := range parts {
		file := ""
		if p.Entry != u.Entry {
			file = path.Base(p.Name)
		}
		parts[i].Name = cmp.Or(path.Join(u.Name, file), ".")
	}
	return parts
}

// each makes a unit of each match. A file's name is without its extension, unless there
// is a directory of that name.
func (u Unit) each(found []match) []Unit {
	var units []Unit
	dirs := map[string]bool{}
	for _, m := range found {
		dirs[m.name] = m.isDir
	}
	for _, m := range found {
		one := u
		one.group, one.Name, one.Entry = cmp.Or(u.group, u.Name), m.name, m.name
		if name := strings.TrimSuffix(m.name, path.Ext(m.name)); !m.isDir && !dirs[name] {
			one.Name = name
		}
		units = append(units, one)
	}
	return units
}

// isPackage reports whether a directory is a program itself, by what is in it.
func isPackage(entries []fs.DirEntry) bool {
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return !e.IsDir() && (e.Name() == JsonnetMain || isPackageFile(e.Name()))
	})
}

// isLoose reports whether a file of a directory that is no program itself is one, as to
// Argo CD.
func isLoose(e fs.DirEntry) bool {
	return !e.IsDir() && path.Ext(e.Name()) == ".jsonnet" && isProgram(e.Name(), false)
}

// programs are what there is to render in a directory that is no program itself: each of
// its Jsonnet files, and its YAML and JSON together.
func programs(dir string, entries []fs.DirEntry) []match {
	var found []match
	documents := false
	for _, e := range entries {
		if isLoose(e) {
			found = append(found, match{name: path.Join(dir, e.Name())})
		}
		documents = documents || !e.IsDir() && yaml.Holds(e.Name())
	}
	if documents {
		found = append(found, match{name: dir, isDir: true})
	}
	return found
}

type match struct {
	name  string
	isDir bool
	err   error // of a link that leads nowhere
}

// glob is fs.Glob that also tells directories from files, and opens nothing but
// directories: to open a pipe takes until somebody writes to it. What the listings
// tell is not asked again for each match.
func glob(dir fs.FS, pattern string) ([]match, error) {
	parent, last := path.Split(pattern)
	parent = path.Clean(parent)
	in := []match{{name: parent, isDir: true}}
	var err error
	if strings.ContainsAny(parent, `*?[\`) {
		in, err = glob(dir, parent)
	} else if info, statErr := fs.Stat(dir, parent); errors.Is(statErr, fs.ErrNotExist) {
		return nil, nil
	} else if statErr != nil || !info.IsDir() {
		return nil, statErr
	}
	var found []match
	for i := 0; i < len(in) && err == nil; i++ {
		if in[i].isDir {
			found, err = globIn(dir, in[i].name, last, found)
		}
	}
	return found, err
}

// globIn adds what matches in one directory.
func globIn(dir fs.FS, parent, pattern string, found []match) ([]match, error) {
	entries, err := fs.ReadDir(dir, parent)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if ok, err := path.Match(pattern, e.Name()); err != nil || !ok {
			if err != nil {
				return nil, err
			}
			continue
		}
		m := match{name: path.Join(parent, e.Name()), isDir: e.IsDir()}
		if e.Type()&fs.ModeSymlink != 0 {
			info, err := fs.Stat(dir, m.name)
			m.isDir, m.err = err == nil && info.IsDir(), err
		}
		found = append(found, m)
	}
	return found, nil
}

// isTree reports whether an entry stands for all programs in or below a directory.
func isTree(entry string) bool { return path.Base(entry) == "..." }

// tree lists the directories in or below that of an entry that are programs; where
// there is none in the tree, the programs and documents in directories that are none. As
// for cue, directories whose names start with "." or "_", testdata, and modules of
// their own are left out, and so are vendored packages. What WriteDir wrote counts only
// where there is nothing else. A directory of which kustomize or Helm makes documents
// stands for those in it.
func tree(dir fs.FS, entry string) ([]match, error) {
	var found, plain, written []match
	top := path.Dir(entry)
	output, other := "", "" // the last that was written, and that stands for others
	err := fs.WalkDir(dir, top, func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		entries, err := fs.ReadDir(dir, name)
		if err != nil {
			return err
		}
		if name != top && slices.ContainsFunc(entries, makesModule) {
			return fs.SkipDir
		}
		base := path.Base(name)
		hidden := strings.HasPrefix(base, ".") || strings.HasPrefix(base, "_") || !isProgram(base, true)
		if name != top && (hidden || base == "cue.mod" || base == "vendor") {
			return fs.SkipDir
		}
		if name != top && slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == Manifest }) {
			output = name
		}
		switch {
		case isPackage(entries):
			found = append(found, match{name: name, isDir: true})
		case lang.IsWithin(other, name):
		case lang.IsWithin(output, name):
			written = append(written, programs(name, entries)...)
		default:
			plain = append(plain, programs(name, entries)...)
			if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return saysOther(dir, path.Join(name, e.Name())) }) {
				other = name
			}
		}
		return nil
	})
	for _, instead := range [][]match{plain, written} {
		if len(found) == 0 {
			found = instead
		}
	}
	return found, err
}

// saysOther reports whether a file says what another tool makes of those in and below
// its directory. A Kustomization of Flux, which is a document, may have the same name.
func saysOther(dir fs.FS, name string) bool {
	if base := path.Base(name); !isKustomization(base) {
		return base == chartFile
	}
	data, err := lang.ReadSource(dir, name)
	return err == nil && !bytes.Contains(lang.DecodeText(data), []byte("kustomize.toolkit."))
}

// makesModule reports whether the directory that e is in is a module.
func makesModule(e fs.DirEntry) bool { return e.Name() == "cue.mod" || e.Name() == "jsonnetfile.json" }

// innerModule is the first directory below top that is a module, or empty.
func innerModule(dir fs.FS, top string) (found string) {
	_ = fs.WalkDir(dir, top, func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() && e.Name() == lockfile.Dir {
			return fs.SkipDir
		}
		if err == nil && makesModule(e) && path.Dir(name) != top {
			found = path.Dir(name)
			return fs.SkipAll
		}
		return nil // what cannot be read was told when it was looked for
	})
	return found
}

// isPackageFile reports whether a file belongs to the CUE package of its directory.
func isPackageFile(name string) bool {
	return path.Ext(name) == ".cue" && name[0] != '_' && name[0] != '.' && !strings.HasSuffix(name, "_tool.cue") && !lang.IsTest(name)
}

// isPattern reports whether the entry stands for one unit for each match.
func (u Unit) isPattern() bool { return strings.ContainsAny(u.Entry, "*?[") || isTree(u.Entry) }

// in reports whether patterns select the unit, by its name or by that of what it was
// expanded from. None select all.
func (u Unit) in(patterns []string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(p string) bool { return fits(p, u.Name) || fits(p, u.group) })
}

func fits(pattern, name string) bool {
	ok, err := path.Match(pattern, name)
	return err == nil && ok
}

func unitNames(units []Unit) []string {
	var names []string
	for _, u := range units {
		if u.Name != "" {
			names = append(names, u.Name)
		}
	}
	return names
}

func unknown(what, name string, known []string) error {
	d := diag.Diagnostic{Code: "PROJECT", Message: fmt.Sprintf("no %s %q", what, name)}
	if near := api.Nearest(name, known); near != "" {
		d.Hint = fmt.Sprintf("did you mean %q?", near)
	} else if len(known) > 0 {
		d.Hint = "available: " + phrase.JoinFirst(known, 10)
	} else {
		d.Hint = "the project has none"
	}
	return diag.List{d}
}

// isProgram reports whether a match of a unit's pattern is a unit: a directory
// or a file in one of the languages. Files of tests, and directories of what
// they compare with, are none.
func isProgram(name string, isDir bool) bool {
	if strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") {
		return false
	}
	if isDir {
		return !strings.HasSuffix(name, lang.SnapshotsSuffix) && name != "testdata"
	}
	base := strings.TrimSuffix(name, path.Ext(name))
	if strings.HasSuffix(base, "_test") || name == ProjectFile {
		return false
	}
	_, err := detectFile(name)
	return err == nil
}
