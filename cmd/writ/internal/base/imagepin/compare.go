package imagepin

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// Tree is a checked-out commit.
type Tree struct {
	// Root is the top of the repository.
	Root  string
	Files []git.File
	// uncommitted holds the files of a working tree that differ from the commit.
	uncommitted []string
}

// ReadWorkTree returns the working tree that has a project's directory.
func ReadWorkTree(ctx context.Context, dir string) (Tree, error) {
	tree := Tree{Root: render.FindSourceRoot(host.ResolveDir(dir))}

	var err error
	tree.Files, err = git.ListFiles(ctx, tree.Root, "HEAD")
	if err != nil {
		return tree, err
	}

	changed, err := git.ListChangedFiles(ctx, tree.Root, "HEAD")
	for _, file := range changed {
		name, _ := filepath.Rel(tree.Root, file) // both are absolute
		tree.uncommitted = append(tree.uncommitted, filepath.ToSlash(name))
	}
	return tree, err
}

// listUncommitted returns the sources that differ from the commit.
func (t Tree) listUncommitted(sources *Sources) []string {
	return slices.DeleteFunc(slices.Clone(t.uncommitted), func(name string) bool { return !sources.Contains(name) })
}

// Compare says how each pin that a rendered environment uses relates to the code. It calls
// readTree only if there is such a pin.
func Compare(p *project.Project, e project.Environment, readTree func() (Tree, error)) ([]api.SourcePin, error) {
	pins, err := p.ReadImagePins(e.Spec.Name)
	if err != nil {
		return nil, err
	}

	var states []api.SourcePin
	for _, image := range p.File.Images {
		pin, isPinned := pins[image.Name]
		given, isUsed := e.Inputs[image.Input()]
		if !isPinned || !isUsed {
			continue
		}

		state := api.SourcePin{Image: image.Name, Ref: pin.Ref, Commit: pin.Commit}
		platform := findOtherPlatform(p.File, e.Spec, pin)
		switch {
		case given != pin.Ref:
			state.State = api.PinOverridden
			state.Message = fmt.Sprintf("the input %s overrides the pin of image %s", image.Input(), image.Name)
		case platform != "":
			state.State = api.PinOutdated
			state.Message = fmt.Sprintf("the pin of image %s is built for %s, but the platform is now %s", image.Name, pin.Platform, platform)
		default:
			state.State, state.Message = compareSources(p.Dir, image, pin, readTree)
		}
		states = append(states, state)
	}
	return states, nil
}

// findOtherPlatform returns an environment's platform if a pin is known to be built for another.
func findOtherPlatform(file *render.Project, e render.Environment, pin render.ImagePin) string {
	platform := cmp.Or(e.Platform, file.Platform)
	if pin.Platform == "" || pin.Platform == platform {
		return ""
	}
	return platform
}

func compareSources(dir string, image render.Image, pin render.ImagePin, readTree func() (Tree, error)) (_ api.PinState, message string) {
	unknown := "it is unknown whether the code of image " + image.Name + " is newer than its pin: "
	if pin.Sources == "" {
		return api.PinUnknown, unknown + "the pin records no sources"
	}

	tree, err := readTree()
	if err != nil {
		return api.PinUnknown, unknown + err.Error()
	}
	sources, err := FindSources(tree.Root, dir, image)
	if err != nil {
		return api.PinUnknown, unknown + err.Error()
	}

	newer := fmt.Sprintf("the code of image %s is newer than its pin, which was built from commit %.12s", image.Name, pin.Commit)
	if uncommitted := tree.listUncommitted(sources); len(uncommitted) > 0 {
		return api.PinOutdated, newer + "; not committed: " + phrase.JoinFirst(uncommitted, 1)
	}
	if sources.computeDigest(tree.Files) != pin.Sources {
		return api.PinOutdated, newer
	}
	return api.PinCurrent, ""
}
