// Package state reads the cluster for a plan. A [Snapshot] reads each object and each list at
// most once, and never writes. Preconditions detect what changes between a read and the commit.
package state

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// maxConcurrentReads bounds the requests that a reader has in flight.
const maxConcurrentReads = 16

// listFrom is how many objects of one kind in one namespace are worth a list. Fewer take
// two round trips at most, while a list also transfers the objects of every other release.
const listFrom = 2 * maxConcurrentReads

// firstListFrom is listFrom for a first apply, whose requests would nearly all find nothing.
const firstListFrom = 2

// collection is where objects of one kind are listed, and in which version.
type collection struct{ group, version, kind, namespace string }

// Snapshot is a cluster as far as it has been read. It is not safe for concurrent use.
type Snapshot struct {
	Client api.Client
	Kinds  *Kinds
	// IsFirstApply says that the release does not exist, so that most objects will not either.
	IsFirstApply bool

	mu sync.Mutex // guards the maps during Expect
	// objects has a zero object for a key that was read and is absent.
	objects map[object.Key]object.Object
	// unserved are the objects whose document has a version that is not served.
	unserved map[object.Key]bool
	// lists has the results of List by kind and namespace, and contents those of ReadContents.
	lists    map[object.Key][]object.Object
	contents map[object.Key]*Contents
}

// New returns a Snapshot that has read nothing yet. It reads an object in the API version of its
// document. documents may be nil.
func New(c api.Client, documents iter.Seq[object.Object]) *Snapshot {
	return &Snapshot{
		Client: c, Kinds: NewKinds(c, documents),
		objects: map[object.Key]object.Object{}, unserved: map[object.Key]bool{},
		lists: map[object.Key][]object.Object{}, contents: map[object.Key]*Contents{},
	}
}

// LacksNamespace reports whether a namespace has been read and does not exist.
func (r *Snapshot) LacksNamespace(name string) bool {
	namespace, isRead := r.objects[api.Namespace.Key("", name)]
	return isRead && namespace.IsZero()
}

// findListSize returns how many objects of one kind in one namespace are worth a list.
func (r *Snapshot) findListSize() int {
	if r.IsFirstApply {
		return firstListFrom
	}
	return listFrom
}

// Recall returns an object that has been read. It is zero for any other.
func (r *Snapshot) Recall(k object.Key) object.Object { return r.objects[k] }

// HasUnservedVersion reports whether reading an object has shown that its document's version is not served.
func (r *Snapshot) HasUnservedVersion(k object.Key) bool { return r.unserved[k] }

// List returns the objects of a kind in a namespace, or none if the user may not list them.
func (r *Snapshot) List(ctx context.Context, kind api.Kind, namespace string) ([]object.Object, error) {
	scope := kind.Key(namespace, "")
	if _, isListed := r.lists[scope]; !isListed && !r.LacksNamespace(namespace) {
		objects, err := request.ListVisible(ctx, r.Client, kind, namespace)
		if err != nil {
			return nil, err
		}
		r.lists[scope] = objects
	}
	return slices.Clip(r.lists[scope]), nil
}

// FindListed finds an object of a built-in kind with List. It returns the zero Object if there is none.
func (r *Snapshot) FindListed(ctx context.Context, k object.Key) (object.Object, error) {
	kind, isKnown := api.Lookup(k.Group, k.Kind)
	if !isKnown {
		return object.Object{}, nil
	}

	objects, err := r.List(ctx, kind, k.Namespace)
	if i := slices.IndexFunc(objects, func(o object.Object) bool { return o.Key() == k }); i >= 0 {
		return objects[i], nil
	}
	return object.Object{}, err
}

// Expect reads objects ahead of Get, concurrently.
func (r *Snapshot) Expect(ctx context.Context, keys []object.Key) error {
	// The CRDs decide how their custom resources are read, and a missing namespace has no objects.
	containers := slices.DeleteFunc(slices.Clone(keys), func(k object.Key) bool {
		return !manifest.HasKind(k, api.Definition) && !manifest.HasKind(k, api.Namespace)
	})
	if err := r.readAll(ctx, containers); err != nil {
		return err
	}
	return r.readAll(ctx, keys)
}

// Get reads one object; a zero object means that there is none.
func (r *Snapshot) Get(ctx context.Context, k object.Key) (object.Object, error) {
	if o, ok := r.objects[k]; ok {
		return o, nil
	}

	err := r.readAll(ctx, []object.Key{k})
	if err != nil {
		delete(r.objects, k) // an unreadable object must not count as absent the next time
	}
	return r.objects[k], err
}

func (r *Snapshot) readAll(ctx context.Context, keys []object.Key) error {
	groups := map[collection][]object.Key{}
	isListed := map[object.Key]bool{}
	for _, k := range keys {
		if _, isRead := r.objects[k]; !isRead && !isListed[k] {
			isListed[k] = true
			at := collection{k.Group, r.Kinds.versions[k], k.Kind, k.Namespace}
			groups[at] = append(groups[at], k)
		}
	}
	var reads []func() error
	for _, keys := range groups {
		kind, versioned, err := r.chooseVersion(ctx, keys[0])
		switch {
		case err != nil:
			return err
		case kind.Kind == "", !versioned && r.LacksNamespace(keys[0].Namespace):
		case versioned || len(keys) >= r.findListSize() && !manifest.HasKind(keys[0], api.Definition): // other CRDs can be huge
			reads = append(reads, func() error { return r.readByList(ctx, kind, keys) })
		default:
			for _, k := range r.dropAbsent(ctx, kind, keys) {
				reads = append(reads, func() error { return r.readOne(ctx, k) })
			}
		}
	}
	for _, keys := range groups {
		for _, k := range keys {
			r.objects[k] = object.Object{}
		}
	}

	var group errgroup.Group
	group.SetLimit(maxConcurrentReads)
	for _, read := range reads {
		group.Go(read)
	}
	return group.Wait()
}

// dropAbsent returns the keys whose objects may exist. It asks for all names if that is worth it.
func (r *Snapshot) dropAbsent(ctx context.Context, kind api.Kind, keys []object.Key) []object.Key {
	if !r.IsFirstApply || len(keys) < firstListFrom {
		return keys
	}

	list, err := r.Client.List(ctx, kind, api.ListOptions{Namespace: keys[0].Namespace, NamesOnly: true})
	if err != nil {
		return keys // reading them one by one needs fewer rights
	}
	return slices.DeleteFunc(slices.Clone(keys), func(k object.Key) bool {
		return !slices.ContainsFunc(list.Items, func(o object.Object) bool { return o.Name() == k.Name })
	})
}

// chooseVersion returns the kind to read an object as, or the zero Kind if the
// cluster does not have it. versioned means that Get might use another version.
func (r *Snapshot) chooseVersion(ctx context.Context, k object.Key) (kind api.Kind, versioned bool, err error) {
	wanted := r.Kinds.versions[k]
	defined := r.Kinds.FindCRD(k)
	if defined == nil {
		kind, _, err = r.Kinds.FindServed(ctx, k)
		if versioned = wanted != "" && wanted != kind.Version; versioned {
			kind.Version = wanted
		}
		return kind, versioned, err
	}
	live, err := r.Get(ctx, api.Definition.Key("", defined.Name))
	if err != nil || live.IsZero() {
		return kind, false, err
	}
	crd, err := api.Decode[api.CustomResourceDefinition](live)
	if err != nil {
		return kind, false, err
	}
	kind, ok := crd.FindServed(wanted)
	if !ok {
		kind, _ = crd.FindServed("")
	}
	return kind, len(crd.Spec.Versions) > 1, nil
}

func (r *Snapshot) readOne(ctx context.Context, k object.Key) error {
	o, err := request.Get(ctx, r.Client, k)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.objects[k] = o
	return err
}

func (r *Snapshot) readByList(ctx context.Context, kind api.Kind, keys []object.Key) error {
	list, err := request.ListBatch(ctx, r.Client, kind, keys)
	if apierrors.IsForbidden(err) {
		for _, k := range keys {
			if err := r.readOne(ctx, k); err != nil {
				return err
			}
		}
		return nil
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("read %s: %w", kind.Resource, err)
	}
	listed := map[object.Key]object.Object{}
	if err == nil {
		for _, o := range list.Items {
			listed[o.Key()] = o
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, k := range keys {
		r.objects[k], r.unserved[k] = listed[k], err != nil
	}
	return nil
}
