package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// maxConcurrentReads bounds the requests that a reader has in flight.
const maxConcurrentReads = 16

// listFrom is how many objects of one kind in one namespace are worth a list. Fewer take
// two round trips at most, while a list also transfers the objects of every other release.
const listFrom = 2 * maxConcurrentReads

// collection is where objects of one kind are listed, and in which version.
type collection struct{ group, version, kind, namespace string }

// reader reads live objects once, concurrently, in the API version of their
// documents. Preconditions detect what changes between a read and the commit.
type reader struct {
	client api.Client
	kinds  *kinds

	mu sync.Mutex // guards the maps during expect
	// objects has a zero object for a key that was read and is absent.
	objects map[object.Key]object.Object
	// unserved are the objects whose document has a version that is not served.
	unserved map[object.Key]bool
}

func newReader(c api.Client, k *kinds) *reader {
	return &reader{client: c, kinds: k, objects: map[object.Key]object.Object{}, unserved: map[object.Key]bool{}}
}

// expect reads objects ahead of get.
func (r *reader) expect(ctx context.Context, keys []object.Key) error {
	// The CRDs decide how their custom resources are read.
	crds := slices.DeleteFunc(slices.Clone(keys), func(k object.Key) bool { return !hasKind(k, api.Definition) })
	if err := r.readAll(ctx, crds); err != nil {
		return err
	}
	return r.readAll(ctx, keys)
}

// get reads one object; a zero object means that there is none.
func (r *reader) get(ctx context.Context, k object.Key) (object.Object, error) {
	if o, ok := r.objects[k]; ok {
		return o, nil
	}

	err := r.readAll(ctx, []object.Key{k})
	if err != nil {
		delete(r.objects, k) // an unreadable object must not count as absent the next time
	}
	return r.objects[k], err
}

func (r *reader) readAll(ctx context.Context, keys []object.Key) error {
	groups := map[collection][]object.Key{}
	for _, k := range keys {
		if _, read := r.objects[k]; !read {
			at := collection{k.Group, r.kinds.versions[k], k.Kind, k.Namespace}
			r.objects[k], groups[at] = object.Object{}, append(groups[at], k)
		}
	}
	var reads []func() error
	for _, keys := range groups {
		kind, versioned, err := r.chooseVersion(ctx, keys[0])
		switch {
		case err != nil:
			return err
		case kind.Kind == "":
		case versioned || len(keys) >= listFrom && !hasKind(keys[0], api.Definition): // other CRDs can be huge
			reads = append(reads, func() error { return r.readByList(ctx, kind, keys) })
		default:
			for _, k := range keys {
				reads = append(reads, func() error { return r.readOne(ctx, k) })
			}
		}
	}
	var group errgroup.Group
	group.SetLimit(maxConcurrentReads)
	for _, read := range reads {
		group.Go(read)
	}
	return group.Wait()
}

// chooseVersion returns the kind to read an object as, or the zero Kind if the
// cluster does not have it. versioned means that Get might use another version.
func (r *reader) chooseVersion(ctx context.Context, k object.Key) (kind api.Kind, versioned bool, err error) {
	wanted := r.kinds.versions[k]
	defined := r.kinds.findCRD(k)
	if defined == nil {
		kind, _, err = r.kinds.live(ctx, k)
		if versioned = wanted != "" && wanted != kind.Version; versioned {
			kind.Version = wanted
		}
		return kind, versioned, err
	}
	live, err := r.get(ctx, api.Definition.Key("", defined.Name))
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

func (r *reader) readOne(ctx context.Context, k object.Key) error {
	o, err := request.Get(ctx, r.client, k)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.objects[k] = o
	return err
}

func (r *reader) readByList(ctx context.Context, kind api.Kind, keys []object.Key) error {
	list, err := request.ListBatch(ctx, r.client, kind, keys)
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

func hasKind(key object.Key, k api.Kind) bool { return key.Kind == k.Kind && key.Group == k.Group }

// isJobOrPod reports whether an object is of a kind that can run to an end.
func isJobOrPod(key object.Key) bool { return hasKind(key, api.Job) || hasKind(key, api.Pod) }

func compareKeys(a, b object.Key) int {
	return cmp.Or(
		strings.Compare(a.Group, b.Group), strings.Compare(a.Kind, b.Kind),
		strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name),
	)
}
