package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// ComputeRepair returns the plan that makes the live objects match the current revision
// of o.Release again. Commit it with [Apply]. It adds no revision and runs no hook, Job,
// wave or canary. It leaves alone what an unfinished apply has written, and that apply
// can still resume. The plan is empty if the release has no revision.
//
// b is the bundle of that revision. If it is nil or has another digest, the recorded
// documents are used as in a rollback, so Secret values are not restored.
func ComputeRepair(ctx context.Context, c api.Client, b *render.Bundle, o Options) (*Plan, error) {
	o.Namespace = cmp.Or(o.Namespace, "default")
	current, err := readRelease(ctx, c, o)
	if err != nil {
		return nil, err
	}
	if current.Spec.Revision == 0 {
		return &Plan{Release: o.Release, Namespace: o.Namespace, Target: o.Target}, nil
	}

	o.repairs = current.Spec.Revision
	o.Mover = nil
	if b == nil || b.Digest != current.Spec.Digest {
		return ComputeRollback(ctx, c, current.Spec.Revision, o)
	}
	return Compute(ctx, c, b, o)
}

// planRepair plans the documents of a repair.
func (p *planner) planRepair(ctx context.Context) error {
	if p.release.Spec.Revision != p.options.repairs {
		return &StaleError{Moved: []Moved{{Key: api.ReleaseKind.Key(p.options.Namespace, p.options.Release), What: "was applied again"}}}
	}
	if p.release.HasUnlistedWrites() {
		return errors.New("its last apply stopped halfway, and it is unknown which objects that changed; complete it or roll it back")
	}

	// Only a generated policy can leave the same documents, when its Service is gone.
	if err := p.prune(ctx); err != nil {
		return err
	}
	deletions := slices.DeleteFunc(p.items, func(it *item) bool {
		isRecordedPolicy := lower.IsPolicy(it.live) && !p.release.Previous[it.Key].IsZero()
		return it.Action != Delete || !isRecordedPolicy || !p.mayRepair(it.Key)
	})
	p.items = nil

	p.bundle.Documents = slices.DeleteFunc(p.bundle.Documents, func(d render.Document) bool {
		k := d.Object.Key()
		if hasKind(k, api.Job) && p.live.objects[k].IsZero() {
			p.skipped[k] = true
		}
		return !p.mayRepair(k)
	})
	if err := p.planDocuments(ctx); err != nil {
		return err
	}

	p.items = append(p.items, deletions...)
	p.backend.orderItems(p.items)
	return p.dryRun(ctx)
}

// mayRepair reports whether an object still belongs to the current revision.
func (p *planner) mayRepair(k object.Key) bool {
	r := p.release
	live := p.live.objects[k]
	_, isListed := r.UIDs[k]

	switch {
	case live.IsZero() && r.HasOnlyExtended(k):
		return true
	case hasKind(k, api.Job), canary.ReadState(live) != nil, r.HasWritten(k):
		return false
	case !isListed && !r.Previous[k].IsZero(): // another release has adopted it
		return false
	}
	return live.IsZero() || live.Meta().DeletionTimestamp == ""
}

// buildRepairRecord returns the current record with the inventory after a repair.
func (p *planner) buildRepairRecord(plan *Plan) (*Record, error) {
	if !plan.Asks() {
		return nil, nil
	}

	spec := p.release.Spec
	spec.Inventory = slices.Clone(spec.Inventory)
	for _, o := range plan.Objects {
		entry := o.buildInventoryItem()
		i := slices.IndexFunc(spec.Inventory, func(listed api.InventoryItem) bool { return record.ItemKey(listed) == o.Key })

		switch {
		case i < 0:
			spec.Inventory = append(spec.Inventory, entry)
		case o.Action == Delete:
			spec.Inventory = slices.Delete(spec.Inventory, i, i+1)
		default:
			spec.Inventory[i].UID = entry.UID
		}
	}

	// Generated policies follow outside Services, and the next repair must know which exist.
	var err error
	if spec.Documents, err = p.pack(); err != nil {
		return nil, err
	}
	return buildUpdate(p.release, spec)
}
