package apply

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// kinds finds the kinds of objects: those that a cluster serves, and those that
// the documents define and it will serve.
type kinds struct {
	client api.Client
	// crds are those among the documents, and versions the documents' API versions.
	crds     map[schema.GroupKind]*api.CustomResourceDefinition
	versions map[object.Key]string
	// defined caches the kinds of crds, each of which parses its schema once.
	defined map[schema.GroupVersionKind]api.Kind
	// served are the cluster's kinds, once read; incomplete names what they lack.
	served     []api.Kind
	incomplete *api.IncompleteDiscoveryError
}

func newKinds(c api.Client, documents iter.Seq[object.Object]) *kinds {
	s := &kinds{
		client: c, defined: map[schema.GroupVersionKind]api.Kind{},
		crds: map[schema.GroupKind]*api.CustomResourceDefinition{}, versions: map[object.Key]string{},
	}
	if documents == nil {
		return s
	}
	for o := range documents {
		s.versions[o.Key()] = path.Base(o.APIVersion())
		if !hasKind(o.Key(), api.Definition) {
			continue
		}
		if d, err := api.Decode[api.CustomResourceDefinition](o); err == nil { // else the server reports it
			s.crds[schema.GroupKind{Group: d.Spec.Group, Kind: d.Spec.Names.Kind}] = d
		}
	}
	return s
}

// findCRD returns the document that defines an object's kind, or nil.
func (s *kinds) findCRD(key object.Key) *api.CustomResourceDefinition {
	return s.crds[schema.GroupKind{Group: key.Group, Kind: key.Kind}]
}

// all are the kinds that the cluster serves.
func (s *kinds) all(ctx context.Context) ([]api.Kind, error) {
	if s.served == nil {
		var err error
		if s.served, err = s.client.Kinds(ctx); err != nil && !errors.As(err, &s.incomplete) {
			return nil, fmt.Errorf("read API discovery: %w", err)
		}
	}
	return s.served, nil
}

// namespaced are the kinds of the objects that are in namespaces, without
// Events.
func (s *kinds) namespaced(ctx context.Context) ([]api.Kind, error) {
	all, err := s.all(ctx)
	return slices.DeleteFunc(slices.Clone(all), func(k api.Kind) bool { return !k.Namespaced || k.Kind == api.EventKind.Kind && !k.Custom }), err
}

// of finds the kind of an object, in the version of its document if that is
// served or only a request can tell; false when there is no such kind.
func (s *kinds) of(ctx context.Context, key object.Key) (api.Kind, bool, error) {
	version := s.versions[key]
	crd := s.findCRD(key)
	if crd == nil {
		k, ok, err := s.live(ctx, key)
		if ok && version != "" && version != k.Version {
			k.Version = version
			if !k.Custom {
				k.New = nil // the Go type is that of another version
			}
		}
		return k, ok, err
	}
	gvk := schema.GroupVersionKind{Group: key.Group, Version: version, Kind: key.Kind}
	k, ok := s.defined[gvk]
	if !ok {
		if k, ok = crd.FindServed(version); !ok {
			k, ok = crd.FindServed("")
		}
	}
	if ok {
		s.defined[gvk] = k
	}
	return k, ok, nil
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
	if s.incomplete != nil && s.incomplete.HasGroup(key.Group) {
		err = fmt.Errorf("read %s: %w", key, s.incomplete) // it may well exist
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
// For Writ it also converts built-in kinds to the version in which they are stored.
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
		if out.Documents[i].Object, err = target.backend().convertDocument(d.Object); err != nil {
			return nil, err
		}
		placed := out.Documents[i].Object
		s.versions[placed.Key()] = path.Base(placed.APIVersion())
	}
	if outside {
		out.Documents, err = render.Unite(out.Documents)
	}
	return &out, err
}
