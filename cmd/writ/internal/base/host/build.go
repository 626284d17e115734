package host

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/base/dockerfile"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// ImageBuild is an image to build.
type ImageBuild struct {
	// Dir is the directory that the paths of Source are relative to.
	Dir    string
	Source render.Image
	// Ref names the image.
	Ref string
	// Arch is the architecture. Empty means this machine's.
	Arch string
	// SkipsStore runs the builder of a Dockerfile even if the store has an image for its inputs.
	SkipsStore bool

	// delegate, if set, builds a Dockerfile instead of this process.
	delegate *BuildDelegate
}

// DetectImageSource says how to build a directory. A Go package comes first, even beside a
// Dockerfile, unless the build has settings that only a Dockerfile can have.
func DetectImageSource(dir string, build render.DockerfileBuild) render.Image {
	build.Context = "."
	if build.File != "" || build.Target != "" || len(build.Args) > 0 {
		return render.Image{Dockerfile: &build}
	}

	entries, _ := os.ReadDir(dir) // the build reports a directory that cannot be read
	hasGo := slices.ContainsFunc(entries, func(e os.DirEntry) bool { return filepath.Ext(e.Name()) == ".go" })
	if _, hasDockerfile := LocateDockerfile(dir, build).FindDockerfile(); hasDockerfile && !hasGo {
		return render.Image{Dockerfile: &build}
	}
	return render.Image{Go: "."}
}

// LocateDockerfile returns the files of a build of the project in dir, without Writ's own.
// A context above the project omits it, because it may hold Secrets.
func LocateDockerfile(dir string, build render.DockerfileBuild) dockerfile.Source {
	cache, _ := CacheDir() // without these directories, nothing is written to them
	state, _ := StateDir()
	return dockerfile.Source{
		Context: filepath.Join(dir, filepath.FromSlash(build.Context)),
		File:    filepath.FromSlash(build.File),
		Exclude: []string{cache, state, dir},
	}
}

// BuildImage builds a Go package or a Dockerfile into the image store and reports it.
func BuildImage(ctx context.Context, ui *terminal.Printer, b ImageBuild) (image.Result, error) {
	start := time.Now()
	result, err := b.run(ctx, ui)
	if ctx.Err() != nil {
		return image.Result{}, ctx.Err()
	}
	if err != nil {
		return image.Result{}, err
	}

	platform := ""
	if b.Arch != "" && b.Arch != runtime.GOARCH {
		platform = "  linux/" + b.Arch
	}
	ui.Step("image", "%-24s %.19s  %s%s", b.Ref, result.Digest, time.Since(start).Round(10*time.Millisecond), platform)
	return result, nil
}

func (b ImageBuild) run(ctx context.Context, ui *terminal.Printer) (image.Result, error) {
	store, err := OpenImages()
	if err != nil {
		return image.Result{}, err
	}

	build := b.Source.Dockerfile
	if build == nil {
		return store.Build(ctx, image.BuildOptions{Dir: filepath.Join(b.Dir, filepath.FromSlash(b.Source.Go)), Ref: b.Ref, Arch: b.Arch})
	}

	options := dockerfile.Options{
		Source: LocateDockerfile(b.Dir, *build), Ref: b.Ref, Target: build.Target, Args: build.Args, Arch: b.Arch, SkipsStore: b.SkipsStore,
		OnStart: func(builder string) { ui.Step("build", "%s with %s", b.Ref, builder) },
	}
	if b.delegate != nil {
		return b.delegate.build(ctx, options)
	}
	return dockerfile.Build(ctx, store, options)
}

// ListImagesToBuild returns the images that an environment uses, and that no input provides.
// A pinned environment builds none.
func ListImagesToBuild(p *project.Project, e render.Environment) []render.Image {
	if pins, err := p.ReadImagePins(e.Name); pins != nil || err != nil { // loading reports the error
		return nil
	}

	return slices.DeleteFunc(slices.Clone(p.File.Images), func(i render.Image) bool {
		_, isGivenByFlag := p.Inputs[i.Input()]
		_, isGivenByEnvironment := e.Inputs[i.Input()]
		return isGivenByFlag || isGivenByEnvironment || slices.Contains(p.UnusedImages, i.Name)
	})
}

// BuildLocalImages builds the images of a project's selected environment for this machine, and
// returns their references by input. delegate may be nil.
func BuildLocalImages(ctx context.Context, ui *terminal.Printer, p *project.Project, delegate *BuildDelegate) (map[string]string, error) {
	e, err := p.Environment()
	if err != nil {
		return nil, err
	}
	return BuildImages(ctx, ui, p, ListImagesToBuild(p, e), ImageBuild{delegate: delegate})
}

// BuildImages builds images of a project, and returns their references by input. It sets Dir,
// Source and Ref in b for each image.
func BuildImages(ctx context.Context, ui *terminal.Printer, p *project.Project, images []render.Image, b ImageBuild) (map[string]string, error) {
	refs := map[string]string{}
	for _, i := range images {
		if err := checkSourceRoot(p.Dir, i.Dockerfile); err != nil {
			return nil, locate.Error(diagnoseBuild(i, err), p.Dir)
		}

		b.Dir = p.Dir
		b.Source = i
		b.Ref = p.File.Name + "/" + i.Name
		result, err := BuildImage(ctx, ui, b)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			return nil, locate.Error(diagnoseBuild(i, err), p.Dir)
		}
		refs[i.Input()] = result.Ref
	}
	return refs, nil
}

func diagnoseBuild(i render.Image, err error) error {
	if fixable, ok := errors.AsType[*dockerfile.Error](err); ok {
		return diag.List{{Code: "IMAGE", Pos: i.Pos, Message: "build image " + i.Name + ": " + fixable.Message, Hint: fixable.Hint}}
	}
	return diag.Errorf(i.Pos, "IMAGE", "%v", err)
}

// BuildEnvironmentImages builds a project's images for the platform of each selected
// environment, once per platform, and offers them to its programs.
func BuildEnvironmentImages(ctx context.Context, ui *terminal.Printer, p *project.Project) error {
	environments, err := p.File.Selected(p.Environments)
	if err != nil {
		// They may be discovered later. If not, loading the project reports the error.
		environments = []render.Environment{{}}
	}

	p.EnvironmentImages = map[string]map[string]string{}
	p.RequirePins = true
	byArch := map[string]map[string]string{}
	for _, e := range environments {
		arch := cmp.Or(p.File.ImageArch(e), runtime.GOARCH)
		if byArch[arch] == nil {
			byArch[arch] = map[string]string{}
		}

		missing := slices.DeleteFunc(ListImagesToBuild(p, e), func(i render.Image) bool { return byArch[arch][i.Input()] != "" })
		refs, err := BuildImages(ctx, ui, p, missing, ImageBuild{Arch: arch})
		if err != nil {
			return err
		}

		maps.Copy(byArch[arch], refs)
		p.EnvironmentImages[e.Name] = byArch[arch]
	}
	p.Images = p.EnvironmentImages[environments[0].Name]
	return nil
}
