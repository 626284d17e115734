// Package project loads, renders and checks a Writ project. It is the pipeline behind
// the writ command, Git sync, writ test and
// [github.com/writ-dev/writ/render/rendertest].
//
// Most callers need only [Load], which takes a [Config] and returns the documents of
// each selected environment. To read writ.yaml before rendering, call [Open], adjust
// the project's Config, and call [Project.Load]. To collect all findings instead of
// stopping at an error, use [Project.Report].
//
// A program is a source that evaluates to documents, such as a CUE package or a Jsonnet
// file. A unit is a named program in a project. The module root is the directory that
// contains everything a program may read.
//
// Errors in a project's sources are returned as a [diag.List]. The package prints
// nothing, builds no images and contacts no cluster.
package project

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/schemadir"
)

// Mode selects how much of the pipeline runs. Each mode also skips what the
// previous one skips.
type Mode int

// The modes, from the most work to the least. The zero Mode is Full.
const (
	Full         Mode = iota // render, validate and enforce policies
	SkipPolicies             // render and validate
	SkipChecks               // render only
	SkipMerge                // leave Result.Environments empty
)

// Config describes what to load. The zero value loads the working directory in
// this process and checks it for a Writ cluster.
type Config struct {
	// Path is a directory, a file, DIR/... for all programs below DIR, DIR:NAME
	// for a CUE package, or "-" for standard input.
	Path string
	// Boundary, if set, is the highest directory that can be the module root, and is
	// the root if no file marks one. No project file is read from outside it.
	Boundary string
	// Unsaved maps absolute file paths to content that overrides the files on disk,
	// such as an editor's buffers. A module with such a file is not cached.
	Unsaved map[string][]byte
	// Selection chooses the programs to render.
	Selection
	// Settings override writ.yaml.
	Settings
	// Runtime configures evaluation and callbacks.
	Runtime
	// Mode selects how much of the pipeline runs.
	Mode Mode
	// Check configures validation. The project's CRDs and policies are filled in
	// automatically.
	Check check.Options
	// RenderFor, with Check.Anywhere, overrides the target of each environment. The target decides
	// whether apps get Ingresses or the routes of a Gateway.
	RenderFor check.Target
	// Policies and CRDs are paths to use in addition to those in writ.yaml.
	Policies, CRDs []string
	// KubeVersion overrides the Kubernetes version that [Project.Report] validates each
	// environment for. It is also passed to Helm charts whose unit and environment set
	// none.
	KubeVersion string
	// ClassifyInputs determines which inputs flow into a Secret, at the cost of extra
	// evaluations.
	ClassifyInputs bool
	// WarnUnread passes the files and inputs that have no effect to [Runtime.Warn]. For DIR/...
	// that is the default.
	WarnUnread bool
	// RefuseMistakes is for a result that will be deployed. It makes [Project.Load] fail on
	// the inputs and values without effect that [Project.Report] lists as errors, and on files
	// that Git LFS or git-crypt has not restored.
	RefuseMistakes bool
	// Prove verifies that the output is reproducible, by rendering again in a different
	// process environment and comparing the results. It requires [Runtime.Workers].
	Prove bool
	// RawErrors leaves positions relative to the module root and inputs unredacted.
	RawErrors bool
	// OnError, if set, receives the errors of an environment ("" for all of them),
	// and loading continues with the remaining documents.
	OnError func(environment string, errs diag.List)
	// Tolerate, if set, is called for each validation error. The error is dropped if it
	// returns true.
	Tolerate func(environment string, d diag.Diagnostic) bool
	// Derive, if set, replaces the merged documents of each environment before they are
	// validated. It must not change the bundle that it is given.
	Derive func(*render.Bundle) (*render.Bundle, error)

	targetOf func(render.Environment) (check.Target, error) // set during a report
	member   *membership                                    // set by ListMembers
	typed    []string                                       // the paths that Widen has replaced
}

// Selection chooses programs and their inputs.
type Selection struct {
	// Select names the environments, units and inputs.
	render.Select
	// DefaultToAll selects every environment when none is named.
	DefaultToAll bool
	// Entry replaces the entry in writ.yaml.
	Entry string
	// Part is the path that [Resolve] has mapped to only some of the project's documents,
	// relative to the project and with slashes. The caller must not prune the rest.
	Part string
	// Discover expands an Entry of DIR/... to every program and manifest below DIR,
	// including alternatives such as a base and its overlays. The result is for checks
	// and reviews, and must not be applied. [Project.Report] always sets it.
	Discover bool
	// Only lists the absolute paths that a report is about. Everything is still loaded, so
	// that a path changes no finding; see [Widen].
	Only []string
	// Follow, if set, adds what Flux and Argo CD objects build.
	Follow *Follow `json:"-"`
	// Targets, if set, are rendered instead of the programs in writ.yaml.
	Targets []render.Target
	// FallbackNamespace is the namespace to use if the project sets none.
	FallbackNamespace string
	// Namespace is like FallbackNamespace, but it is an error if the project or one of
	// its documents names another namespace.
	Namespace string
	// Images maps image inputs to image references. The default reference is
	// PROJECT/IMAGE:test. References of that form are rewritten to use the
	// environment's registry; see [render.Project.PlaceImage].
	Images map[string]string
	// EnvironmentImages overrides Images, by the name of an environment.
	EnvironmentImages map[string]map[string]string
	// ImageSuffix, such as ":dev", makes [Open] replace Images with placeholder
	// references that have this suffix.
	ImageSuffix string
	// Originals maps the root of a temporary checkout to its working tree. A project there
	// that declares no name is named after the working tree.
	Originals map[string]string `json:"-"`
	// UnusedImages names images that the caller need not build. They get the default
	// reference.
	UnusedImages []string
	// IgnorePins disregards the pin files, whose references otherwise override Images and
	// EnvironmentImages; see [Project.ReadImagePins].
	IgnorePins bool
	// RequirePins makes it an error for a program of a pinned environment to take an image
	// that has no pin. Without it, such an image gets a reference as in any other environment.
	RequirePins bool
}

// ConfigError reports an invalid [Config]. Its message names the corresponding flags of
// the writ command.
type ConfigError string

// Error returns the message.
func (e ConfigError) Error() string { return string(e) }

// Project is a project opened with [Open]. It does not need to be closed, and is not
// safe for concurrent use.
type Project struct {
	// Config is the configuration that the project's methods use.
	Config
	// File is writ.yaml with Settings applied, or the defaults if there is none.
	File *render.Project
	// Dir is the project directory and Root its module root. Both are absolute.
	Dir, Root string

	boundary render.Boundary
	subdir   string // Dir relative to Root, with slashes
	stdin    []byte
	files    []string      // those of the subject, if it has any
	optional bool          // programs need not have documents
	charts   []render.Unit // the units with Helm settings that Entry has replaced
	declared []render.Unit // those that it has not replaced
	// writtenEntry and writtenUnits are the programs of writ.yaml, before Entry replaces them.
	writtenEntry string
	writtenUnits []render.Unit
	// remoteCharts are the charts that writ.yaml names in repositories, whatever is selected.
	remoteCharts []lockfile.Use
	redactor     render.Redactor
	crds         []render.Document // nil until loaded

	savedCRDs  int              // how many of crds, at the end, were saved from a cluster
	schemaDirs []*schemadir.Dir // loaded with crds
}

// Open finds the project and reads its writ.yaml. It evaluates nothing.
func Open(c Config) (*Project, error) { return openWithin(c, "") }

// openWithin is Open inside the boundary of another project, unless that is empty.
func openWithin(c Config, boundary render.Boundary) (*Project, error) {
	p := &Project{Config: c, boundary: boundary}
	err := cmp.Or(p.resolvePath(), p.selectNamespace())
	if err != nil {
		return nil, err
	}
	if err := p.findRoot(); err != nil {
		return nil, err
	}
	if data, ok := c.Unsaved[filepath.Join(p.Dir, render.ProjectFile)]; ok {
		p.File, err = render.ParseProjectOf(p.Dir, data)
	} else {
		p.File, err = p.boundary.LoadProjectIn(p.Root, p.Dir)
	}
	if err != nil {
		return nil, p.locateInDir(err)
	}

	original, isCheckout := c.Originals[p.Dir]
	if isCheckout && p.File.Name == render.DefaultName(p.Dir) {
		p.File.Name = render.DefaultName(original)
	}

	p.writtenEntry = p.File.Entry
	p.writtenUnits = slices.Clone(p.File.Units)
	p.remoteCharts = p.File.ListRemoteCharts()
	if p.Entry != "" {
		p.declared = p.listDeclaredUnits()
		p.charts = slices.DeleteFunc(p.File.Units, func(u render.Unit) bool { return u.Helm == nil })
		p.File.SetEntry(filepath.ToSlash(p.Entry))
		if len(c.Units) > 0 && len(p.File.Units) == 0 {
			return nil, ConfigError("--entry cannot be combined with --unit")
		}
	}
	if c.DefaultToAll && len(c.Environments) == 0 && len(p.File.Environments) > 0 {
		p.Environments = []string{"all"}
	}
	if c.ImageSuffix != "" {
		p.Images = map[string]string{}
		for _, i := range p.File.Images {
			p.Images[i.Input()] = p.File.Name + "/" + i.Name + c.ImageSuffix
		}
	}
	p.Root, err = c.Override(p.File, p.Root, p.Dir)
	p.subdir = relativePath(p.Root, p.Dir)
	p.correctDirCase()
	p.capLimits()
	return p, cmp.Or(err, p.checkSettingsCase())
}

// checkSettingsCase rejects the policies and schemas that Linux would not find.
func (p *Project) checkSettingsCase() error {
	for _, name := range slices.Concat(p.File.Policies, p.File.Schemas) {
		if actual := lang.CorrectCase(os.DirFS(p.Dir), name); actual != name {
			return p.locateInDir(lang.Failure(diag.Position{File: render.ProjectFile}, name, &lang.CaseError{Actual: actual}))
		}
	}
	return nil
}

// correctDirCase accepts a directory that the user has typed in another letter case.
// Only the names in a project's files must be exact.
func (p *Project) correctDirCase() {
	if actual := lang.CorrectCase(os.DirFS(p.Root), p.subdir); actual != p.subdir {
		p.subdir = actual
		p.Dir = filepath.Join(p.Root, actual)
	}
}

// findRoot sets the boundary and the module root.
func (p *Project) findRoot() (err error) {
	if p.Boundary != "" {
		if p.Boundary, err = filepath.Abs(p.Boundary); err != nil {
			return err
		}
		p.boundary = render.Boundary(p.Boundary)
	} else if p.boundary == "" {
		p.boundary = render.FindBoundary(p.Dir)
		p.Root, _ = render.ModuleRoot(p.Dir)
		return nil
	}
	var marked bool
	if p.Root, marked = p.boundary.FindModuleRoot(p.Dir); !marked {
		p.Root = string(p.boundary)
	}
	return nil
}

// openRoot opens the module root, which a search directory can put above the boundary.
func (p *Project) openRoot() (*moduleRoot, error) {
	b := p.boundary
	if !locate.Within(string(b), p.Root) {
		b = render.Boundary(p.Root)
	}
	root, err := b.OpenDir(p.Root)
	if err != nil {
		return nil, fmt.Errorf("open the module root: %w", err)
	}
	return &moduleRoot{root, ApplyUnsaved(root.FS(), p.Root, p.Unsaved)}, nil
}

func (p *Project) resolvePath() error {
	dir, entry, err := SplitPath(p.Path)
	if p.Path == "-" {
		dir, entry, err = ".", "stdin.yaml", p.readStdin()
	}
	if err != nil {
		return err
	}
	if entry != "" && p.Entry != "" && entry != p.Entry {
		return ConfigError("--entry needs a directory, not " + p.Path)
	}
	p.Entry = cmp.Or(entry, p.Entry)
	p.Dir, err = filepath.Abs(dir)
	return err
}

// SplitPath splits a [Config.Path] into a directory and the program in it: a file name,
// "...", ":NAME" for a CUE package, or "" for the directory itself. It returns an error
// if path exists but is neither a directory nor a regular file.
func SplitPath(path string) (dir, program string, err error) {
	if dir, ok := strings.CutSuffix(path, "..."); ok {
		return filepath.Clean(dir), "...", nil
	}
	info, err := os.Stat(path)
	if name, packageName := lang.SplitEntry(path); err != nil && packageName != "" && name+":" != filepath.VolumeName(path) {
		return name, ":" + packageName, nil
	}
	if err != nil || info.IsDir() {
		return path, "", nil // a missing directory is reported later
	}
	if !info.Mode().IsRegular() { // such as the /dev/fd/63 that shells give for <(command)
		return "", "", diag.List{{Code: "LANG001", Pos: diag.Position{File: path}, Message: "cannot be read: not a regular file", Hint: "for standard input, write -"}}
	}
	return filepath.Dir(path), filepath.Base(path), nil
}

func (p *Project) readStdin() error {
	if p.Entry != "" {
		return ConfigError("--entry needs a directory, not standard input")
	}
	if p.Prove {
		return ConfigError("--prove needs files, not standard input")
	}
	data, err := io.ReadAll(io.LimitReader(os.Stdin, lang.MaxFileSize+1))
	if err != nil {
		return fmt.Errorf("read standard input: %w", err)
	}
	if len(data) > lang.MaxFileSize {
		return diag.List{{Message: fmt.Sprintf("standard input has more than %d MiB", lang.MaxFileSize>>20), Hint: "split the documents into several files and pass their directory"}}
	}
	p.stdin, p.OpenCache = data, nil
	return nil
}

// Environment returns the selected environment. It fails unless there is exactly one.
func (p *Project) Environment() (render.Environment, error) {
	selected, err := p.File.Selected(p.Environments)
	if err != nil {
		return render.Environment{}, p.locateInDir(err)
	}
	if len(selected) != 1 {
		return render.Environment{}, ConfigError(fmt.Sprintf("expected one environment, got %d: select one with --env", len(selected)))
	}
	return selected[0], nil
}

// Release returns the name and namespace of the release for e. Each environment has its
// own release, so that none prunes the objects of another.
func (p *Project) Release(e render.Environment) (name, namespace string) {
	name, namespace = p.File.Name, cmp.Or(e.Namespace, p.File.Namespace, p.FallbackNamespace, "default")
	if e.Name != "" {
		name += "-" + formatSuffix(e.Name)
	}
	return name, namespace
}

// Locate makes the positions in an error about rendered documents relative to the
// working directory, and redacts secret inputs. It returns err unchanged if p is nil or
// [Config.RawErrors] is set.
func (p *Project) Locate(err error) error {
	if p == nil || p.RawErrors {
		return err
	}
	return locate.Error(locate.MapDiagnostics(err, p.redactor.Redact), p.Root)
}

// locateInDir is Locate for errors in writ.yaml, whose positions are relative to Dir.
func (p *Project) locateInDir(err error) error {
	if !p.RawErrors {
		return locate.Error(err, p.Dir)
	}
	return locate.MapPositions(err, func(pos diag.Position) diag.Position {
		if pos.IsValid() {
			pos.File = path.Join(p.subdir, pos.File)
		}
		return pos
	})
}

// Settings override writ.yaml. Paths are relative to the working directory.
type Settings struct {
	Search   []string      // Jsonnet import directories
	ModCache string        // the CUE module cache
	Limits   render.Limits // zero fields keep the project's limits
	Jsonnet  string        // the Jsonnet evaluator: "writ" or "go-jsonnet"
	CUE      string        // how CUE packages are evaluated: "split" or "whole"
}

// Override applies s to file, the project file of dir, whose module root is root. It
// returns the module root to use: root, or a search directory that contains it.
func (s Settings) Override(file *render.Project, root, dir string) (_ string, err error) {
	for _, d := range s.Search {
		if abs, err := filepath.Abs(d); err == nil && locate.Within(abs, root) {
			root = abs
		}
	}
	for _, d := range s.Search {
		if d, err = resolveSetting("-J", d, root, dir); err != nil {
			return "", err
		}
		file.Search = append(file.Search, d)
	}
	if s.Jsonnet != "" {
		if file.ReferenceJsonnet, err = render.ParseJsonnetEvaluator(s.Jsonnet); err != nil {
			return "", ConfigError("--jsonnet: " + err.Error())
		}
	}
	if s.CUE != "" {
		file.WholeCUE, err = render.ParseCUEMode(s.CUE)
		if err != nil {
			return "", ConfigError("--cue: " + err.Error())
		}
	}
	if s.ModCache != "" {
		file.Modules, err = resolveSetting("--modcache", s.ModCache, root, dir)
	}
	l := &file.Limits
	l.Time, l.Memory, l.Stack = cmp.Or(s.Limits.Time, l.Time), cmp.Or(s.Limits.Memory, l.Memory), cmp.Or(s.Limits.Stack, l.Stack)
	return root, err
}

// resolveSetting makes dir, which must be in root, relative to base.
func resolveSetting(flag, dir, root, base string) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if info, err := os.Stat(abs); err != nil || !info.IsDir() {
		return "", ConfigError(fmt.Sprintf("%s %s: no such directory", flag, dir))
	}
	if !locate.Within(root, abs) {
		return "", diag.List{{
			Code: "LANG002", Message: fmt.Sprintf("%s %s is outside of the module root %s", flag, dir, root),
			Hint: "give -J a directory above both as well, or put a jsonnetfile.json or cue.mod/module.cue into it to make it the module root",
		}}
	}
	below, err := filepath.Rel(base, abs)
	return filepath.ToSlash(below), err
}
