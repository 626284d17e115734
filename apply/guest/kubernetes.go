package guest

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// lowerObjects compiles the release with the Guest in it, and keeps the Guest's objects.
func (g *Guest) lowerObjects(ctx context.Context) error {
	documents, err := g.compile(ctx)
	if err != nil {
		return err
	}

	// A policy isolates the pods that it selects. Before the release enforces its
	// Dependencies, the Guest's policy would therefore lock the other consumers out.
	isEnforced, err := g.findEnforcedNamespaces(ctx, documents)
	if err != nil {
		return err
	}

	isolation := lower.ListDefaultPolicyKeys(g.job)[0]
	for _, d := range documents {
		switch o := d.Object; {
		case o.Key() == g.job.Key():
			g.job = o
		case o.Key() != isolation && o.Meta().Annotations[lower.AnnotationConsumer] != access.NameConsumer(g.options.Dependency):
		case !lower.IsPolicy(o) || isEnforced[o.Namespace()]:
			g.needs = append(g.needs, o)
		}
	}

	i := slices.IndexFunc(g.needs, func(o object.Object) bool { return o.Key() == lower.FindBindingKey(g.options.Dependency) })
	if i < 0 {
		return errors.New("the instance gives no binding; 'writ plan' says why")
	}
	g.binding = g.needs[i]
	return g.chooseLogin(ctx, documents)
}

func (g *Guest) compile(ctx context.Context) ([]render.Document, error) {
	get := func(k object.Key) (object.Object, error) { return request.Get(ctx, g.client, k) }
	settings := *cmp.Or(g.options.Bundle.Kubernetes, new(render.Kubernetes))
	known := facts.New(facts.Connect(ctx, g.client, findBuiltInKind), settings.Facts)

	// Without GetLive, an instance can be dumped while the project has a version that a plan refuses.
	documents := slices.Concat(g.options.Bundle.Documents, []render.Document{{Object: g.job}, {Object: g.binding}})
	documents = slices.DeleteFunc(documents, func(d render.Document) bool { return reference.IsRoute(d.Object.Key()) }) // a guest needs no controller
	documents, _, err := lower.Compile(documents, lower.Options{
		Release: g.options.Release, Settings: settings, GetService: get, GetPrevious: get, OmitsHolds: true, Facts: known,
	})
	if err := cmp.Or(known.Err(), err); err != nil {
		return nil, err
	}
	return lower.FillSecrets(documents, nil, "")
}

func findBuiltInKind(_ context.Context, k object.Key) (api.Kind, bool, error) {
	kind, isBuiltIn := api.Lookup(k.Group, k.Kind)
	return kind, isBuiltIn, nil
}

// findEnforcedNamespaces returns the namespaces in which the cluster isolates a workload of the release.
func (g *Guest) findEnforcedNamespaces(ctx context.Context, documents []render.Document) (map[string]bool, error) {
	isEnforced := map[string]bool{}
	for _, d := range documents {
		if isEnforced[d.Object.Namespace()] || !access.IsWorkload(d.Object) {
			continue
		}

		for _, k := range lower.ListDefaultPolicyKeys(d.Object) {
			live, err := request.Get(ctx, g.client, k)
			if err != nil {
				return nil, err
			}
			isEnforced[k.Namespace] = isEnforced[k.Namespace] || !live.IsZero()
		}
	}
	return isEnforced, nil
}
