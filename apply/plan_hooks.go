package apply

import (
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/annotation"
)

// hookPlan holds the results of package hook that later steps of the planner read.
type hookPlan struct {
	// hooks are in running order, and include the hooks that are not due.
	hooks []hook.Document
	// hookTrials are the items that stand for the due hooks in a dry run.
	hookTrials []*item
	// installing says that the post-install hooks have yet to succeed.
	installing bool
	// deleteHooks is Plan.DeleteHooks.
	deleteHooks []object.Key
	// hookRevision is the revision that a deletion takes its hooks from, and hookBundle has
	// its documents.
	hookRevision Revision
	hookBundle   *render.Bundle
}

// separateHooks moves the hooks from the documents to p.hooks.
func (p *planner) separateHooks() error {
	separation, err := hook.Separate(p.bundle.Documents, p.options.Rollback > 0)
	if err != nil {
		return err
	}

	ordinary := *p.bundle
	ordinary.Documents = separation.Ordinary
	p.bundle = &ordinary

	p.hooks = separation.Hooks
	p.warnings = append(p.warnings, separation.Warnings...)
	for _, k := range separation.Unapplied {
		p.skipped[k] = true
	}
	return nil
}

// findChangedDeleteHooks sets p.deleteHooks.
func (p *planner) findChangedDeleteHooks() {
	if p.options.Forget || p.release.Spec.Digest == p.recorded.Digest {
		return
	}

	keys, warnings := hook.ListChangedDeleteHooks(p.buildHookRelease(), p.hooks, matchesRecorded)
	p.deleteHooks = keys
	p.warnings = append(p.warnings, warnings...)
}

// loadDeleteHooks adds the delete hooks of the release's last revision with documents to p.hooks.
func (p *planner) loadDeleteHooks(ctx context.Context) (err error) {
	r := p.release
	skips := p.options.SkipHooks || p.options.Orphan
	if r.Damage != nil && !skips {
		p.warnings = append(p.warnings, "no delete hook runs, because the release's documents cannot be read")
	}

	resumes := r.Spec.PendingHooks == string(PhasePostDelete)
	if !resumes && (skips || !p.buildHookRelease().HasDeleteHooks()) {
		return nil
	}

	if p.hookRevision, p.hookBundle, err = p.readHookRevision(ctx, p.bundle.Digest); err != nil {
		if skips {
			return nil
		}
		return append(diag.From(err), diag.Diagnostic{Code: "HOOK", Message: "cannot read the delete hooks", Hint: hook.SkipHint})
	}

	for doc := range documentsOf(p.hookBundle) {
		if hook.RunsOnDelete(doc) {
			r.Previous[doc.Key()] = doc // The object of a failed run must be pruned.
		}
	}
	if skips {
		return nil
	}

	hooks, warnings, err := hook.SelectDeleteHooks(p.hookBundle.Documents)
	p.hooks = append(p.hooks, hooks...)
	p.warnings = append(p.warnings, warnings...)
	return err
}

// planHookStages sets p.stages if hooks are due, and validates these hooks with a dry run.
func (p *planner) planHookStages(ctx context.Context) error {
	if len(p.hooks) == 0 {
		return nil
	}
	if p.options.Forget {
		return p.planDeleteHookStages(ctx)
	}

	schedule, err := hook.ScheduleApply(ctx, hookReader{p}, p.buildHookInput())
	if err != nil {
		return err
	}
	p.installing = schedule.IsInstalling
	if len(schedule.Due) == 0 {
		return nil
	}

	if p.hookTrials, err = p.addHookStages(ctx, schedule); err != nil {
		return err
	}
	if err := p.dryRunItems(ctx, slices.Concat(p.items, p.hookTrials)); err != nil {
		return err
	}
	return p.checkWebhookRepairs(p.hookTrials)
}

// planDeleteHookStages is planHookStages for a release that is deleted.
func (p *planner) planDeleteHookStages(ctx context.Context) error {
	schedule := hook.ScheduleDeletion(p.hooks, p.release.Spec.Digest == p.bundle.Digest)
	if len(schedule.Due) == 0 {
		return nil
	}

	trials, err := p.addHookStages(ctx, schedule)
	if err != nil {
		return explainDeleteHookError(err)
	}

	for _, it := range p.items {
		isDeletedAtOnce := it.Action == Delete && !it.Deferred && !it.Finalizing
		if isDeletedAtOnce && slices.ContainsFunc(schedule.Due, func(d hook.Document) bool { return isNeededByDeleteHook(it, d) }) {
			it.Deferred = true
			it.Why += "; deleted after the hooks"
		}
	}

	if err := p.dryRunItems(ctx, trials); err != nil {
		return explainDeleteHookError(err)
	}
	return p.verifyDeleteHooks(ctx, trials)
}

// isNeededByDeleteHook reports whether a pruned object must stay until a delete hook is gone.
// Every hook needs the namespaces. A post-delete hook also needs the objects that it reads,
// its Dependencies, the policies that restrict it and all RBAC objects.
func isNeededByDeleteHook(it *item, d hook.Document) bool {
	if api.Namespace.Is(it.live) {
		return true
	}
	if !slices.Contains(d.After, annotation.Delete) {
		return false
	}

	isPolicy := api.NetworkPolicy.Is(it.live) || lower.IsPolicy(it.live)
	isRBAC := it.Key.Group == api.Role.Group
	return order.Reads(d.Object, it.Key) || givesAccessTo(it.live, d.Object.Key()) || isPolicy || isRBAC
}

func explainDeleteHookError(err error) error {
	if errors.Is(err, errMoved) {
		return err
	}
	return append(diag.From(err), diag.Diagnostic{Code: "HOOK", Message: "a delete hook cannot run; nothing was deleted", Hint: hook.SkipHint})
}

// addHookStages puts a schedule into p.stages, and returns the items that stand for its hooks
// in a dry run.
func (p *planner) addHookStages(ctx context.Context, schedule hook.Schedule) (trials []*item, _ error) {
	var hooks []Hook
	for _, d := range schedule.Due {
		h, trial, err := p.planHook(ctx, d)
		if err != nil {
			return nil, err
		}
		hooks = append(hooks, h)
		trials = append(trials, trial)

		// Running a hook deletes the ordinary object of its name, and its runs under other names.
		p.items = slices.DeleteFunc(p.items, func(it *item) bool {
			isEarlierRun := it.Action == Delete && hook.IsVersionOf(it.live, h.Object, p.options.Namespace, p.options.Release)
			return it.Key == h.Key || isEarlierRun
		})
	}

	p.stages = slices.Concat(convertHookStages(schedule.Before, hooks), []Stage{{Phase: PhaseApply}}, convertHookStages(schedule.After, hooks))
	return trials, nil
}

func convertHookStages(scheduled []hook.Stage, due []Hook) (stages []Stage) {
	for _, s := range scheduled {
		stage := Stage{Phase: Phase(s.Phase), Weight: s.Weight}
		for _, i := range s.Hooks {
			stage.Hooks = append(stage.Hooks, due[i])
		}
		stages = append(stages, stage)
	}
	return stages
}

// planHook validates a hook like an ordinary document. It returns the hook, and the item that
// stands for it in a dry run.
func (p *planner) planHook(ctx context.Context, d hook.Document) (h Hook, it *item, err error) {
	it = &item{origin: d.Origin, doc: d.Object, Key: d.Object.Key(), Pos: d.Origin.Pos, Action: Create}
	if it.kind, _, err = p.kinds.of(ctx, it.Key); err != nil {
		return h, nil, err
	}
	live, err := p.live.get(ctx, it.Key)
	if err != nil {
		return h, nil, err
	}

	h = Hook{Key: it.Key, Pos: it.Pos, DeleteOnSuccess: d.DeleteOnSuccess, DeleteOnFailure: d.DeleteOnFailure, fromPlanner: true}
	if !live.IsZero() {
		it.Action = Replace
		it.Base = &Base{UID: live.Meta().UID, Object: live}
		if !hook.BelongsTo(live, p.options.Namespace, p.options.Release) {
			it.live = live
			h.Replaces = live.Meta().UID
		}
		if api.Pod.Is(live) || len(live.Meta().Finalizers) > 0 {
			it.Action = Keep // Its deletion takes time, so one transaction cannot recreate it.
		}
	}

	if code, message, hint := p.checkDocument(ctx, it); code != "" {
		return h, nil, diag.List{{Code: code, Pos: it.Pos, Object: it.Key.String(), Message: message, Hint: hint}}
	}
	if it.Object, err = prepareDocument(it.kind, d.Object); err != nil {
		return h, nil, err
	}

	h.Object = it.Object
	return h, it, checkHookReplacement(h, live)
}

// checkHookReplacement refuses to make a hook of an ordinary object that has data or a keep marker.
func checkHookReplacement(h Hook, live object.Object) error {
	if h.Replaces == "" {
		return nil
	}
	if spec, _ := hook.Parse(live); spec.Runs() {
		return nil // Another tool ran the object as a hook.
	}

	loss := describeLoss(live, h.Object)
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

// verifyDeleteHooks refuses the hooks that their writer is not known to have had the right to
// run. Other users may be able to write the revision that has the hooks, so the hooks are
// verified like the changes of a rollback.
func (p *planner) verifyDeleteHooks(ctx context.Context, trials []*item) (err error) {
	if p.options.TrustHistory {
		return nil
	}

	for i, it := range trials {
		if it.Action == Keep {
			if trials[i], err = buildRenamedTrial(*it); err != nil {
				return err
			}
		}
	}

	rollback := *p
	rollback.options.Rollback = p.hookRevision.Spec.Revision
	rollback.options.Restores = p.hookRevision
	rollback.given = p.hookBundle
	rollback.recorded = p.hookBundle
	rollback.hookTrials = trials
	return p.backend.verifyRollback(ctx, &rollback, trials)
}

// buildRenamedTrial returns an item that creates a copy of a hook under another name. The copy
// stands for a hook that one transaction cannot recreate.
func buildRenamedTrial(it item) (_ *item, err error) {
	tree := it.Object.Tree()
	if err := unstructured.SetNestedField(tree, "writ-"+record.ShortDigest([]byte(it.Key.Name)), "metadata", "name"); err != nil {
		return nil, err
	}

	it.Action = Create
	it.Base = nil
	it.Object, err = object.FromTree(tree)
	return &it, err
}

// planHookStops sets plan.StoppedHooks to the running hooks that the plan does not resume.
func (p *planner) planHookStops(ctx context.Context, plan *Plan) error {
	result, err := hook.FindStops(ctx, hookReader{p}, p.buildHookStopInput(ctx, plan))
	if err != nil {
		return err
	}

	for _, stop := range result.Stops {
		plan.StoppedHooks = append(plan.StoppedHooks, RunningHook(stop))
	}
	for _, warning := range result.Warnings {
		p.warnOnce(warning)
	}
	return nil
}
