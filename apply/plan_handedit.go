package apply

import (
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
)

// A field that was added by hand normally survives an apply. It blocks the apply if the
// merged object is invalid, as with a variable that has both value and valueFrom. The plan
// then removes the field, and reports that as a conflict.

// removeBlockingEdits reports whether it has made a refused item valid by removing fields
// that were added by hand.
func (p *planner) removeBlockingEdits(ctx context.Context, refused error, items []*item) (bool, error) {
	if hasWebhookFailure(refused) {
		return false, nil // no removal makes a webhook answer
	}

	for _, it := range listRefusedItems(refused, items) {
		if it.isRecord || it.Action != Update || len(it.added) > 0 {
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
func (p *planner) findBlockingEdits(ctx context.Context, it *item) ([]fieldpath.Path, error) {
	reverter := planner{release: p.release, options: Options{RevertAdditions: true}}
	if err := reverter.findAddedFields(it); err != nil || len(it.added) == 0 {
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
func (p *planner) tryRemovals(ctx context.Context, it *item, fields []fieldpath.Path) (bool, error) {
	if err := p.planRemovals(ctx, it, fields); err != nil {
		return false, err
	}
	t, err := p.buildTransaction()
	if err != nil {
		return false, err
	}

	_, err = p.client.Transact(ctx, api.Transaction{Operations: t.ops, DryRun: true})
	if err == nil {
		return true, nil
	}
	if isMoved(err) {
		return false, fmt.Errorf("%w: %w", errMoved, err)
	}

	refused := listRefusedItems(err, t.items)
	if len(refused) == 0 {
		return false, refusal(err, t.items)
	}
	return !slices.Contains(refused, it), nil
}

func (p *planner) planRemovals(ctx context.Context, it *item, fields []fieldpath.Path) error {
	it.added = fields
	it.Transfer = nil
	return p.planTransfer(ctx, it)
}

// addEditConflicts reports the blocking edits that the plan removes.
func (p *planner) addEditConflicts(it *item, owners diff.Owners) {
	if p.options.RevertAdditions {
		return
	}

	for _, edit := range listOutermost(it.added) {
		owner, _ := owners.Of(diff.FormatPath(edit))
		p.addConflicts(it, edit, owner)
	}
}

func listRefusedItems(err error, items []*item) (refused []*item) {
	for _, c := range causesOf(err) {
		if c.operation >= 0 && c.operation < len(items) {
			refused = append(refused, items[c.operation])
		}
	}
	return slices.Compact(refused)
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
