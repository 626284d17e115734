package compose

import (
	"context"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/importer/internal/source"
)

// Result is a converted project.
type Result struct {
	Project source.Project
	// Notes name, with file and key, what has no equivalent or behaves differently.
	Notes []string
	// Missing are those of Notes without which a service will not work as it did.
	Missing []string
	// Images are the project's builds by name.
	Images map[string]Image
	// Files are what the builds need in the project, by path.
	Files map[string]File
	// ReachesPublicHosts says that a service may reach any public host.
	ReachesPublicHosts bool
}

type converter struct {
	Result
	project *types.Project
	// files are the Compose files, included ones too, and parsed their content.
	files, envFiles []string
	parsed          []lang.Value
	services        []*service
	// data are the units of volumes and configs, which follow the apps.
	data []*source.Unit
	// objects maps "volumes.NAME" and the like to the name of the object.
	objects map[string]string
	taken   map[string]source.Names // by section
	// dependencies are the names of the Dependency documents.
	dependencies source.Names
	// stored has the objects of bind mounts, by their path on the host.
	stored map[string][]fileObject

	tree tree
	// composeDir and outputDir are absolute, and have no links.
	composeDir, outputDir string
}

// service is a Compose service on its way to an app.
type service struct {
	types.ServiceConfig
	// app is the name of the app, and aliases are its other host names.
	app     string
	aliases []string
	unit    *source.Unit
	spec    *source.Node
	ports   []port
	isJob   bool
	// named are the services whose host names are in its variables and commands.
	named []*service
	// build is nil unless the project builds its image.
	build *build
	// binds are its bind mounts by target.
	binds map[string]bind
}

// key returns the path of one of the service's keys.
func (s *service) key(names ...string) []string {
	return append([]string{"services", s.Name}, names...)
}

// Convert reads Compose files and returns their services as apps.
func Convert(ctx context.Context, o Options) (*Result, error) {
	c := &converter{objects: map[string]string{}, taken: map[string]source.Names{}, stored: map[string][]fileObject{}}
	c.dependencies = source.Names{}
	c.Images = map[string]Image{}
	c.Files = map[string]File{}
	if err := c.locateDirs(o); err != nil {
		return nil, err
	}
	if err := c.load(ctx, o); err != nil {
		return nil, err
	}
	if len(c.project.Services) == 0 {
		return nil, c.newError([]string{"services"}, "no service is enabled", "add one, or enable one with --profile")
	}
	for _, name := range slices.Sorted(maps.Keys(c.project.DisabledServices)) {
		c.addNote([]string{"services", name}, "skipped; import it with --profile %s", strings.Join(c.project.DisabledServices[name].Profiles, " or "))
	}
	for _, name := range slices.Sorted(maps.Keys(c.project.DisabledJobs)) {
		c.addMissing([]string{"jobs", name}, "has no equivalent")
	}
	for _, name := range c.project.ServiceNames() {
		s := &service{ServiceConfig: c.project.Services[name], spec: source.NewStruct()}
		s.app = c.reserveName("services", name)
		if s.app != name {
			c.addNote(s.key(), "is named %s", s.app)
		}
		s.unit = &source.Unit{Spec: s.spec.Set(source.NewString(s.app), "name")}
		c.services, c.Project.Units = append(c.services, s), append(c.Project.Units, s.unit)
	}

	c.findJobs()
	c.convertBuilds()
	for _, s := range c.services {
		c.readBinds(s)
		c.readPorts(s)
	}
	c.convertHostNames()

	for _, s := range c.services {
		if err := c.convertService(s); err != nil {
			return nil, err
		}
	}
	c.Project.Units = append(c.Project.Units, c.data...)
	c.reportUnused()
	c.reportNetworks()
	return &c.Result, c.reportUnconverted()
}

func (c *converter) locateDirs(o Options) (err error) {
	c.composeDir, err = resolveLinks(filepath.Dir(o.Files[0]))
	if err != nil {
		return err
	}

	c.tree = tree(render.FindSourceRoot(c.composeDir))
	c.outputDir, err = resolveLinks(o.Dir)
	return err
}

var invalidInName = regexp.MustCompile(`[^a-z0-9]+`)

// toName returns a DNS label that leaves room for suffixes.
func toName(name string) string {
	name = strings.Trim(invalidInName.ReplaceAllString(strings.ToLower(name), "-"), "-")
	if name == "" || name[0] <= '9' {
		name = "app-" + name
	}
	return strings.TrimRight(name[:min(len(name), 52)], "-")
}

// reserveName returns a valid name that is unique in its section.
func (c *converter) reserveName(section, name string) string {
	if c.taken[section] == nil {
		c.taken[section] = source.Names{}
	}
	return c.taken[section].Reserve(toName(name))
}

func (c *converter) reportUnused() {
	report := func(section string, names []string) {
		for _, name := range names {
			if c.objects[section+"."+name] == "" {
				c.addNote([]string{section, name}, "skipped: no imported service uses it")
			}
		}
	}
	report("volumes", c.project.VolumeNames())
	report("configs", c.project.ConfigNames())
	report("secrets", c.project.SecretNames())
}
