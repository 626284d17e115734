package deploy

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/imagepin"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// checkPins warns of the pins that lag behind the code, and fails if the cluster could not
// run a pinned image.
func (c *Change) checkPins(ctx context.Context, e project.Environment) error {
	p := c.project
	readTree := sync.OnceValues(func() (imagepin.Tree, error) { return imagepin.ReadWorkTree(ctx, p.Dir) })
	states, err := imagepin.Compare(p, e, readTree)
	if err != nil || len(states) == 0 {
		return err
	}

	pins, err := p.ReadImagePins(e.Spec.Name)
	if err != nil {
		return err
	}

	platforms := map[string]diag.Position{}
	for _, state := range states {
		if state.Message != "" {
			c.warn("%s", state.Message)
		}
		if state.State == api.PinOverridden {
			continue
		}

		pin := pins[state.Image]
		pin.Pos = locate.From(p.Dir)(pin.Pos)
		platforms[pin.Platform] = pin.Pos
		if err := c.requirePinnedImage(ctx, state.Image, pin); err != nil {
			return err
		}
	}

	for platform, pos := range platforms {
		arch := strings.TrimPrefix(platform, "linux/")
		built := imagePlatform{arch: arch, isSet: p.File.ImageArch(e.Spec) == arch, isPinned: true, pos: pos}
		if err := built.check(ctx, c.ui, c.Cluster); err != nil {
			return err
		}
	}
	return nil
}

// requirePinnedImage only warns if the registry cannot be asked, because the nodes may have
// a route or a login that this machine lacks.
func (c *Change) requirePinnedImage(ctx context.Context, name string, pin render.ImagePin) error {
	store, err := host.OpenImages()
	if err != nil {
		return err
	}

	isPushed, err := store.IsPushed(ctx, pin.Ref)
	if err != nil {
		c.warn("it is unknown whether the registry has the pin of image %s: %s", name, strings.ReplaceAll(err.Error(), "\n", " "))
		return ctx.Err()
	}
	if !isPushed {
		return diag.List{{
			Code: "PINS", Pos: pin.Pos, Message: fmt.Sprintf("the registry lacks %s, the pin of image %s; nothing was applied", pin.Ref, name),
			Hint: "pin it again with 'writ image pin' and --rebuild or --from, or revert the pin in Git",
		}}
	}
	return nil
}
