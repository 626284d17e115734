package compose

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
)

// Image is an entry of images in writ.yaml.
type Image struct {
	Context    string            `yaml:"context"`
	Dockerfile string            `yaml:"dockerfile,omitempty"`
	Target     string            `yaml:"target,omitempty"`
	Args       map[string]string `yaml:"args,omitempty"`
}

// build is an image that the project builds.
type build struct {
	// name is its key in writ.yaml.
	name string
	// context and dockerfile are absolute. dockerfile is empty for an inline one.
	context, dockerfile string
	text                []byte
	stage               *stage
	ignores             *patternmatcher.PatternMatcher
	// ownIgnoreFile is the text of the ignore file, if that is named after the Dockerfile.
	ownIgnoreFile []byte
}

// convertBuilds adds an image for each distinct build, and gives it to the services that run it.
// An image is named after its first service, so the apps precede the hooks.
func (c *converter) convertBuilds() {
	apps := slices.DeleteFunc(slices.Clone(c.services), func(s *service) bool { return s.isJob })
	hooks := slices.DeleteFunc(slices.Clone(c.services), func(s *service) bool { return !s.isJob })
	for _, s := range slices.Concat(apps, hooks) {
		if s.Build == nil {
			continue
		}

		i := slices.IndexFunc(c.services, func(o *service) bool { return o.build != nil && reflect.DeepEqual(o.Build, s.Build) })
		if i >= 0 {
			s.build = c.services[i].build
		} else if err := c.convertBuild(s); err != nil {
			c.addMissing(s.key("build"), "%v; correct that and import again, or add the image to writ.yaml", err)
		}
	}

	// A service may run the image that another one builds.
	for _, s := range c.services {
		for _, other := range c.services {
			if s.Build == nil && other.Build != nil && s.Image != "" && trimLatest(s.Image) == trimLatest(c.nameImage(other)) {
				s.build = other.build
			}
		}
	}
}

func trimLatest(image string) string { return strings.TrimSuffix(image, ":latest") }

// nameImage returns the name that Compose gives the image of a service.
func (c *converter) nameImage(s *service) string {
	if s.Image != "" {
		return s.Image
	}
	return toName(c.project.Name) + "-" + s.app + ":latest"
}

func (c *converter) convertBuild(s *service) error {
	b, err := c.readBuild(s)
	if err != nil {
		return err
	}

	context, dockerfile := b.context, b.dockerfile
	if !c.canRefer(context) {
		context = filepath.Join(c.outputDir, "build", b.name)
		if err := c.copyContext(b, "build/"+b.name); err != nil {
			return fmt.Errorf("the context is not in the new project's repository, and %w", err)
		}
		c.addNote(s.key("build"), "the context is copied to build/%s, so later edits are not followed; to follow them, import to a directory of the same repository", b.name)
	}

	if context != b.context || dockerfile == "" || !c.canRefer(dockerfile) {
		name := b.name + ".Dockerfile"
		dockerfile = filepath.Join(c.outputDir, name)
		c.Files[name] = File{Data: b.text, Mode: 0o644}
		if b.ownIgnoreFile != nil {
			c.Files[name+".dockerignore"] = File{Data: b.ownIgnoreFile, Mode: 0o644}
		}
	}

	image := Image{Context: formatRelative(c.outputDir, context), Target: s.Build.Target, Args: c.convertBuildArgs(s)}
	if name := formatRelative(context, dockerfile); name != "Dockerfile" {
		image.Dockerfile = name
	}
	c.Images[b.name] = image
	s.build = b
	return nil
}

// canRefer reports whether the new project may build from a path.
func (c *converter) canRefer(name string) bool {
	return locate.Within(render.FindSourceRoot(c.outputDir), name)
}

// formatRelative takes two absolute paths on one volume.
func formatRelative(base, name string) string {
	relative, err := filepath.Rel(base, name)
	if err != nil {
		return name
	}
	return filepath.ToSlash(relative)
}

func (c *converter) readBuild(s *service) (*build, error) {
	if !filepath.IsAbs(s.Build.Context) {
		return nil, errors.New("the context is remote")
	}
	context, err := c.tree.resolve(s.Build.Context)
	if err != nil {
		return nil, fmt.Errorf("the context %s %w", c.describePath(s.Build.Context), err)
	}
	if !isDir(context) {
		return nil, fmt.Errorf("the context %s is not a directory", c.describePath(s.Build.Context))
	}

	b := &build{name: s.app, context: context, text: []byte(s.Build.DockerfileInline)}
	if len(b.text) == 0 {
		b.dockerfile = s.Build.Dockerfile
		if !filepath.IsAbs(b.dockerfile) {
			b.dockerfile = filepath.Join(context, b.dockerfile)
		}
		b.text, err = c.tree.readFile(b.dockerfile, maxMountSize)
		if errors.Is(err, fs.ErrNotExist) {
			err = errors.New("does not exist")
		}
		if err != nil {
			return nil, fmt.Errorf("%s %w", c.describePath(b.dockerfile), err)
		}
	}

	b.stage = parseStage(string(lang.DecodeText(b.text)), s.Build.Target)
	if b.stage == nil {
		return nil, errors.New(strings.TrimSpace("the Dockerfile has no stage " + s.Build.Target))
	}
	b.ignores, err = c.readIgnores(b)
	return b, err
}

// readIgnores returns the patterns of a build's ignore file, and sets b.ownIgnoreFile.
func (c *converter) readIgnores(b *build) (*patternmatcher.PatternMatcher, error) {
	for _, name := range render.ListIgnoreFiles(b.context, b.dockerfile) {
		data, err := c.tree.readFile(name, maxMountSize)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.describePath(name), err)
		}

		if b.dockerfile != "" && strings.HasPrefix(name, b.dockerfile) {
			b.ownIgnoreFile = data
		}

		patterns, err := ignorefile.ReadAll(bytes.NewReader(data))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.describePath(name), err)
		}
		return patternmatcher.New(patterns)
	}
	return patternmatcher.New(nil)
}

func (c *converter) convertBuildArgs(s *service) map[string]string {
	args := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(s.Build.Args)) {
		value := s.Build.Args[name]
		if value == nil {
			c.addNote(s.key("build", "args", name), "left unset, because the environment is not read; pass --var %s=VALUE", name)
			continue
		}

		args[name] = *value
		if isSecretVariable(name, *value) {
			c.addNote(s.key("build", "args", name), "looks like a credential, and is in writ.yaml in plain text")
		}
	}
	return args
}

// hasCopy reports whether the image has the host's directory dir at target.
func (b *build) hasCopy(dir, target string) bool {
	if b == nil || !locate.Within(b.context, dir) {
		return false
	}

	name := formatRelative(b.context, dir)
	if name != "." {
		isIgnored, err := b.ignores.MatchesOrParentMatches(name)
		if isIgnored || err != nil {
			return false
		}
	}
	return b.stage.hasCopy(name, target)
}

// formatInput returns the CUE expression that takes the built image.
func (b *build) formatInput() string {
	return "string @tag(" + render.Image{Name: b.name}.Input() + ")"
}
