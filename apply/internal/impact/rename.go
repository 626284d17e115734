package impact

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Handover is what a plan leaves of the releases that it takes objects from.
type Handover struct {
	// Rename is set if the release takes the place of one of them.
	Rename   *plan.Rename
	Records  []plan.Record
	Warnings plan.Warnings
}

// PlanHandover returns the records of the other releases once the changes are made.
func PlanHandover(ctx context.Context, p *change.Set) (h Handover, _ error) {
	holders := maps.Clone(p.Others)
	if old := p.Renamed; old != nil {
		remaining, err := listRemaining(ctx, p)
		if err != nil {
			return h, err
		}

		rest := *old
		rest.Spec.Inventory = remaining
		holders[old.Object.Key()] = &rest

		h.Rename = &plan.Rename{From: old.Object.Name()}
		for _, entry := range remaining {
			h.Rename.Remaining = append(h.Rename.Remaining, record.ItemKey(entry))
		}
		if len(remaining) > 0 {
			h.Warnings.Add(describeRemaining(p, h.Rename))
		}
	}

	for _, k := range slices.SortedFunc(maps.Keys(holders), manifest.CompareKeys) {
		rec, err := buildHandover(holders[k], p.Items)
		if err != nil {
			return h, err
		}
		h.Records = append(h.Records, *rec)
	}
	return h, nil
}

// buildHandover returns the record of another release once the plan has adopted its objects.
func buildHandover(h *record.Holder, items []*change.Item) (*plan.Record, error) {
	taken := map[object.Key]bool{}
	for _, o := range items {
		taken[o.Key] = o.From == h.Name()
	}
	spec := h.Spec
	spec.Inputs = history.RedactInputs(spec.Application)
	spec.Inventory = slices.DeleteFunc(slices.Clone(spec.Inventory), func(i api.InventoryItem) bool { return taken[record.ItemKey(i)] })
	o, err := record.EncodeRelease(h.Object, h.Object.Namespace(), h.Object.Name(), spec)
	if err != nil {
		return nil, err
	}
	return &plan.Record{UID: h.Object.Meta().UID, ResourceVersion: h.Object.Meta().ResourceVersion, Object: o}, nil
}

// listRemaining returns the entries of the old release whose objects exist and are not planned.
func listRemaining(ctx context.Context, p *change.Set) (remaining []api.InventoryItem, _ error) {
	planned := map[object.Key]bool{}
	for _, o := range p.Items {
		planned[o.Key] = true
	}

	for _, entry := range p.Renamed.Spec.Inventory {
		k := record.ItemKey(entry)
		if planned[k] {
			continue
		}

		live, err := p.Cluster.Get(ctx, k)
		if err != nil {
			return nil, err
		}
		if !live.IsZero() {
			remaining = append(remaining, entry)
		}
	}
	return remaining, nil
}

func describeRemaining(p *change.Set, rename *plan.Rename) string {
	names := manifest.FormatKeys(rename.Remaining)

	// The delete hooks would act on the application that has moved on.
	var flags []string
	if (hook.Release{Documents: p.Renamed.Previous}).HasDeleteHooks() {
		flags = []string{"--no-hooks"}
	}

	command := plan.Ref{Release: rename.From, Namespace: p.Namespace, Target: p.Target}.FormatCommand("delete", flags...)
	return fmt.Sprintf("release %s still holds %s; after the apply, %s removes it with these objects", p.Renamed.Name(), display.ListSome(names), command)
}
