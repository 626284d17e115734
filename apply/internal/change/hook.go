package change

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// hookPlanner finds the hooks that are due, and validates them like documents.
type hookPlanner struct{ *Set }

// planHooks completes the changes with what follows from them: the results of Jobs, the hooks that
// are due, and whether a rollback may make them.
func (p *validator) planHooks(ctx context.Context) (err error) {
	p.RepeatsRevision = p.repeatsRevision()

	var trials []*Item
	switch hooks := (&hookPlanner{p.Set}); {
	case p.Repairs > 0:
	case p.Forget:
		err = hooks.planDeleteHooks(ctx)
	default:
		p.planJobResults()
		trials, err = hooks.planApplyHooks(ctx)
	}

	p.RepeatsRevision = p.repeatsRevision() // without the objects that became hooks
	if err != nil || p.Forget {
		return err
	}
	return p.verifyRollback(ctx, trials)
}

// planApplyHooks returns the items that stand for the due hooks in a dry run.
func (p *hookPlanner) planApplyHooks(ctx context.Context) (trials []*Item, err error) {
	if len(p.Hooks) == 0 {
		return nil, nil
	}

	if p.Due, err = hook.ScheduleApply(ctx, p.HookReader(), p.buildHookInput()); err != nil || len(p.Due.Due) == 0 {
		return nil, err
	}
	if trials, err = p.addDueHooks(ctx); err != nil {
		return nil, err
	}

	if err := p.Validate(ctx, slices.Concat(p.Items, trials)...); err != nil {
		return nil, err
	}
	return trials, (&validator{p.Set}).checkWebhookRepairs(trials)
}

func (p *hookPlanner) planDeleteHooks(ctx context.Context) error {
	p.Due = hook.ScheduleDeletion(p.Hooks, p.Record.Spec.Digest == p.Given.Digest)
	if len(p.Due.Due) == 0 {
		return nil
	}

	trials, err := p.addDueHooks(ctx)
	if err != nil {
		return explainDeleteHookError(err)
	}
	for _, it := range trials {
		it.needsAnswer = true
	}

	if err := p.Validate(ctx, trials...); err != nil {
		return explainDeleteHookError(err)
	}
	return p.verifyDeleteHooks(ctx, trials)
}

// addDueHooks sets p.DueHooks, and returns the items that stand for them in a dry run.
func (p *hookPlanner) addDueHooks(ctx context.Context) (trials []*Item, _ error) {
	for _, d := range p.Due.Due {
		h, trial, err := p.planHook(ctx, d)
		if err != nil {
			return nil, err
		}
		p.DueHooks = append(p.DueHooks, h)
		trials = append(trials, trial)

		// Running a hook deletes the ordinary object of its name, and its runs under other names.
		p.Items = slices.DeleteFunc(p.Items, func(it *Item) bool {
			isEarlierRun := it.Action == plan.Delete && hook.IsVersionOf(it.Live, h.Object, p.Namespace, p.Release)
			return it.Key == h.Key || isEarlierRun
		})
	}

	for _, stage := range p.Due.Before {
		for _, i := range stage.Hooks {
			trials[i].needsAnswer = true
		}
	}
	return trials, nil
}

func explainDeleteHookError(err error) error {
	if errors.Is(err, plan.ErrMoved) {
		return err
	}
	return append(diag.From(err), diag.Diagnostic{Code: "HOOK", Message: "a delete hook cannot run; nothing was deleted", Hint: hook.SkipHint})
}

// planHook validates a hook like an ordinary document. It returns the hook, and the item that
// stands for it in a dry run.
func (p *hookPlanner) planHook(ctx context.Context, d hook.Document) (h plan.Hook, it *Item, err error) {
	it = &Item{Origin: d.Origin, Document: d.Object, Key: d.Object.Key(), Pos: d.Origin.Pos, Action: plan.Create}
	if it.Kind, _, err = p.Cluster.Kinds.Find(ctx, it.Key); err != nil {
		return h, nil, err
	}
	live, err := p.Cluster.Get(ctx, it.Key)
	if err != nil {
		return h, nil, err
	}

	h = plan.Hook{Key: it.Key, Pos: it.Pos, DeleteOnSuccess: d.DeleteOnSuccess, DeleteOnFailure: d.DeleteOnFailure}
	h.IsUnchanged = !p.Forget && desired.MatchesRecorded(d.Object, p.Record.Previous[it.Key])
	if !live.IsZero() {
		it.Action = plan.Replace
		it.Base = &plan.Base{UID: live.Meta().UID, Object: live}
		if !hook.BelongsTo(live, p.Namespace, p.Release) {
			it.Live = live
			h.Replaces = live.Meta().UID
		}
		if api.Pod.Is(live) || len(live.Meta().Finalizers) > 0 {
			it.Action = plan.Keep // Its deletion takes time, so one transaction cannot recreate it.
		}
	}

	if code, message, hint := (&drafter{p.Set}).checkDocument(ctx, it); code != "" {
		return h, nil, diag.List{{Code: code, Pos: it.Pos, Object: it.Key.String(), Message: message, Hint: hint}}
	}
	if it.Object, err = manifest.Prepare(it.Kind, d.Object); err != nil {
		return h, nil, err
	}

	h.Object = it.Object
	return h, it, checkHookReplacement(h, live)
}

// checkHookReplacement refuses to make a hook of an ordinary object that has data or a keep marker.
func checkHookReplacement(h plan.Hook, live object.Object) error {
	if h.Replaces == "" {
		return nil
	}
	if spec, _ := hook.Parse(live); spec.Runs() {
		return nil // Another tool ran the object as a hook.
	}

	loss := DescribeLoss(live, h.Object)
	if marker := protect.FindKeepMarker(live); marker != "" {
		loss = "it is marked " + marker
	}
	if loss == "" || protect.AllowsReplace(h.Object) {
		return nil
	}
	return diag.List{{
		Code: "REPLACE", Pos: h.Pos, Object: h.Key.String(),
		Message: "would be deleted and recreated, because it becomes a hook: " + loss + "; nothing was applied",
		Hint:    "give the hook another name, or delete the object",
	}}
}

func (p *hookPlanner) buildHookInput() hook.Input {

	changesHook := func(h hook.Document) bool {
		return !desired.MatchesRecorded(h.Object, p.Record.Previous[h.Object.Key()])
	}

	hasChanges := slices.ContainsFunc(p.Items, changesObject) || slices.ContainsFunc(p.Hooks, changesHook)
	isFromHelm := slices.ContainsFunc(p.Items, func(it *Item) bool { return manifest.IsFromHelm(it.Live) })

	return hook.Input{
		Release: p.DescribeForHooks(), Hooks: p.Hooks, Rollback: p.Rollback, RepeatsRevision: p.RepeatsRevision,
		HasChanges: hasChanges && !p.keepsApplication(isFromHelm) || p.renamesUnfinished(),
		IsRenamed:  p.wasInstalledBeforeRename(),
		IsFromHelm: isFromHelm,
	}
}

// changesObject reports whether an item is a reason to run hooks. A rename of the release
// relabels the generated objects, which is none.
func changesObject(it *Item) bool {
	if it.Generated && it.Action == plan.Update {
		return slices.ContainsFunc(it.Changes, isInSpec)
	}
	return it.Action != plan.Unchanged && it.Action != plan.Keep
}

func isInSpec(c plan.FieldChange) bool {
	return !strings.HasPrefix(c.Path, ".metadata") && !strings.HasPrefix(c.Path, api.InJobTemplate)
}

// keepsApplication reports whether the plan only adopts what Helm has installed, or applies the
// same sources with other access rules.
func (p *hookPlanner) keepsApplication(isFromHelm bool) bool {
	spec := p.Record.Spec
	if adopts := isFromHelm && spec.Revision == 0; !adopts && (spec.Digest != p.Given.Digest || p.Rollback > 0) {
		return false
	}

	return !slices.ContainsFunc(p.Items, func(it *Item) bool {
		o := cmp.Or(it.Document, it.Live)
		isAccess := order.OnlyGivesAccess(o) || api.OfferKind.Is(o)
		return it.Action.IsWrite() && !isAccess && !manifest.IsValuesCopy(o) && (it.Action != plan.Update || slices.ContainsFunc(it.Changes, isInSpec))
	})
}

// renamesUnfinished reports whether the plan renames a release whose hooks may still be due.
func (p *hookPlanner) renamesUnfinished() bool {
	return p.Renamed != nil && (p.Renamed.Spec.PendingHooks != "" || p.Renamed.IsIncomplete())
}

// wasInstalledBeforeRename reports whether the first revision continues an installed release.
func (p *hookPlanner) wasInstalledBeforeRename() bool {
	isInstalled := func(former api.FormerRelease) bool { return former.Revision > 0 }
	return p.Record.Spec.Revision <= 1 && slices.ContainsFunc(p.Record.Spec.RenamedFrom, isInstalled)
}

// verifyDeleteHooks refuses the hooks that their writer is not known to have had the right to
// run. Other users may be able to write the revision that has the hooks, so the hooks are
// verified like the changes of a rollback.
func (p *hookPlanner) verifyDeleteHooks(ctx context.Context, trials []*Item) (err error) {
	if p.options.TrustHistory {
		return nil
	}

	for i, it := range trials {
		if it.Action == plan.Keep {
			if trials[i], err = buildRenamedTrial(*it); err != nil {
				return err
			}
		}
	}

	v := verifier{Set: p.Set, number: p.HookRevision.Spec.Revision, revision: p.HookRevision, given: p.HookBundle, recorded: p.HookBundle, hooks: trials}
	return v.verify(ctx, trials)
}

// buildRenamedTrial returns an item that creates a copy of a hook under another name. The copy
// stands for a hook that one transaction cannot recreate.
func buildRenamedTrial(it Item) (_ *Item, err error) {
	tree := it.Object.Tree()
	if err := unstructured.SetNestedField(tree, "writ-"+record.ShortDigest([]byte(it.Key.Name)), "metadata", "name"); err != nil {
		return nil, err
	}

	it.Action = plan.Create
	it.Base = nil
	it.Object, err = object.FromTree(tree)
	return &it, err
}
