package change

import (
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/transact"
	"github.com/writ-dev/writ/cluster/api"
)

// A field that was added by hand normally survives an apply. It blocks the apply if the
// merged object is invalid, as with a variable that has both value and valueFrom. The plan
// then removes the field, and reports that as a conflict.

// editRemover finds such fields by dry runs.
type editRemover struct{ *Set }

// removeBlockingEdits reports whether it has made a refused item valid by removing fields
// that were added by hand.
func (p *editRemover) removeBlockingEdits(ctx context.Context, refused error, t *trial) (bool, error) {
	if transact.HasWebhookFailure(refused) {
		return false, nil // no removal makes a webhook answer
	}

	for _, it := range listRefusedItems(refused, t) {
		if it.Action != plan.Update || len(it.added) > 0 {
			continue
		}

		blocking, err := p.findBlockingEdits(ctx, it)
		if err != nil {
			return false, err
		}
		if err := p.planRemovals(ctx, it, blocking); err != nil {
			return false, err
		}
		if len(blocking) > 0 {
			return true, nil
		}
	}
	return false, nil
}

// findBlockingEdits returns a minimal set of added fields without which the server accepts
// an item, or nil if the document itself is at fault.
func (p *editRemover) findBlockingEdits(ctx context.Context, it *Item) ([]fieldpath.Path, error) {
	if _, err := it.findAddedFields(p.Record); err != nil || len(it.added) == 0 {
		return nil, err
	}

	blocking := it.added
	if accepted, err := p.tryRemovals(ctx, it, blocking); !accepted {
		return nil, err
	}

	// One edit may need another, as a mount needs its volume, so one pass is not enough.
	for {
		before := len(blocking)
		for _, edit := range listOutermost(blocking) {
			others := slices.DeleteFunc(slices.Clone(blocking), func(path fieldpath.Path) bool { return hasPathPrefix(path, edit) })
			accepted, err := p.tryRemovals(ctx, it, others)
			if err != nil {
				return nil, err
			}
			if accepted {
				blocking = others
			}
		}

		if len(blocking) == before {
			return blocking, nil
		}
	}
}

// tryRemovals reports whether a dry run accepts an item without some of its live fields.
func (p *editRemover) tryRemovals(ctx context.Context, it *Item, fields []fieldpath.Path) (bool, error) {
	if err := p.planRemovals(ctx, it, fields); err != nil {
		return false, err
	}
	t, err := p.buildTransaction()
	if err != nil {
		return false, err
	}

	_, err = p.Cluster.Client.Transact(ctx, api.Transaction{Operations: t.Operations, DryRun: true})
	if err == nil {
		return true, nil
	}
	if transact.IsMoved(err) {
		return false, fmt.Errorf("%w: %w", plan.ErrMoved, err)
	}

	refused := listRefusedItems(err, t)
	if len(refused) == 0 {
		return false, t.Explain(err)
	}
	return !slices.Contains(refused, it), nil
}

func (p *editRemover) planRemovals(ctx context.Context, it *Item, fields []fieldpath.Path) error {
	it.added = fields
	it.Transfer = nil
	return (&transferPlanner{p.Set}).planTransfer(ctx, it)
}

// listOutermost returns the paths that are not inside another one.
func listOutermost(paths []fieldpath.Path) []fieldpath.Path {
	return slices.DeleteFunc(slices.Clone(paths), func(path fieldpath.Path) bool {
		parent := path[:len(path)-1]
		return slices.ContainsFunc(paths, func(other fieldpath.Path) bool { return hasPathPrefix(parent, other) })
	})
}

func hasPathPrefix(path, prefix fieldpath.Path) bool {
	return len(prefix) <= len(path) && path[:len(prefix)].Equals(prefix)
}

func listRefusedItems(err error, t *trial) (refused []*Item) {
	for it := range t.listRefused(err) {
		refused = append(refused, it)
	}
	return slices.Compact(refused)
}
