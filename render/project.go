package render

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// ProjectFile is the name of the optional project file in a configuration
// directory.
const ProjectFile = "writ.yaml"

// maxProject bounds the size of a project file.
const maxProject = 1 << 20

// Project is what writ.yaml says. A directory without one is a Project with
// Entry "." and the directory's name.
type Project struct {
	// Name is the release's name.
	Name string
	// DescribesRelease says that the file has a name, a namespace, programs or environments.
	// Without that, another tool may deploy the directory, so it is rendered without Writ's defaults.
	DescribesRelease bool
	// Entry is the program, slash-separated and relative to the directory. It
	// is "." in a project that has Units.
	Entry string
	// Namespace is the default namespace; empty means "default".
	Namespace string
	// Inputs are offered to every program. InputPos is where each is given, and
	// Code those that are expressions of Jsonnet.
	Inputs   map[string]string
	InputPos map[string]diag.Position
	Code     []string
	// Search is where Jsonnet looks for imports, relative to the directory; see
	// lang.Settings.
	Search []string
	// ReferenceJsonnet selects go-jsonnet instead of Writ's evaluator.
	ReferenceJsonnet bool
	// WholeCUE turns off the evaluation of CUE packages in parts.
	WholeCUE bool
	// Images are built before evaluation; the reference of image "web" is
	// offered to every program as input "image_web".
	Images []Image
	// Registry is where the images are pushed, as HOST[:PORT][/PATH]. It may be empty.
	Registry string
	// Platform is what the images are built for, such as linux/arm64. It may be empty.
	Platform string
	// Units are the programs of a project that has several.
	Units []Unit
	// PatchFiles are the files that any unit names as patches. They are never rendered as
	// manifests, even if another entry replaces the units.
	PatchFiles []string
	// ValuesFiles are the files that any chart takes its values from. They are no manifests either.
	ValuesFiles []string
	// Environments are the ways in which the project is rendered.
	Environments []Environment
	// Modules is a cache of CUE modules, relative to the directory; see
	// lang.Settings.
	Modules string
	// Policies are files that say what the documents must be like, relative to
	// the directory.
	Policies []string
	// PolicyPos is where each of Policies is listed.
	PolicyPos map[string]diag.Position
	// Schemas are files and directories with the CustomResourceDefinitions of
	// kinds that the documents use, relative to the directory.
	Schemas []string
	// Limits bound every evaluation.
	Limits Limits
	// Ignores are what the linter is not to report.
	Ignores []Ignore
	// Kubernetes is nil if the file has no such section.
	Kubernetes *Kubernetes
	// Protection has the settings protectData and protectAvailability.
	Protection Protection
	// Copies are the settings for copies of all environments.
	Copies Copies
	// Repository is nil if the file has no such section.
	Repository *Repository
}

// Unit is one program, or all that a pattern matches.
type Unit struct {
	Name string
	// Entry is a file or directory, relative to the project. With * or ? in it,
	// it is a pattern as of path.Match, and each directory and program that it
	// matches is a unit, named by its path. With "..." as its last element, each
	// CUE package and each main.jsonnet in or below the directory is a unit; where
	// there are none, each other Jsonnet file, and each directory with YAML or JSON.
	// Of a directory that has Jsonnet files and no main.jsonnet, each file is a unit.
	// The entry of a remote chart is the project file, which names it.
	Entry string
	// Namespace is the default namespace; empty means the environment's or the
	// project's.
	Namespace string
	// Inputs are given to the program, which must have them. InputPos is where
	// each is given, and Code those that are expressions of Jsonnet.
	Inputs   map[string]string
	InputPos map[string]diag.Position
	Code     []string
	Pos      diag.Position
	// Helm is nil if the unit has no such section.
	Helm *lang.HelmSettings
	// HelmValues are the values that come after Helm's, by environment.
	HelmValues map[string][]string
	// Patches change the unit's documents in every environment.
	Patches []lang.Patch
	// EnvironmentPatches are applied after Patches, by environment.
	EnvironmentPatches map[string][]lang.Patch
	// Language is as in lang.Settings. A project file cannot set it.
	Language Language
	// group is the name in the project file of what it was expanded from, if it was.
	group string
	// optional says that it need not have documents: it was found below a
	// directory, among all that is there.
	optional bool
	// everywhere says that it is in every environment, whatever units they list.
	everywhere bool
}

// Environment is a set of inputs with a name, such as "prod".
type Environment struct {
	Name string
	// Namespace is the default namespace; empty means the project's.
	Namespace string
	// KubeVersion is that of its cluster, for charts and checks. It may be empty.
	KubeVersion string
	// Inputs are offered to every program and go before the project's. InputPos
	// is where each is given, and Code those that are expressions of Jsonnet.
	Inputs   map[string]string
	InputPos map[string]diag.Position
	Code     []string
	// Units are the names of those that belong to it, or patterns of such
	// names; empty means all.
	Units []string
	// Target ("writ" or "kube"), Context and Server name the cluster that the
	// environment is applied to. Each may be empty.
	Target, Context, Server string
	// Registry overrides the project's.
	Registry string
	// Platform overrides the project's.
	Platform string
	// Kubernetes overrides the project's settings.
	Kubernetes *Kubernetes
	// Protection overrides the project's.
	Protection Protection
	// Providers are the existing services that serve Dependencies on classes.
	Providers []Provider
	// Copies are added to the project's settings for copies.
	Copies Copies
	Pos    diag.Position
}

// Protection says which risks of a plan need consent. A nil field is not set.
type Protection struct {
	Data         *bool `yaml:"protectData" doc:"With false, deleting data or leaving it behind needs no consent."`
	Availability *bool `yaml:"protectAvailability" doc:"With false, an interruption needs no consent."`
}

// Unprotected says which risks of a plan need no consent. With the zero value, all need it.
type Unprotected struct {
	Data         bool `json:"data,omitempty"`
	Availability bool `json:"availability,omitempty"`
}

// FindUnprotected returns what is turned off in an environment, which is the zero Environment
// if the project has none.
func (p *Project) FindUnprotected(e Environment) Unprotected {
	return Unprotected{
		Data:         !*cmp.Or(e.Protection.Data, p.Protection.Data, new(true)),
		Availability: !*cmp.Or(e.Protection.Availability, p.Protection.Availability, new(true)),
	}
}

// Limits bound one evaluation; zero means the default of the evaluator.
type Limits struct {
	Time   time.Duration `yaml:"time" is:"duration" doc:"The CPU time, such as 30s."`
	Memory int64         `yaml:"memory" is:"size" doc:"The memory, in bytes or such as 1GiB."`
	Stack  int           `yaml:"stack" is:"depth" doc:"The number of calls inside calls."`
}

// Image is an image to build: a Go main package in the directory Go, relative
// to the project, or else a Dockerfile.
type Image struct {
	Name string
	Go   string
	Pos  diag.Position
	// Dockerfile is nil for a Go package.
	Dockerfile *DockerfileBuild
}

// Input is the name of the program's input that takes the image's reference.
func (i Image) Input() string { return "image_" + strings.ReplaceAll(i.Name, "-", "_") }

var projectName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

// LoadProject reads writ.yaml in dir. Errors are diag.List with positions.
func LoadProject(dir string) (*Project, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	return FindBoundary(abs).LoadProject(dir)
}

// LoadProject reads writ.yaml in dir, which may be relative to the working directory.
func (b Boundary) LoadProject(dir string) (*Project, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	data, err := b.ReadSource(filepath.Join(abs, ProjectFile))
	if errors.Is(err, lang.ErrOutside) {
		problems := lang.Failure(diag.Position{}, ProjectFile, err)
		problems[0].Hint = "keep the project's directory and its " + ProjectFile + " in the repository, and use only relative symlinks"
		return nil, problems
	} else if errors.Is(err, fs.ErrNotExist) {
		info, err := b.Stat(abs)
		if _, link := os.Readlink(dir); err != nil && link == nil {
			return nil, diag.List{{Code: "RENDER001", Message: "is a broken symlink: " + dir}}
		} else if err != nil {
			return nil, diag.List{{Code: "RENDER001", Message: "no such file or directory: " + dir}}
		}
		if !info.IsDir() {
			return nil, diag.List{{Code: "RENDER001", Message: "is a file, not a directory: " + dir}}
		}
		return &Project{Name: DefaultName(dir), Entry: "."}, nil
	} else if err != nil {
		return nil, lang.Failure(diag.Position{}, ProjectFile, err)
	}
	return ParseProjectOf(dir, data)
}

// ParseProjectOf is ParseProject for the project file of dir, which gives the default name.
func ParseProjectOf(dir string, data []byte) (*Project, error) {
	p, err := ParseProject(data)
	if err != nil {
		return nil, err
	}
	if p.Name == "" {
		p.Name = DefaultName(dir)
	}
	return p, nil
}

// LoadProjectIn is LoadProject for a directory of a module. One without a project file
// below a project that has one finds packages and definitions where that finds them,
// within its limits.
func LoadProjectIn(module, dir string) (*Project, error) {
	var err error
	for _, name := range []*string{&module, &dir} {
		if *name, err = filepath.Abs(*name); err != nil {
			return nil, err
		}
	}
	b := FindBoundary(dir)
	if lang.IsWithin(module, string(b)) {
		b = Boundary(module)
	}
	return b.LoadProjectIn(module, dir)
}

// LoadProjectIn is the function of that name within the boundary.
func (b Boundary) LoadProjectIn(module, dir string) (*Project, error) {
	p, err := b.LoadProject(dir)
	home, _ := b.FindProjectRoot(dir)
	if err != nil || home == dir {
		return p, err
	}
	if rel, err := filepath.Rel(module, home); err != nil || !filepath.IsLocal(rel) {
		return p, nil
	}
	up, err := filepath.Rel(dir, home)
	if err != nil {
		return nil, fmt.Errorf("find the parent project: %w", err)
	}
	up = filepath.ToSlash(up)
	above, err := b.LoadProject(home)
	if err != nil {
		problems := slices.Clone(diag.From(err))
		for i := range problems {
			problems[i].Pos.File = path.Join(up, problems[i].Pos.File)
		}
		return nil, problems
	}
	s := lang.Settings{Search: above.Search, Modules: above.Modules}.Below(up)
	p.Search, p.Modules, p.Limits, p.Kubernetes = s.Search, s.Modules, above.Limits, above.Kubernetes
	p.ReferenceJsonnet = above.ReferenceJsonnet
	p.WholeCUE = above.WholeCUE
	p.Protection = above.Protection
	p.DescribesRelease = above.DescribesRelease
	for _, name := range above.Schemas {
		p.Schemas = append(p.Schemas, path.Join(up, name))
	}
	return p, nil
}

// SetEntry makes an entry all that the project has: one program, or each that a pattern
// or DIR/... stands for.
func (p *Project) SetEntry(entry string) {
	p.Entry, p.Units = path.Clean(entry), nil
	if strings.ContainsAny(p.Entry, "*?") || isTree(p.Entry) {
		p.Entry, p.Units = ".", []Unit{{Name: p.Entry, Entry: p.Entry}}
	}
}

// SetPrograms replaces the units with the programs that a DIR/... entry stands for.
// Their entries are taken literally, and they need not have documents. One that no
// environment lists is in all of them.
func (p *Project) SetPrograms(entry string, programs []Unit) {
	p.Entry, p.Units = ".", slices.Clone(programs)
	for i := range p.Units {
		u := &p.Units[i]
		u.group, u.optional = path.Clean(entry), true
		u.everywhere = len(p.Environments) > 0 && !slices.ContainsFunc(p.Environments, func(e Environment) bool { return u.in(e.Units) })
	}
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// DefaultName returns the name of a project in dir that declares none.
func DefaultName(dir string) string {
	abs, err := filepath.Abs(dir)
	if err != nil {
		abs = dir
	}
	name := strings.Trim(notInName.ReplaceAllString(strings.ToLower(filepath.Base(abs)), "-"), "-")
	if len(name) > 63 {
		name = strings.Trim(name[:63], "-")
	}
	if name == "" {
		return "app"
	}
	return name
}

// genericName matches the directory names that many repositories use for their configuration.
var genericName = regexp.MustCompile(`^(cluster|conf|config|configs|configuration|deploy|deployments?|gitops|infra|infrastructure|k8s|kube|kubernetes|manifests|ops|writ)$`)

// SuggestName returns the name for a new project in dir. In a Git repository, a generic
// name such as deploy gives way to that of a parent directory.
func SuggestName(dir string) string {
	const maxLength = 50 // namespaces and releases append an environment's name
	shorten := func(name string) string { return strings.TrimRight(name[:min(len(name), maxLength)], "-") }

	name := DefaultName(dir)
	for dir, _ := filepath.Abs(dir); dir != filepath.Dir(dir); dir = filepath.Dir(dir) { // a failure ends the loop
		if genericName.MatchString(name) {
			name = DefaultName(dir)
		}
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return shorten(name)
		}
	}
	return shorten(DefaultName(dir))
}
