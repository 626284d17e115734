package contextup

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/copies"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/hello"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/sideload"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// prepareForCluster checks that the nodes can get the built images, and has each plan adapt
// the documents.
func (s *session) prepareForCluster(c *copies.Copy) error {
	refs := listLocalImages(c)
	if len(refs) > 0 && s.loader == nil {
		return diag.List{{
			Code: "IMAGE", Message: "the nodes cannot get the built images: the environment has no registry, and " + c.Cluster.String() + " is not a local cluster that Writ recognizes",
			Hint: "name a registry in " + render.ProjectFile + ", as in 'registry: registry.example.com/team', or set " +
				sideload.LoaderEnv + " to a command that loads an image archive from standard input, such as 'k3s ctr images import -'",
		}}
	}
	if len(refs) > 0 {
		if err := s.loader.Check(); err != nil {
			return err
		}
	}

	c.Adjust = func(b *render.Bundle) (*render.Bundle, error) { return adaptBundle(b, refs, s.options.BusyBox) }
	return nil
}

// listLocalImages returns the built images that neither a registry nor an upload can deliver.
func listLocalImages(c *copies.Copy) (refs []string) {
	if !c.Cluster.IsKubernetes() {
		return nil
	}

	built := slices.Collect(maps.Values(c.Project.Images))
	for _, image := range apply.ListImages(c.Rendered.Bundle, built) { // a registry's have other names
		refs = append(refs, image.Ref)
	}
	return refs
}

func (s *session) loadImages(ctx context.Context, c *copies.Copy) error {
	for _, ref := range listLocalImages(c) {
		store, err := host.OpenImages()
		if err != nil {
			return err
		}

		isNew, err := s.loader.Load(ctx, store, ref)
		if err != nil {
			return err
		}
		if isNew {
			s.UI.Step("loaded", "%s into %s", sideload.NameImage(ref), s.loader)
		}
	}
	return nil
}

// adaptBundle names loaded images by their tags, since loading loses digests, and replaces the
// placeholder application.
func adaptBundle(b *render.Bundle, loaded []string, busyBox string) (*render.Bundle, error) {
	documents := slices.Clone(b.Documents)
	for i, d := range documents {
		isConcerned := func(ref string) bool { return bytes.Contains(d.Object.JSON(), []byte(ref)) }
		if !isConcerned(hello.Image) && !slices.ContainsFunc(loaded, isConcerned) {
			continue
		}

		adapted, err := adaptImages(d.Object, loaded, busyBox)
		if err != nil {
			return nil, err
		}
		documents[i].Object = adapted
	}

	adapted := b.WithDocuments(documents)
	adapted.Kubernetes = completeSettings(b)
	return adapted, nil
}

func adaptImages(o object.Object, loaded []string, busyBox string) (object.Object, error) {
	text := o.JSON()
	var tags []string
	for _, ref := range loaded {
		tags = append(tags, sideload.NameImage(ref))
		text = bytes.ReplaceAll(text, []byte(ref), []byte(sideload.NameImage(ref)))
	}
	renamed, err := object.Parse(text)
	if err != nil {
		return o, err
	}

	tree := renamed.Tree()
	reference.Node{Value: tree}.VisitMaps(func(_ string, container reference.Node) {
		image := container.Text("image")
		if slices.Contains(tags, image) && container.Has("imagePullPolicy") {
			container.SetText("imagePullPolicy", string(corev1.PullIfNotPresent))
		}
		if image == hello.Image { // it is made of a Linux binary of Writ, which this machine may lack
			container.SetText("image", busyBox)
			container.SetTexts("command", hello.BusyBoxCommand())
		}
	})
	return object.FromTree(tree)
}

// completeSettings makes declared dependencies work as in a local cluster, unless the project
// says otherwise.
func completeSettings(b *render.Bundle) *render.Kubernetes {
	if !slices.ContainsFunc(b.Documents, func(d render.Document) bool {
		return api.DependencyKind.Is(d.Object) || api.ServiceInstanceKind.Is(d.Object)
	}) {
		return b.Kubernetes
	}

	settings := *cmp.Or(b.Kubernetes, new(render.Kubernetes))
	settings.Hosts = cmp.Or(settings.Hosts, render.HostsAnyAddress)
	return &settings
}
