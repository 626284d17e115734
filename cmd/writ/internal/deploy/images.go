package deploy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/imagearchive"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/render"
)

const registryRemedy = "name a registry in " + render.ProjectFile + ", as in 'registry: registry.example.com/team'"

const rightsRemedy = "ask for get and update on images.writ.dev, which the roles edit and admin have, or " + registryRemedy

// errImageLost means that neither the destination nor this machine has an image.
var errImageLost = errors.New("this machine's image store lacks it too")

func newImageError(ref string, err error) error {
	cause := strings.ReplaceAll(err.Error(), "\n", " ") // a registry's answer may have several lines
	d := diag.Diagnostic{Code: "IMAGE", Message: fmt.Sprintf("image %s: %s; nothing was applied", ref, cause)}
	if errors.Is(err, errImageLost) {
		d.Hint = "apply on the machine that built it, or send it to the registry from there with 'writ image push'; 'writ render' rebuilds a Go image from the same sources, platform and versions of Go and Writ"
	} else if errors.Is(err, imagearchive.ErrTooLarge) {
		d.Hint = registryRemedy
	} else if apierrors.IsForbidden(err) {
		d.Hint = rightsRemedy
	}
	return diag.List{d}
}

// planBuiltImages adds the images that were built for the project to the plan.
func (c *Change) planBuiltImages(ctx context.Context, environment string) error {
	c.Plan.Images = c.listBuiltImages(environment)
	return c.inspectImages(ctx)
}

// UploadImages gives a local cluster the built images that name no registry, for nodes
// that join it and for its backups. Its own node has them, so a failure is a warning.
func (c *Change) UploadImages(ctx context.Context, environment string) {
	for _, i := range c.listBuiltImages(environment) {
		if api.UploadDigest(i.Ref) == "" {
			continue
		}
		err := c.inspectImage(ctx, &i)
		if err == nil {
			err = c.deliverImage(ctx, i, false)
		}
		if err != nil && ctx.Err() == nil {
			c.ui.Step("warning", "other nodes cannot get image %s: %v", i.Ref, err)
		}
	}
}

func (c *Change) listBuiltImages(environment string) []apply.Image {
	var refs []string
	for _, i := range c.project.File.Images {
		if ref, built := c.project.Images[i.Input()]; built {
			refs = append(refs, c.project.File.PlaceImage(environment, i, ref))
		}
	}
	return apply.ListImages(c.bundle, refs)
}

// listRevisionImages returns the built images of a revision of the plan's release.
// certain is that of apply.Revision.BuiltImages.
func (c *Change) listRevisionImages(ctx context.Context, number int64) (_ []apply.Image, certain bool, _ error) {
	history, err := apply.History(ctx, c, c.Plan.Namespace, c.Plan.Release)
	if err != nil {
		return nil, false, err
	}
	revision, err := apply.Find(history, number)
	if err != nil {
		return nil, false, err
	}
	refs, certain := revision.BuiltImages()
	if len(refs) == 0 {
		return nil, certain, nil
	}
	b, err := revision.LoadBundle(ctx)
	if err != nil {
		return nil, false, err
	}
	return apply.ListImages(b, refs), certain, nil
}

// planRestoredImages adds the images of the revision that a rollback restores.
func (c *Change) planRestoredImages(ctx context.Context) error {
	images, certain, err := c.listRevisionImages(ctx, c.Plan.Rollback)
	if err != nil {
		return err
	}
	for _, i := range images {
		// An image that may not be Writ's blocks the rollback only if its registry lacks it.
		switch err := c.inspectImage(ctx, &i); {
		case err == nil:
			c.Plan.Images = append(c.Plan.Images, i)
		case certain || i.Push && errors.Is(err, errImageLost):
			return newImageError(i.Ref, err)
		default:
			c.warn("the nodes may be unable to get image %s: %v", i.Ref, err)
		}
	}
	return nil
}

// deliverRestoredImages sends the images of a rollback that follows a failed apply. It
// only warns of one that it cannot send, because the nodes may still have it.
func (c *Change) deliverRestoredImages(ctx context.Context, plan *apply.Plan) {
	back := &Change{Cluster: c.Cluster, Plan: &apply.Plan{Namespace: plan.Namespace, Release: plan.Release}}
	images, _, err := back.listRevisionImages(ctx, plan.Rollback)
	if err != nil {
		back.warn("the images of revision %d are not sent: %v", plan.Rollback, err)
	}
	for _, i := range images {
		if err = back.inspectImage(ctx, &i); err == nil {
			err = back.deliverImage(ctx, i, true)
		}
		if err != nil {
			back.warn("the nodes may be unable to get image %s: %v", i.Ref, err)
		}
	}
	for _, warning := range back.Plan.Warnings {
		c.ui.Step("warning", "%s", warning)
	}
}

func (c *Change) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(c.Plan.Warnings, text) {
		c.Plan.Warnings = append(c.Plan.Warnings, text)
	}
}

// inspectImages finds out what an apply must send, and fails if this machine cannot.
func (c *Change) inspectImages(ctx context.Context) error {
	for i := range c.Plan.Images {
		if err := c.inspectImage(ctx, &c.Plan.Images[i]); err != nil {
			return newImageError(c.Plan.Images[i].Ref, err)
		}
	}
	return nil
}

// inspectImage sets i.Push and i.Upload.
func (c *Change) inspectImage(ctx context.Context, i *apply.Image) error {
	store, err := host.OpenImages()
	if err != nil {
		return err
	}
	_, err = store.Resolve(i.Ref)
	if err != nil && !errors.Is(err, image.ErrNotFound) {
		return err
	}
	isLocal := err == nil
	i.Push, i.Upload = false, nil
	if api.UploadDigest(i.Ref) == "" {
		// With a local copy, the push reports a registry that cannot be asked.
		pushed, err := store.IsPushed(ctx, i.Ref)
		switch i.Push = !pushed; {
		case pushed || isLocal:
			return nil
		case err != nil:
			return fmt.Errorf("this machine's image store lacks it, and %w", err)
		}
		return fmt.Errorf("its registry lacks it, and %w", errImageLost)
	}
	if err := c.inspectUploads(ctx, i); err != nil || isLocal || len(i.Upload) == 0 {
		return err
	}
	return fmt.Errorf("the cluster lacks it for namespace %s, and %w", i.Upload[0], errImageLost)
}

func (c *Change) inspectUploads(ctx context.Context, i *apply.Image) error {
	ref, err := image.ParseReference(i.Ref)
	switch {
	case err != nil:
		return err
	case c.kind == apply.Kube:
		c.warn("the nodes cannot get image %s, which is only built locally; %s", ref.Name, registryRemedy)
		return nil
	case len(i.Namespaces) == 0:
		c.warn("image %s is not uploaded, because no document in a namespace uses it; %s", ref.Name, registryRemedy)
	}
	for _, namespace := range i.Namespaces {
		switch status, err := c.Direct.ImageStatus(ctx, namespace, ref.Digest); {
		case apierrors.IsForbidden(err): // Roles from before uploads keep working where the nodes have the image.
			c.warn("nodes on other machines cannot get image %s, because you may not upload it for namespace %s; %s", ref.Name, namespace, rightsRemedy)
		case err != nil:
			return err
		case !status.Present:
			i.Upload = append(i.Upload, namespace)
		}
	}
	return nil
}

// pushesImages reports whether the apply writes to a registry.
func (c *Change) pushesImages() bool {
	return slices.ContainsFunc(c.Plan.Images, func(i apply.Image) bool { return i.Push })
}

// DeliverImages pushes and uploads what the plan says.
func (c *Change) DeliverImages(ctx context.Context) error {
	for _, i := range c.Plan.Images {
		if err := c.deliverImage(ctx, i, true); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			return newImageError(i.Ref, err)
		}
	}
	return nil
}

func (c *Change) deliverImage(ctx context.Context, i apply.Image, announce bool) error {
	store, err := host.OpenImages()
	if err != nil {
		return err
	}
	if i.Push {
		if err := store.PushPinned(ctx, i.Ref); err != nil {
			return err
		}
		c.ui.Step("pushed", "%s", i.Ref)
	}
	for _, namespace := range i.Upload {
		status, err := c.Direct.UploadImage(ctx, namespace, api.UploadDigest(i.Ref), func(w io.Writer) error { return store.Export(ctx, i.Ref, w) })
		if err != nil {
			return fmt.Errorf("upload for namespace %s: %w", namespace, err)
		}
		if announce {
			c.ui.Step("uploaded", "%s for namespace %s", i.Ref, namespace)
		}
		for _, warning := range status.Warnings {
			c.ui.Step("warning", "%s", warning)
		}
	}
	return nil
}
