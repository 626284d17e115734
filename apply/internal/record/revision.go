package record

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Revision is a stored revision of a release.
type Revision struct {
	*api.ReleaseRevision
	object object.Object
}

// PlanDeletion returns the operation that deletes the revision.
func (r Revision) PlanDeletion() api.Operation {
	return api.Operation{Action: api.ActionDelete, Object: request.Identify(r.object), UID: string(r.UID)}
}

// NameRevision returns the name of a ReleaseRevision.
func NameRevision(release string, revision int64) string {
	return fmt.Sprintf("%s.%d", release, revision)
}

// ListRevisions returns the revisions of a release, newest first.
func ListRevisions(ctx context.Context, c api.Client, namespace, release string) ([]Revision, error) {
	list, err := c.List(ctx, api.RevisionKind, api.ListOptions{Namespace: namespace})
	if err != nil {
		return nil, fmt.Errorf("read the history of release %s/%s: %w", namespace, release, err)
	}
	var out []Revision
	for _, o := range list.Items {
		r, err := api.Decode[api.ReleaseRevision](o)
		if err != nil {
			return nil, err
		}
		if r.Spec.Release == release {
			out = append(out, Revision{r, o})
		}
	}
	slices.SortFunc(out, func(a, b Revision) int { return cmp.Compare(b.Spec.Revision, a.Spec.Revision) })
	return out, nil
}

// Delete deletes a release's record, revisions and chunks in one transaction.
func Delete(ctx context.Context, c api.Client, namespace, name string) error {
	live, err := request.Get(ctx, c, api.ReleaseKind.Key(namespace, name))
	if err != nil {
		return err
	}
	revisions, err := ListRevisions(ctx, c, namespace, name)
	if err != nil {
		return err
	}
	ops, err := DeleteUnusedChunks(ctx, c, namespace, name, nil)
	if err != nil {
		return err
	}

	for _, r := range revisions {
		ops = append(ops, r.PlanDeletion())
	}
	if !live.IsZero() {
		ops = append(ops, api.Operation{Action: api.ActionDelete, Object: request.Identify(live), UID: live.Meta().UID})
	}
	if len(ops) == 0 {
		return nil
	}

	_, err = c.Transact(ctx, api.Transaction{Operations: ops})
	return err
}
