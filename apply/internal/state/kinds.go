package state

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Kinds finds the kinds of objects: those that a cluster serves, and those that
// the documents define and it will serve.
type Kinds struct {
	client api.Client
	// crds are those among the documents, and versions the documents' API versions.
	crds     map[schema.GroupKind]*api.CustomResourceDefinition
	versions map[object.Key]string
	// defined caches the kinds of crds, each of which parses its schema once.
	defined map[schema.GroupVersionKind]api.Kind
	// served are the cluster's kinds, once read; Incomplete names what they lack.
	served     []api.Kind
	Incomplete *api.IncompleteDiscoveryError
	// Recalled are kinds from an earlier discovery, which make a new one unnecessary for their objects.
	Recalled []api.Kind
}

// NewKinds returns the kinds of a cluster and of documents, which may be nil.
func NewKinds(c api.Client, documents iter.Seq[object.Object]) *Kinds {
	s := &Kinds{
		client: c, defined: map[schema.GroupVersionKind]api.Kind{},
		crds: map[schema.GroupKind]*api.CustomResourceDefinition{}, versions: map[object.Key]string{},
	}
	if documents == nil {
		return s
	}
	for o := range documents {
		s.versions[o.Key()] = path.Base(o.APIVersion())
		if !manifest.HasKind(o.Key(), api.Definition) {
			continue
		}
		if d, err := api.Decode[api.CustomResourceDefinition](o); err == nil { // else the server reports it
			s.crds[schema.GroupKind{Group: d.Spec.Group, Kind: d.Spec.Names.Kind}] = d
		}
	}
	return s
}

// FindCRD returns the document that defines an object's kind, or nil.
func (s *Kinds) FindCRD(key object.Key) *api.CustomResourceDefinition {
	return s.crds[schema.GroupKind{Group: key.Group, Kind: key.Kind}]
}

// List returns the kinds that the cluster serves.
func (s *Kinds) List(ctx context.Context) ([]api.Kind, error) {
	if s.served == nil {
		var err error
		if s.served, err = s.client.Kinds(ctx); err != nil && !errors.As(err, &s.Incomplete) {
			return nil, fmt.Errorf("read API discovery: %w", err)
		}
	}
	return s.served, nil
}

// Recall returns the result of List, or nil if that has not been needed.
func (s *Kinds) Recall() []api.Kind { return s.served }

// namespaced are the kinds of the objects that are in namespaces, without
// Events.
func (s *Kinds) namespaced(ctx context.Context) ([]api.Kind, error) {
	all, err := s.List(ctx)
	return slices.DeleteFunc(slices.Clone(all), func(k api.Kind) bool { return !k.Namespaced || k.Kind == api.EventKind.Kind && !k.Custom }), err
}

// Find finds the kind of an object, in the version of its document if that is
// served or only a request can tell; false when there is no such kind.
func (s *Kinds) Find(ctx context.Context, key object.Key) (api.Kind, bool, error) {
	version := s.versions[key]
	crd := s.FindCRD(key)
	if crd == nil {
		k, ok, err := s.FindServed(ctx, key)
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

// FindServed is Find without the kinds that the documents are the first to define: of
// those there are no objects yet.
func (s *Kinds) FindServed(ctx context.Context, key object.Key) (api.Kind, bool, error) {
	if k, ok := api.Lookup(key.Group, key.Kind); ok {
		return k, true, nil
	}
	if api.Definition.Group == key.Group && api.Definition.Kind == key.Kind {
		return api.Definition, true, nil
	}

	isWanted := func(k api.Kind) bool { return k.Group == key.Group && k.Kind == key.Kind }
	if i := slices.IndexFunc(s.Recalled, isWanted); i >= 0 {
		return s.Recalled[i], true, nil
	}

	all, err := s.List(ctx)
	if i := slices.IndexFunc(all, isWanted); i >= 0 {
		return all[i], true, nil
	}
	if s.Incomplete != nil && s.Incomplete.HasGroup(key.Group) {
		err = fmt.Errorf("read %s: %w", key, s.Incomplete) // it may well exist
	}
	return api.Kind{}, false, err
}

// Place gives documents that name no namespace the release's, and takes it from those
// whose kind has none, where render could not know that: of the others it does.
// For Writ it also converts built-in kinds to the version in which they are stored.
func (s *Kinds) Place(ctx context.Context, b *render.Bundle, namespace string, target plan.Target) (_ *render.Bundle, err error) {
	out := *b
	out.Documents = slices.Clone(b.Documents)
	outside := false
	for i, d := range out.Documents {
		if _, known := api.Lookup(d.Object.Group(), d.Object.Kind()); known {
			continue
		}
		k, ok, err := s.Find(ctx, d.Object.Key())
		if err != nil {
			return nil, err
		}
		if !ok && manifest.MayLackKind(d.Object) && d.Object.Namespace() == "" {
			k.Namespaced, ok = true, true // the apply checks that once the kind is served
		}
		if !ok || k.Namespaced == (d.Object.Namespace() != "") {
			continue
		}
		tree := d.Object.Tree()
		meta, _ := tree["metadata"].(map[string]any)
		if k.Namespaced {
			tree["metadata"] = manifest.With(meta, "namespace", namespace)
		} else {
			delete(meta, "namespace")
			outside = true
		}
		if out.Documents[i].Object, err = object.FromTree(tree); err != nil {
			return nil, err
		}
	}
	for i, d := range out.Documents {
		if target.ServesWritKinds() {
			if out.Documents[i].Object, err = admission.ToStorageVersion(d.Object); err != nil {
				return nil, err
			}
		}
		placed := out.Documents[i].Object
		s.versions[placed.Key()] = path.Base(placed.APIVersion())
	}
	if outside {
		out.Documents, err = render.Unite(out.Documents)
	}
	return &out, err
}
