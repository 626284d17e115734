package unread

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
)

// Extent says how much a project file determines about the programs below it.
type Extent int

const (
	// Open means that each directory and each Jsonnet file may be a program.
	Open Extent = iota
	// OwnPackage is like Open, but the CUE package beside the project file is one program.
	OwnPackage
	// Listed means that the project has no programs besides its targets.
	Listed
)

// DetermineExtent returns the extent of a project file. hasProgram says whether a CUE or
// Jsonnet program in its directory yields documents.
func DetermineExtent(file *render.Project, hasProgram bool) Extent {
	switch {
	case len(file.Units) > 0 || path.Clean(file.Entry) != ".":
		return Listed
	case !hasProgram:
		return Open
	case len(file.Environments)+len(file.Inputs) > 0:
		return Listed
	}
	return OwnPackage
}

// Project is the subject of the rule that each source file and each input reaches a document
// or a test in some environment. All paths are relative to FS, the module root.
type Project struct {
	FS fs.FS
	// Dir is the directory of File.
	Dir    string
	File   *render.Project
	Extent Extent
	// Targets are all units in all environments, whatever is selected.
	Targets []render.Target
	// Settings are for tests and policies.
	Settings lang.Settings
	// Inputs holds the inputs from the command line.
	Inputs map[string]string
	// Policies are the policy files.
	Policies []string
	// Exclude lists files and directories with another purpose.
	Exclude []string
	// Reads are optional: the files that evaluating the targets has read.
	Reads []lang.Read
	// IsPartial means that some target has failed, or was not rendered.
	IsPartial bool

	files     *projectFiles
	languages map[string]render.Language
	outliner  frontend.Outliner
}

// projectFiles are the CUE and Jsonnet files of a project.
type projectFiles struct {
	// sources are the files that must have an effect.
	sources []string
	tests   []testFile
	// switches are the sets of boolean inputs that tests may give, starting with none.
	switches []map[string]string
}

func (p *Project) listFiles() *projectFiles {
	if p.files != nil {
		return p.files
	}

	p.files = &projectFiles{switches: []map[string]string{nil}}
	excluded := p.listExcluded()
	isOwn := map[string]bool{p.Dir: true}

	walkFiles(p.FS, p.Dir, func(name string) {
		base := path.Base(name)
		switch {
		case lang.IsTest(name):
			text, _ := lang.ReadSource(p.FS, name) // writ test reports the error
			test := testFile{name: name, text: string(lang.DecodeText(text))}
			p.files.tests = append(p.files.tests, test)
			p.files.switches = append(p.files.switches, test.listSwitches()...)
		case isSourceName(base) && !isBelowAny(excluded, name) && p.isOwnDir(path.Dir(name), isOwn):
			p.files.sources = append(p.files.sources, name)
		}
	})
	return p.files
}

// listExcluded adds schemas, the sources of images and other people's libraries to Exclude.
func (p *Project) listExcluded() []string {
	own := slices.Clone(p.File.Schemas)
	for _, image := range p.File.Images {
		own = append(own, image.Go)
		if image.Dockerfile != nil {
			own = append(own, image.Dockerfile.Context)
		}
	}

	excluded := slices.Concat(p.Exclude, []string{p.Settings.Modules})
	for _, name := range own {
		excluded = append(excluded, path.Join(p.Dir, strings.TrimSuffix(name, "...")))
	}
	for _, dir := range p.Settings.Search {
		if path.Base(dir) != "lib" {
			excluded = append(excluded, dir)
		}
	}
	return slices.DeleteFunc(excluded, func(name string) bool { return lang.IsWithin(name, p.Dir) })
}

// isOwnDir reports whether a directory below Dir belongs to the project. known caches it.
func (p *Project) isOwnDir(dir string, known map[string]bool) bool {
	if isOwn, ok := known[dir]; ok {
		return isOwn
	}

	entries, _ := lang.ReadDir(p.FS, dir) // Search reports the error
	isSeparate := hasAny(entries, render.ProjectFile, render.Manifest, "cue.mod", "jsonnetfile.json", "Chart.yaml", ".git")
	known[dir] = !isSeparate && !IsAuxiliary(path.Base(dir)) && p.isOwnDir(path.Dir(dir), known)
	return known[dir]
}

// listIdleUnits returns a target for each unit whose program is in no environment.
func (p *Project) listIdleUnits() []render.Target {
	dir, err := fs.Sub(p.FS, p.Dir)
	if err != nil || p.Extent != Listed || len(p.File.Environments) == 0 {
		return nil
	}

	isRendered := map[string]bool{}
	for _, t := range p.Targets {
		isRendered[t.Entry] = true
	}

	everywhere := *p.File
	everywhere.Environments = nil
	targets, _ := everywhere.Targets(dir, render.Select{}) // a unit that does not exist has no files

	// A match of a pattern may be a library of the other matches.
	return slices.DeleteFunc(targets, func(t render.Target) bool { return isRendered[t.Entry] || t.Of != t.Unit })
}

// listOffers returns the inputs of a program that is no unit: in no environment, and in each.
func (p *Project) listOffers() []map[string]string {
	offers := []map[string]string{lang.Program{Offers: p.File.Inputs, Inputs: p.Inputs}.Given()}
	for _, e := range p.File.Environments {
		given := lang.Program{Offers: p.File.Inputs, Inputs: e.Inputs}.Given()
		offers = append(offers, lang.Program{Offers: given, Inputs: p.Inputs}.Given())
	}
	return offers
}

// detectLanguage returns "" for a program that does not exist.
func (p *Project) detectLanguage(o render.Options) render.Language {
	if p.languages == nil {
		p.languages = map[string]render.Language{}
	}

	key := o.Entry + "\x00" + o.Settings.Language
	if _, ok := p.languages[key]; !ok {
		p.languages[key], _ = o.DetectLanguage() // rendering reports the error
	}
	return p.languages[key]
}

// walkFiles visits the files below a directory, except hidden and vendored files.
func walkFiles(fsys fs.FS, dir string, visit func(name string)) {
	entries, _ := lang.ReadDir(fsys, dir) // Search reports the error
	for _, e := range entries {
		switch name := path.Join(dir, e.Name()); {
		case lang.IsSkippedDir(e.Name()):
		case e.IsDir():
			walkFiles(fsys, name, visit)
		default:
			visit(name)
		}
	}
}

// IsCode reports whether a file is CUE or Jsonnet, by its name.
func IsCode(name string) bool {
	return slices.Contains([]string{".cue", ".jsonnet", ".libsonnet"}, path.Ext(name))
}

// isSourceName is false for the scripts of cue cmd, and for the files that tk init and
// writ vendor write.
func isSourceName(base string) bool {
	if path.Ext(base) == ".cue" {
		return !strings.HasSuffix(base, "_tool.cue")
	}
	return IsCode(base) && base[0] != '_' && base != "k.libsonnet" && base != "writ.libsonnet"
}

func isOutsidePackage(base string) bool {
	return base[0] == '_' || strings.HasSuffix(base, "_tool.cue")
}

var generatedHeader = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?im)^\s*(//|#|/?\*).*(generated.*do not (edit|modify)|do not (edit|modify).*generated)`)
})

func isGenerated(fsys fs.FS, name string) bool {
	data, _ := lang.ReadSource(fsys, name) // an unreadable file has no header
	return generatedHeader().Match(lang.DecodeText(data))
}
