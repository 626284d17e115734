package unread

import (
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// FindSources warns of each CUE and Jsonnet file that is part of no program, policy or test
// in any environment. A unit that is in no environment has one warning for all of its files.
func (p *Project) FindSources() (warnings diag.List) {
	s := &sourceSearch{Project: p, cue: cue.NewMembership(), read: map[string]bool{}, isPartial: p.IsPartial}
	for _, r := range p.Reads {
		s.read[r.File] = path.Ext(r.File) != ".cue" // CUE also reads the files that it leaves out
	}

	s.targets = slices.Clone(p.Targets)
	for _, t := range p.listIdleUnits() {
		s.targets = append(s.targets, t)
		entry, _ := lang.SplitEntry(path.Join(p.Dir, t.Entry))
		warnings = append(warnings, newWarning(entry, "is not rendered: no environment lists the unit "+t.Unit, "add it to the units of an environment, or remove it"))
	}

	s.unreached = slices.Clone(p.listFiles().sources)
	if len(s.unreached) == 0 {
		return warnings
	}

	// The steps go from the cheapest to the most expensive. Most projects need only the first.
	steps := []func(){s.addOwnPrograms, s.addPossiblePrograms, s.outlinePending, s.addOtherProjects, s.outlinePending, s.addLinkTargets}
	for _, step := range steps {
		step()
		s.unreached = slices.DeleteFunc(s.unreached, func(name string) bool { return s.read[name] || s.cue.Has(name) })
		if len(s.unreached) == 0 {
			return warnings
		}
	}

	for _, name := range s.unreached {
		if reason, hint := s.explain(name); reason != "" && !isGenerated(p.FS, name) {
			warnings = append(warnings, newWarning(name, reason, hint))
		}
	}
	return warnings
}

// sourceSearch is the state of FindSources.
type sourceSearch struct {
	*Project
	// targets includes the units that are in no environment.
	targets []render.Target
	cue     *cue.Membership
	// read has the files that count without being part of a CUE package.
	read map[string]bool
	// unreached are the sources that no program has so far.
	unreached []string
	// pending are the programs that are yet to be outlined.
	pending []render.Options
	// isPartial means that some program may import more than is known.
	isPartial bool
}

func (s *sourceSearch) addOwnPrograms() {
	for _, t := range s.targets {
		s.addProgram(t.Options(s.FS, s.Dir, nil))
	}

	for _, test := range s.listFiles().tests {
		s.addEntry(test.name)
		for _, entry := range test.listEntries() {
			s.addEntry(entry)
		}
	}

	for _, name := range s.Policies {
		if path.Ext(name) == ".cue" {
			s.addPolicy(name)
		}
	}
}

// addPolicy adds a policy file, which is evaluated with its package.
func (s *sourceSearch) addPolicy(name string) {
	if err := s.cue.AddPackageOf(s.describeFile(name)); err != nil {
		s.isPartial = true
	}
}

// addPossiblePrograms adds what may be rendered by itself, unless the project file rules
// that out. A policy that is not listed has a warning of its own, or is for --policy.
func (s *sourceSearch) addPossiblePrograms() {
	ownPackage := ""
	for _, name := range s.listFiles().sources {
		if s.Extent == OwnPackage && path.Dir(name) == s.Dir && s.cue.Has(name) {
			ownPackage = s.cue.ReadPackageName(s.describeFile(name))
		}
	}

	entries := map[string]bool{}
	for _, name := range s.unreached {
		isCUE := path.Ext(name) == ".cue"
		switch {
		case isCUE && isPolicy(s.FS, name):
			s.addPolicy(name)
		case s.Extent == Listed:
		case path.Ext(name) == ".jsonnet":
			entries[name] = true
		case !isCUE || s.cue.HasDir(path.Dir(name)):
		case ownPackage == "" || ownPackage != s.cue.ReadPackageName(s.describeFile(name)):
			entries[path.Dir(name)] = true
		}
	}

	for _, entry := range slices.Sorted(maps.Keys(entries)) {
		s.read[entry] = true
		s.addEntry(entry)
	}
}

// addOtherProjects adds the rest of the module, which may import the project's files.
func (s *sourceSearch) addOtherProjects() {
	isOwn := map[string]bool{}
	for _, name := range s.listFiles().sources {
		isOwn[name] = true
	}
	for _, test := range s.listFiles().tests {
		isOwn[test.name] = true
	}

	walkFiles(s.FS, ".", func(name string) {
		switch {
		case isOwn[name] || isOutsidePackage(path.Base(name)):
		case path.Ext(name) == ".cue":
			_ = s.cue.AddPackageOf(s.describeFile(name)) // its own project reports the error
		case path.Ext(name) == ".jsonnet":
			s.pending = append(s.pending, render.Options{FS: s.FS, Entry: name, Settings: s.findSettings(path.Dir(name))})
		}
	})
}

// addLinkTargets adds the files that programs have through symlinks.
func (s *sourceSearch) addLinkTargets() {
	reached := s.cue.List()
	for name, isRead := range s.read {
		if isRead && IsCode(name) {
			reached = append(reached, name)
		}
	}

	links := linkResolver{fsys: s.FS, known: map[string]string{}}
	for _, name := range reached {
		s.read[links.resolve(name, 0)] = true
	}
}

// findSettings returns the import paths of the project that a directory belongs to.
func (s *sourceSearch) findSettings(dir string) lang.Settings {
	data, err := lang.ReadSource(s.FS, path.Join(dir, render.ProjectFile))
	if dir == s.Dir || (err != nil && dir == ".") {
		return s.Settings
	}
	if err != nil {
		return s.findSettings(path.Dir(dir))
	}

	file, err := render.ParseProject(data)
	if err != nil {
		s.isPartial = true
		return s.Settings
	}
	return lang.Settings{Search: file.Search}.Below(dir)
}

// addEntry adds a program that is no unit, in each environment and in none.
func (s *sourceSearch) addEntry(entry string) {
	for _, offers := range s.listOffers() {
		s.addProgram(render.Options{FS: s.FS, Entry: entry, Offers: offers, Settings: s.Settings})
	}
}

func (s *sourceSearch) addProgram(o render.Options) {
	s.pending = append(s.pending, o)
	if s.detectLanguage(o) != render.CUE {
		return
	}

	program := lang.Program{FS: s.FS, Entry: o.Entry, Tests: lang.IsTest(o.Entry), Settings: o.Settings}
	given := lang.Program{Inputs: o.Inputs, Offers: o.Offers}.Given()
	for _, ofTest := range s.listFiles().switches {
		program.Offers = lang.Program{Inputs: ofTest, Offers: given}.Given()
		if err := s.cue.Add(program); err != nil {
			s.isPartial = true
		}
	}
}

// outlinePending adds the files that programs import. The members of CUE packages are known
// already, so a CUE program matters only for the Jsonnet that it may embed.
func (s *sourceSearch) outlinePending() {
	seeksJsonnet := slices.ContainsFunc(s.unreached, func(name string) bool { return path.Ext(name) != ".cue" })
	isDone := map[string]bool{}

	for _, o := range s.pending {
		key := identifyProgram(o)
		isCUE := s.detectLanguage(o) == render.CUE
		if isDone[key] || (isCUE && !seeksJsonnet) {
			continue
		}
		isDone[key] = true

		outline, err := s.outliner.Outline(o)
		if err != nil && s.detectLanguage(o) == render.Jsonnet {
			s.isPartial = true
		}
		for _, name := range outline.Files {
			s.read[name] = s.read[name] || !isCUE || path.Ext(name) != ".cue"
		}
	}
	s.pending = nil
}

// identifyProgram tells apart the programs that may import different files.
func identifyProgram(o render.Options) string {
	key := []string{o.Entry}
	for _, name := range o.Settings.Code {
		key = append(key, o.Inputs[name], o.Offers[name])
	}
	return strings.Join(key, "\x00")
}

func (s *sourceSearch) describeFile(name string) lang.Program {
	return lang.Program{FS: s.FS, Entry: name, Settings: s.Settings}
}

// explain says why a source has no effect. The reason is "" if that is not certain.
func (s *sourceSearch) explain(name string) (reason, hint string) {
	const listIt = "list it under units in " + render.ProjectFile
	isCUE := path.Ext(name) == ".cue"
	if isCUE {
		if reason, hint := s.cue.ExplainOmission(s.describeFile(name), s.listOffers()); reason != "" {
			return reason, hint
		}
	}

	switch {
	case s.isPartial:
		return "", ""
	case !isCUE && s.Extent != Listed && !s.isBelowMain(name):
		return "", "" // it may be a library for other repositories
	case path.Ext(name) == ".libsonnet":
		return "is not imported by any program, policy or test", "import it, or remove it"
	case !isCUE:
		return "is a jsonnet program, but no entry point includes it, and nothing imports it", "import it, or " + listIt
	case s.Extent == Open:
		return "", ""
	case s.isBelowPackage(path.Dir(name)):
		return "is in a subdirectory, which the CUE package above it does not include, and nothing imports it", "move it up, import its package, or " + listIt
	}
	return "is in a CUE package that is not a unit, and that nothing imports", "import its package, or " + listIt
}

// isBelowMain reports whether a directory of the project above a file has a main.jsonnet.
func (s *sourceSearch) isBelowMain(name string) bool {
	dir := path.Dir(name)
	if _, err := fs.Stat(s.FS, path.Join(dir, render.JsonnetMain)); err == nil {
		return true
	}
	return dir != s.Dir && dir != "." && s.isBelowMain(dir)
}

func (s *sourceSearch) isBelowPackage(dir string) bool {
	parent := path.Dir(dir)
	return dir != s.Dir && dir != "." && (s.cue.HasDir(parent) || s.isBelowPackage(parent))
}
