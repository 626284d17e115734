package hook

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// PruneInput is what [ListRemoved] works from.
type PruneInput struct {
	Release Release
	// IsDeletion says that the release itself is deleted.
	IsDeletion bool
	// IsPlanned reports whether a key is among the planned documents or in the inventory.
	IsPlanned func(object.Key) bool
}

// ListRemoved returns an inventory entry for each live hook that has left the documents.
func ListRemoved(ctx context.Context, r Reader, in PruneInput) (removed []api.InventoryItem, err error) {
	var keys []object.Key
	if in.IsDeletion && !in.Release.Object.IsZero() {
		if keys, err = listStrays(ctx, r, in.Release); err != nil {
			return nil, err
		}
	}

	for _, result := range in.Release.Spec.Journal.Results {
		keys = append(keys, result.Key)
	}
	keys = slices.AppendSeq(keys, maps.Keys(in.Release.Documents))
	keys = slices.DeleteFunc(keys, in.IsPlanned)

	for _, k := range sortKeys(keys) {
		live, err := r.Get(ctx, k)
		if err != nil && !apierrors.IsForbidden(err) { // A skipped document needs no rights.
			return nil, err
		}

		if in.Release.HasRun(live) {
			removed = append(removed, api.InventoryItem{Group: k.Group, Kind: k.Kind, Namespace: k.Namespace, Name: k.Name, UID: live.Meta().UID})
		}
	}
	return removed, nil
}

// strayKinds are searched for hooks that no record lists.
var strayKinds = []api.Kind{api.Job, api.Pod, api.ConfigMap, api.Secret, api.ServiceAccount, api.Role, api.RoleBinding}

// listStrays returns the hooks of the applies that added no revision. It searches the
// namespaces of the release and of its objects.
func listStrays(ctx context.Context, r Reader, release Release) (keys []object.Key, _ error) {
	namespaces := []string{release.Namespace}
	for _, entry := range release.Spec.Inventory {
		if entry.Namespace != "" && !slices.Contains(namespaces, entry.Namespace) {
			namespaces = append(namespaces, entry.Namespace)
		}
	}

	history, err := r.ListRevisions(ctx)
	if err != nil {
		return nil, err
	}

	for _, namespace := range namespaces {
		for _, kind := range strayKinds {
			objects, err := r.ListVisible(ctx, kind, namespace)
			if err != nil {
				return nil, err
			}

			for _, live := range objects {
				if release.owns(live) && isStray(live, release, history) {
					keys = append(keys, live.Key())
				}
			}
		}
	}
	return keys, nil
}

// isStray reports whether a hook ran for documents that did not become a revision. Any other
// hook that the release no longer has was orphaned, perhaps by an earlier release of that name.
func isStray(live object.Object, release Release, history []Revision) bool {
	fields := strings.Split(live.Meta().Annotations[api.AnnotationHookRun], "/") // See Run.String.
	if len(fields) != 5 || live.Meta().CreationTimestamp < release.Object.Meta().CreationTimestamp {
		return false
	}

	revision, err := strconv.ParseInt(fields[2], 10, 64)
	if err != nil {
		return false
	}

	hasOtherDocuments := func(r Revision) bool { return r.Number == revision && r.ShortDigest != fields[4] }
	return revision > release.Spec.Revision || slices.ContainsFunc(history, hasOtherDocuments)
}
