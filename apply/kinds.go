package apply

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// kinds finds the kinds of objects: those that a cluster serves, and those that
// the documents define and it will serve.
type kinds struct {
	client api.Client
	// defined are those of the documents, served all of the cluster's, once
	// they were asked for.
	defined map[schema.GroupKind]api.Kind
	served  []api.Kind
}

func newKinds(c api.Client, documents iter.Seq[object.Object]) *kinds {
	s := &kinds{client: c, defined: map[schema.GroupKind]api.Kind{}}
	if documents == nil {
		return s
	}
	for o := range documents {
		if o.Group() != api.Definition.Group || o.Kind() != api.Definition.Kind {
			continue
		}
		d, err := api.Decode[api.CustomResourceDefinition](o)
		if err != nil {
			continue // the server says what is wrong with it
		}
		if k, ok := d.Defines(); ok {
			s.defined[k.GVK().GroupKind()] = k
		}
	}
	return s
}

// all are the kinds that the cluster serves.
func (s *kinds) all(ctx context.Context) ([]api.Kind, error) {
	if s.served == nil {
		var err error
		if s.served, err = s.client.Kinds(ctx); err != nil {
			return nil, fmt.Errorf("read the kinds that are served: %w", err)
		}
	}
	return s.served, nil
}

// namespaced are the kinds of the objects that are in namespaces, without
// Events.
func (s *kinds) namespaced(ctx context.Context) ([]api.Kind, error) {
	all, err := s.all(ctx)
	return slices.DeleteFunc(slices.Clone(all), func(k api.Kind) bool { return !k.Namespaced || k.Kind == api.EventKind.Kind }), err
}

// of finds the kind of an object; false when there is none.
func (s *kinds) of(ctx context.Context, key object.Key) (api.Kind, bool, error) {
	if k, ok := s.defined[schema.GroupKind{Group: key.Group, Kind: key.Kind}]; ok {
		return k, true, nil
	}
	return s.live(ctx, key)
}

// live is of without the kinds that the documents are the first to define: of
// those there are no objects yet.
func (s *kinds) live(ctx context.Context, key object.Key) (api.Kind, bool, error) {
	if k, ok := api.Lookup(key.Group, key.Kind); ok {
		return k, true, nil
	}
	if api.Definition.Group == key.Group && api.Definition.Kind == key.Kind {
		return api.Definition, true, nil
	}
	all, err := s.all(ctx)
	if i := slices.IndexFunc(all, func(k api.Kind) bool { return k.Group == key.Group && k.Kind == key.Kind }); i >= 0 {
		return all[i], true, nil
	}
	return api.Kind{}, false, err
}

// documentsOf are the objects of a bundle.
func documentsOf(b *render.Bundle) iter.Seq[object.Object] {
	return func(yield func(object.Object) bool) {
		for _, d := range b.Documents {
			if !yield(d.Object) {
				return
			}
		}
	}
}

// documents are the objects that there will be.
func (p *Plan) documents(yield func(object.Object) bool) {
	for _, o := range p.Objects {
		document := o.Object
		if o.Action == Unchanged && o.Base != nil {
			document = o.Base.Object
		}
		if !document.IsZero() && !yield(document) {
			return
		}
	}
}

// place gives documents that name no namespace the release's, and takes it from those
// whose kind has none, where render could not know that: of the others it does.
// For Writ it also converts Events to the core group, which their keys have in the store.
func (s *kinds) place(ctx context.Context, b *render.Bundle, namespace string, target Target) (_ *render.Bundle, err error) {
	out := *b
	out.Documents = slices.Clone(b.Documents)
	outside := false
	for i, d := range out.Documents {
		if _, known := api.Lookup(d.Object.Group(), d.Object.Kind()); known {
			continue
		}
		k, ok, err := s.of(ctx, d.Object.Key())
		if err != nil {
			return nil, err
		}
		if !ok || k.Namespaced == (d.Object.Namespace() != "") {
			continue
		}
		tree := d.Object.Tree()
		meta, _ := tree["metadata"].(map[string]any)
		if k.Namespaced {
			tree["metadata"] = with(meta, "namespace", namespace)
		} else {
			delete(meta, "namespace")
			outside = true
		}
		if out.Documents[i].Object, err = object.FromTree(tree); err != nil {
			return nil, err
		}
	}
	for i, d := range out.Documents {
		if target != Kube && admission.EventsV1.Is(d.Object) {
			if out.Documents[i].Object, err = admission.ToStorageVersion(d.Object); err != nil {
				return nil, err
			}
		}
	}
	if outside {
		out.Documents, err = render.Unite(out.Documents)
	}
	return &out, err
}
