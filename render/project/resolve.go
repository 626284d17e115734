package project

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// Purpose is what a path is loaded for. It decides how [Resolve] reads a path inside a project.
type Purpose int

// The purposes, from the most lenient to the strictest.
const (
	// ToInspect is for showing documents. A piece of a unit is loaded by itself.
	ToInspect Purpose = iota
	// ToCheck is for judging documents. A path that a unit reads stands for that unit.
	ToCheck
	// ToDeploy is for changing a release. A path must stand for whole units.
	ToDeploy
)

// Resolve maps c.Path to the project that encloses it, and to the units that it stands for.
// The result then has the project's directory in Path, and the units in Units. An empty Path
// is the working directory, and stands for the whole project if it is no unit.
//
// A path that belongs to no project, or to none of its units, stays as it is. Errors in the
// path are left to [Open].
func Resolve(c Config, purpose Purpose) (Config, error) {
	r, err := openEnclosing(c, purpose)
	if r == nil || err != nil {
		return c, err
	}

	targets, err := r.listTargets()
	if err != nil {
		return c, err
	}

	if units := filterTargets(targets, r.hasEntry); len(units) > 0 {
		return r.selectUnits(units, len(units) == len(targets))
	}
	if units := filterTargets(targets, r.isPatchedBy); len(units) > 0 {
		return r.selectReaders(units, len(units) == len(targets))
	}
	if r.isInProjectDir() {
		if purpose == ToDeploy {
			c.Part = r.name
		}
		return c, nil
	}
	if units := filterTargets(targets, r.isReadBy); len(units) > 0 {
		return r.selectReaders(units, len(units) == len(targets))
	}
	return r.resolveOutsideUnits()
}

// FindEnclosing returns the absolute directory of the nearest writ.yaml, from dir upwards
// within its Git repository. Without one, or if dir does not exist, it returns dir and false.
// An empty dir is the working directory.
func FindEnclosing(dir string) (_ string, found bool) {
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return dir, false
	}
	if _, err := os.Stat(absolute); err != nil {
		return dir, false
	}

	home, found := render.ProjectRoot(absolute)
	file := filepath.Join(home, render.ProjectFile)
	text, _ := render.FindBoundary(home).ReadSource(file) // Open reports the error
	if !found || isCIFile(file) || unread.IsManifest(file, text) {
		return dir, false
	}
	return home, true
}

// resolution is a path inside a project.
type resolution struct {
	config  Config
	purpose Purpose
	project *Project
	// name is the path relative to the project, with slashes.
	name string
	// program is that result of SplitPath.
	program string
}

// openEnclosing returns nil if there is nothing to resolve.
func openEnclosing(c Config, purpose Purpose) (*resolution, error) {
	dir, program, err := SplitPath(cmp.Or(c.Path, "."))
	if err != nil || c.Path == "-" || c.Entry != "" || c.Boundary != "" {
		return nil, nil
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return nil, err
	}

	file := dir
	if program != "..." && !strings.HasPrefix(program, ":") {
		file = filepath.Join(dir, program)
	}
	home, isEnclosed := FindEnclosing(dir)
	if _, err := os.Stat(file); err != nil || !isEnclosed || file == home {
		return nil, nil
	}

	r := &resolution{config: c, purpose: purpose, name: relativePath(home, file), program: program}
	r.project, err = Open(Config{Path: home, Settings: c.Settings, Discover: c.Discover})
	if err != nil && purpose == ToInspect {
		return nil, nil // loading reports the error if it needs the file
	}
	return r, err
}

// listTargets returns one target for each unit, whether or not an environment has it.
func (r *resolution) listTargets() (targets []render.Target, _ error) {
	l, err := r.project.newLoader()
	if err != nil {
		return nil, err
	}
	defer l.close()

	all := l.listAllTargets()
	if len(all) == 0 && r.purpose == ToDeploy { // the path may be one of the units that cannot be listed
		l.Environments = []string{"all"}
		_, err := l.listTargets()
		isEmpty := slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Cause == diag.NoPrograms })
		if !isEmpty {
			return nil, err
		}
	}

	isListed := map[string]bool{}
	for _, t := range all {
		if !isListed[t.Unit] {
			isListed[t.Unit] = true
			targets = append(targets, t)
		}
	}
	return targets, nil
}

func filterTargets(targets []render.Target, accept func(render.Target) bool) []render.Target {
	return slices.DeleteFunc(slices.Clone(targets), func(t render.Target) bool { return !accept(t) })
}

// hasEntry reports whether a target's entry is the path, or is below it.
func (r *resolution) hasEntry(t render.Target) bool {
	if t.Settings.Helm.IsRemote() { // its entry is the project file, which belongs to all units
		return false
	}
	if strings.HasPrefix(r.program, ":") {
		return t.Entry == r.name+r.program
	}

	entry, _ := lang.SplitEntry(t.Entry)
	return lang.IsWithin(r.name, path.Clean(entry))
}

// isReadBy reports whether the path is inside a target's directory, and the target reads it.
func (r *resolution) isReadBy(t render.Target) bool {
	entry, _ := lang.SplitEntry(t.Entry)
	if !lang.IsWithin(path.Clean(entry), r.name) || r.program == "..." || strings.HasPrefix(r.program, ":") {
		return false
	}

	p := r.project
	outline, _ := new(frontend.Outliner).Outline(t.Options(p.boundary.Sub(p.Root), p.subdir, nil)) // a broken program still has files
	return slices.ContainsFunc(outline.Files, func(file string) bool { return lang.IsWithin(path.Join(p.subdir, r.name), file) })
}

// isInProjectDir reports whether the path is a file beside writ.yaml. Such a file has always
// been loaded with the project's environments.
func (r *resolution) isInProjectDir() bool { return r.name == r.program }

func (r *resolution) isDefault() bool { return r.config.Path == "" }

// selectsEnvironment reports whether the caller has selected an environment that only the
// enclosing project can have.
func (r *resolution) selectsEnvironment() bool {
	isNamed := slices.ContainsFunc(r.config.Environments, func(name string) bool { return name != "all" })
	return isNamed && len(r.project.File.Environments) > 0 && !r.isInProjectDir()
}

// isStandalone reports whether the path can be loaded without the project.
func (r *resolution) isStandalone() bool {
	return r.program != "" || detectLanguage(filepath.Join(r.project.Dir, r.name)) != ""
}

// holdsSupportFiles reports whether the path has the project's policies or schemas, or is in
// the directory of an image. Such YAML and JSON files are no program.
func (r *resolution) holdsSupportFiles() bool {
	file := r.project.File
	for _, name := range slices.Concat(file.Policies, file.Schemas) {
		if path.Dir(name) == r.name || name == r.name {
			return true
		}
	}

	return slices.ContainsFunc(file.Images, func(image render.Image) bool {
		dir := image.Go
		if image.Dockerfile != nil {
			dir = image.Dockerfile.Context
		}
		return dir != "." && lang.IsWithin(dir, r.name)
	})
}

func (r *resolution) selectUnits(units []render.Target, isAll bool) (Config, error) {
	c := r.config
	if r.isInProjectDir() && units[0].Unit == "" {
		return c, nil // the project's only program
	}

	// Widen maps such a path to the whole tree, which also has the programs that are no units.
	discovers := r.program == "..." && r.purpose == ToCheck && !r.selectsEnvironment()
	switch {
	case discovers:
		return c, nil
	case len(c.Units) > 0 && !r.isDefault():
		return c, ConfigError(fmt.Sprintf("%s already selects units; remove --unit, or name the project's directory", c.Path))
	}

	c.Path = r.nameProjectDir()
	if len(c.Units) == 0 && !isAll {
		c.Part = r.name
		for _, t := range units {
			c.Units = append(c.Units, lang.EscapePattern(t.Unit))
		}
	}
	return c, nil
}

// selectReaders resolves a path that is only a piece of some units.
func (r *resolution) selectReaders(units []render.Target, isAll bool) (Config, error) {
	switch {
	case r.isDefault() || r.purpose == ToCheck:
		return r.selectUnits(units, isAll)
	case r.purpose == ToDeploy:
		entry := filepath.Join(r.nameProjectDir(), filepath.FromSlash(units[0].Entry))
		return r.config, diag.List{r.describe("is only one file or directory of a program in", "name "+shellword.Quote(entry)+" instead")}
	}
	return r.config, nil
}

func (r *resolution) resolveOutsideUnits() (Config, error) {
	c := r.config
	const problem = "is not listed as a unit in"
	hint := "add it to the units, give it a " + render.ProjectFile + " of its own, or name the project's directory, " + shellword.Quote(r.nameProjectDir())

	namesProject := r.selectsEnvironment() || len(c.Units) > 0
	hasProgram := r.isStandalone() && !r.holdsSupportFiles()
	switch {
	case r.isDefault() && (namesProject || !hasProgram):
		c.Path = r.nameProjectDir()
	case r.purpose == ToDeploy:
		return c, diag.List{r.describe(problem, hint)}
	}
	return c, nil
}

func (r *resolution) nameProjectDir() string { return nameDir(r.project.Dir) }

// describe completes a problem that ends with a preposition.
func (r *resolution) describe(problem, hint string) diag.Diagnostic {
	subject := cmp.Or(r.config.Path, "the working directory")
	file := filepath.Join(r.nameProjectDir(), render.ProjectFile)
	return diag.Diagnostic{Code: "PROJECT", Message: fmt.Sprintf("%s %s project %s (%s)", subject, problem, r.project.File.Name, file), Hint: hint}
}
