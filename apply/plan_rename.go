package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// Rename says that a plan's release continues another release of its namespace.
type Rename struct {
	// From is the name of the old release.
	From string `json:"from"`
	// Remaining lists the objects that stay in the old release, because the documents lack
	// them. If there are none, the apply deletes the old release's record and history.
	Remaining []object.Key `json:"remaining,omitempty"`
}

// resolveIdentity decides whether the plan is a rename, and which pod label the release has.
// It updates p.release, so the later steps plan a rename like an upgrade.
func (p *planner) resolveIdentity(ctx context.Context) error {
	r := p.release
	old, isAllowed, err := findRenamed(ctx, p.client, r, p.bundle, p.options)
	if err != nil {
		return err
	}

	if old != nil && p.isSibling(old) && !slices.Contains(r.Spec.RenamedFrom, old.Identify()) {
		return diag.List{{
			Code:    "APPLY002",
			Message: fmt.Sprintf("what release %s/%s declares belongs to release %s, which is another environment in writ.yaml", p.options.Namespace, p.options.Release, old.Name()),
			Hint:    siblingHint,
		}}
	}
	if old != nil && isAllowed {
		p.renamed = old
		return p.inheritRecord(ctx)
	}
	if old != nil && p.options.Mover == nil { // A Mover decides about each object.
		return diag.List{{
			Code:    "APPLY002",
			Message: fmt.Sprintf("this looks like a rename: what release %s/%s declares belongs to release %s", p.options.Namespace, p.options.Release, old.Name()),
			Hint:    "pass --adopt to rename the release, which keeps its pods and data; for a second installation, use another namespace; if only the project's directory name differs, set name in writ.yaml",
		}}
	}

	if label := r.FindFreePodLabel(p.options.Release); r.Object.IsZero() && label != p.options.Release {
		r.Spec.PodLabel = label
	}
	return nil
}

const siblingHint = "give each environment its own namespace in writ.yaml, or its own cluster"

// isSibling reports whether a release belongs to another environment of the project.
func (p *planner) isSibling(h *record.Holder) bool {
	return slices.Contains(p.given.Siblings, h.Object.Name())
}

// inheritRecord gives p.release the pod label, the protections and the progress of p.renamed.
func (p *planner) inheritRecord(ctx context.Context) error {
	r, old := p.release, p.renamed
	if err := old.LoadPrevious(ctx, p.client); err != nil {
		return err
	}

	if !slices.Contains(r.Spec.RenamedFrom, old.Identify()) {
		r.Spec.RenamedFrom = slices.DeleteFunc(slices.Clone(old.Spec.RenamedFrom), func(former api.FormerRelease) bool { return former.Name == p.options.Release })
		r.Spec.RenamedFrom = append(r.Spec.RenamedFrom, old.Identify())
		if !p.backend.servesWritKinds() {
			r.Spec.PodLabel = old.GetPodLabel()
		}
	}

	if r.Spec.Revision > 0 {
		return nil
	}

	r.Previous = maps.Clone(old.Previous)
	r.Spec.Installing = r.Spec.Installing || old.Spec.Installing
	r.Spec.Journal.Results = slices.Clone(r.Spec.Journal.Results)
	for _, result := range old.Spec.Journal.Results {
		if result.Phase == "" && record.FindResult(r.Spec.Journal, result.Key, "") == nil {
			record.SetResult(&r.Spec.Journal, result)
		}
	}
	return nil
}

// renamesUnfinished reports whether the plan renames a release whose hooks may still be due.
func (p *planner) renamesUnfinished() bool {
	return p.renamed != nil && (p.renamed.Spec.PendingHooks != "" || p.renamed.IsIncomplete())
}

// wasInstalledBeforeRename reports whether the first revision continues an installed release.
func (p *planner) wasInstalledBeforeRename() bool {
	isInstalled := func(former api.FormerRelease) bool { return former.Revision > 0 }
	return p.release.Spec.Revision <= 1 && slices.ContainsFunc(p.release.Spec.RenamedFrom, isInstalled)
}

// hasOldMark reports whether an object's mark names the release that the plan renames.
func (p *planner) hasOldMark(it *item) bool {
	return p.renamed != nil && record.IsMarkedBy(it.live, p.renamed.Name())
}

// needsMarkAfterRename reports whether an object would name the wrong release without a new
// mark. [LiveAccess.FindUnenforcedRelease] reads that name from the default policy.
func (p *planner) needsMarkAfterRename(it *item) bool {
	return p.hasOldMark(it) || (p.release.Spec.PodLabel != "" && lower.IsDefaultPolicy(it.doc))
}

// planRename sets plan.Rename, and the record with which the old release is left.
func (p *planner) planRename(ctx context.Context, plan *Plan) error {
	old := p.renamed
	if old == nil {
		return nil
	}

	remaining, err := p.listRemaining(ctx, plan)
	if err != nil {
		return err
	}

	rest := *old
	rest.Spec.Inventory = remaining
	if old.GetPodLabel() == p.release.Spec.PodLabel { // The old release may be applied again.
		rest.Spec.PodLabel = p.release.FindFreePodLabel(old.Object.Name())
	}
	p.others[old.Object.Key()] = &rest

	plan.Rename = &Rename{From: old.Object.Name()}
	for _, entry := range remaining {
		plan.Rename.Remaining = append(plan.Rename.Remaining, record.ItemKey(entry))
	}
	if len(remaining) > 0 {
		p.warnOfRemaining(plan.Rename)
	}
	return nil
}

// listRemaining returns the entries of the old release whose objects exist and are not planned.
func (p *planner) listRemaining(ctx context.Context, plan *Plan) (remaining []api.InventoryItem, _ error) {
	planned := map[object.Key]bool{}
	for _, o := range plan.Objects {
		planned[o.Key] = true
	}

	for _, entry := range p.renamed.Spec.Inventory {
		k := record.ItemKey(entry)
		if planned[k] {
			continue
		}

		live, err := p.live.get(ctx, k)
		if err != nil {
			return nil, err
		}
		if !live.IsZero() {
			remaining = append(remaining, entry)
		}
	}
	return remaining, nil
}

func (p *planner) warnOfRemaining(rename *Rename) {
	var names []string
	for _, k := range rename.Remaining {
		names = append(names, k.String())
	}

	// The delete hooks would act on the application that has moved on.
	var flags []string
	if (hook.Release{Documents: p.renamed.Previous}).HasDeleteHooks() {
		flags = []string{"--no-hooks"}
	}

	command := formatCommand("delete", Options{Release: rename.From, Namespace: p.options.Namespace, Target: p.options.Target}, flags...)
	p.warnings = append(p.warnings, fmt.Sprintf("release %s still holds %s; after the apply, %s removes it with these objects", p.renamed.Name(), display.ListSome(names), command))
}

func (p *Plan) printRename(out *printer) {
	if p.Rename == nil {
		return
	}

	fate := "the old release's record and history are deleted"
	if len(p.Rename.Remaining) > 0 {
		fate = "the old release keeps:"
	}
	out.line(yellow, "rename: release %s becomes %s; %s", p.Rename.From, p.Release, fate)
	for _, k := range p.Rename.Remaining {
		out.line("", "  = %s", k)
	}
}

// onlyRenames reports whether the line of printRename says all that happens to an object.
func (p *Plan) onlyRenames(o ObjectPlan) bool {
	return p.Rename != nil && o.Action == Unchanged && o.From == p.Namespace+"/"+p.Rename.From
}
