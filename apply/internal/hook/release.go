package hook

import (
	"cmp"
	"context"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Release is the recorded state of the release that is planned.
type Release struct {
	Namespace, Name string
	// FormerNames are the names that the release had before it was renamed.
	FormerNames []string
	// Object is the stored Release, or zero if there is none. Spec is its content.
	Object object.Object
	Spec   api.ReleaseSpec
	// Documents are the documents of the current revision.
	Documents map[object.Key]object.Object
	// IsIncomplete says that the last apply stopped halfway.
	IsIncomplete bool
}

// Revision is an entry of a release's history.
type Revision struct {
	Number int64
	// Digest is the digest of the revision's documents, and ShortDigest its form in a [Run].
	Digest, ShortDigest string
}

// Reader reads the cluster for a plan.
type Reader interface {
	Lister
	// Get returns a live object, or the zero Object if there is none.
	Get(ctx context.Context, k object.Key) (object.Object, error)
	// ListVisible lists a kind in a namespace. It returns nothing if the user may not list
	// the kind or the cluster does not serve it.
	ListVisible(ctx context.Context, k api.Kind, namespace string) ([]object.Object, error)
	// ListRevisions returns the history of the release.
	ListRevisions(ctx context.Context) ([]Revision, error)
}

// owns reports whether the release created a live object as a hook.
func (r Release) owns(live object.Object) bool {
	return BelongsTo(live, r.Namespace, r.Name)
}

// HasRun reports whether the release created a live object as a hook, under any of its names.
func (r Release) HasRun(live object.Object) bool {
	return r.owns(live) || slices.ContainsFunc(r.FormerNames, func(name string) bool { return BelongsTo(live, r.Namespace, name) })
}

// isPending reports whether the hooks of a phase have yet to succeed for the current revision.
func (r Release) isPending(phase Phase) bool {
	return r.Spec.PendingHooks == string(phase)
}

// sortKeys sorts keys in place and returns them without duplicates.
func sortKeys(keys []object.Key) []object.Key {
	slices.SortFunc(keys, func(a, b object.Key) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return slices.Compact(keys)
}
