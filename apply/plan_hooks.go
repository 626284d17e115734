package apply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/annotation"
)

// hookDocument is a document that is run instead of being applied.
type hookDocument struct {
	render.Document
	annotation.Hook
}

// hookPlan is the planner's state for hooks.
type hookPlan struct {
	hooks  []hookDocument
	stages []Stage
	// hookTrials stand for the hooks that are due in a dry run.
	hookTrials []*item
	// installing says that the post-install hooks have yet to succeed.
	installing bool
	// deleteHooks is Plan.DeleteHooks.
	deleteHooks []object.Key
	// hookRevision has the delete hooks, and hookBundle is its documents.
	hookRevision Revision
	hookBundle   *render.Bundle
}

// separateHooks moves the hooks from the documents to p.hooks, in running order.
func (p *planner) separateHooks() error {
	p.skipDocuments(func(doc object.Object) string {
		switch spec, _ := hook.Parse(doc); { // errors are reported below
		case !spec.Runs() && spec.Unsupported != "":
			return spec.Unsupported + "; remove the annotation to apply it like any other object"
		case spec.Runs() && p.options.Rollback > 0 && secret.Is(doc.Key()) && secret.Blank(doc):
			return "history keeps no Secret values [APPLY005]"
		case spec.Unsupported != "":
			p.warnings = append(p.warnings, doc.Key().String()+": "+spec.Unsupported)
		}
		return ""
	})
	var errs diag.List
	p.bundle.Documents = slices.DeleteFunc(p.bundle.Documents, func(d render.Document) bool {
		spec, err := hook.Parse(d.Object)
		if err != nil {
			errs = append(errs, diag.Diagnostic{Code: "HOOK", Pos: d.Origin.Field(".metadata.annotations"), Object: d.Object.Key().String(), Message: err.Error()})
		}
		if spec.Runs() {
			p.hooks, p.skipped[d.Object.Key()] = append(p.hooks, hookDocument{d, spec}), true
		}
		return spec.Runs()
	})
	sortHooks(p.hooks)
	return errs.Err()
}

func sortHooks(hooks []hookDocument) {
	slices.SortStableFunc(hooks, func(a, b hookDocument) int {
		return cmp.Or(cmp.Compare(a.Weight, b.Weight), cmp.Compare(rankHook(a.Object), rankHook(b.Object)), cmp.Compare(a.Object.Name(), b.Object.Name()))
	})
}

// rankHook orders hooks of one weight so that each finds what it refers to.
func rankHook(o object.Object) int {
	switch {
	case isJobOrPod(o.Key()):
		return 2
	case strings.HasSuffix(o.Kind(), "RoleBinding"):
		return 1
	}
	return 0
}

// skipDocuments removes the documents for which explain returns a reason. An
// object that the release already has under such a name stays as it is.
func (p *planner) skipDocuments(explain func(object.Object) string) {
	rest := *p.bundle
	rest.Documents = slices.DeleteFunc(slices.Clone(rest.Documents), func(d render.Document) bool {
		why := explain(d.Object)
		if why != "" {
			p.skipped[d.Object.Key()] = true
			p.warnings = append(p.warnings, fmt.Sprintf("%s is skipped: %s", d.Object.Key(), why))
		}
		return why != ""
	})
	p.bundle = &rest
}

// chooseHookPhases returns the phases whose hooks are due, and for which event.
func (p *planner) chooseHookPhases(ctx context.Context) ([]Phase, annotation.Event, error) {
	r := p.release
	phases, revision, rollback := []Phase{PhasePre, PhasePost}, r.Spec.Revision+1, p.options.Rollback
	changed := slices.ContainsFunc(p.items, func(it *item) bool { return it.Action != Unchanged && it.Action != Keep }) ||
		slices.ContainsFunc(p.hooks, func(h hookDocument) bool { return !matchesRecorded(h.Object, r.Previous[h.Object.Key()]) })
	switch same := p.repeatsRevision(); {
	case same && r.Spec.PendingHooks == string(PhasePost):
		phases, revision, rollback = phases[1:], r.Spec.Revision, r.Spec.Rollback
	case same, !changed && r.Spec.PendingHooks == "" && !r.IsIncomplete():
		return nil, "", nil
	}
	if rollback > 0 {
		return phases, annotation.Rollback, nil
	}

	isFirst, err := p.startsFromNothing(ctx, revision)
	if isFirst && !slices.ContainsFunc(p.items, isFromHelm) {
		return phases, annotation.Install, nil
	}
	return phases, annotation.Upgrade, err
}

// startsFromNothing reports whether the current or the next revision is the first one,
// or follows one without documents, as an unfinished deletion leaves it.
func (p *planner) startsFromNothing(ctx context.Context, revision int64) (bool, error) {
	current := p.release.Spec
	emptyDigest := render.FromObjects(nil).Digest

	switch {
	case revision == 1:
		return true, nil
	case revision > current.Revision:
		return current.Digest == emptyDigest, nil
	case !current.Installing:
		return false, nil
	}

	history, err := History(ctx, p.client, p.options.Namespace, p.options.Release)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(history, func(r Revision) bool {
		return r.Spec.Revision == revision-1 && r.Spec.Digest == emptyDigest
	}), nil
}

// isFromHelm reports whether Helm installed an object, and so ran the install hooks.
func isFromHelm(it *item) bool {
	return !it.live.IsZero() && it.live.Meta().Annotations["meta.helm.sh/release-name"] != ""
}

// planStages sets p.stages if hooks are due, and validates those by a dry run.
func (p *planner) planStages(ctx context.Context) error {
	if len(p.hooks) == 0 {
		return nil
	}
	if p.options.Forget {
		return p.planDeleteStages(ctx)
	}
	phases, event, err := p.chooseHookPhases(ctx)
	if err != nil {
		return err
	}

	p.installing = event == annotation.Install || p.release.Spec.Installing
	stages := map[Phase][]Stage{}
	var trials []*item
	for _, d := range p.hooks {
		isOwed := p.installing && slices.Contains(d.After, annotation.Install) || p.isUnfinished(d.Object.Key())
		runs := map[Phase]bool{
			PhasePre:  slices.Contains(d.Before, event),
			PhasePost: slices.Contains(d.After, event) || isOwed,
		}
		due := slices.DeleteFunc(slices.Clone(phases), func(phase Phase) bool { return !runs[phase] })
		if len(due) == 0 {
			continue
		}
		h, trial, err := p.planHook(ctx, d)
		if err != nil {
			return err
		}
		trials = append(trials, trial)
		for _, phase := range due {
			stages[phase] = appendHook(stages[phase], phase, d.Weight, h)
		}
		p.dropReplacedItems(h)
	}
	if len(trials) == 0 {
		return nil
	}
	p.stages = slices.Concat(stages[PhasePre], []Stage{{Phase: PhaseApply}}, stages[PhasePost])
	p.hookTrials = trials
	if err := p.dryRunItems(ctx, slices.Concat(p.items, trials)); err != nil {
		return err
	}
	return p.checkWebhookRepairs(trials)
}

// appendHook adds a hook to the last stage, or to a new one if that has another weight.
func appendHook(stages []Stage, phase Phase, weight int, h Hook) []Stage {
	if n := len(stages); n == 0 || stages[n-1].Weight != weight {
		stages = append(stages, Stage{Phase: phase, Weight: weight})
	}
	last := &stages[len(stages)-1]
	last.Hooks = append(last.Hooks, h)
	return stages
}

// dropReplacedItems removes from the plan what running a hook deletes: an ordinary
// object that has become the hook, and its earlier runs under other names.
func (p *planner) dropReplacedItems(h Hook) {
	p.items = slices.DeleteFunc(p.items, func(it *item) bool {
		return it.Key == h.Key || it.Action == Delete && hook.IsVersionOf(it.live, h.Object, p.options.Namespace, p.options.Release)
	})
}

// planHook returns a hook, and the item that stands for it in a dry run.
func (p *planner) planHook(ctx context.Context, d hookDocument) (h Hook, it *item, err error) {
	it = &item{origin: d.Origin, doc: d.Object, ObjectPlan: ObjectPlan{Key: d.Object.Key(), Pos: d.Origin.Pos, Action: Create}}
	if it.kind, _, err = p.kinds.of(ctx, it.Key); err != nil {
		return h, nil, err
	}
	live, err := p.live.get(ctx, it.Key)
	if err != nil {
		return h, nil, err
	}
	h = Hook{Key: it.Key, Pos: it.Pos, DeleteOnSuccess: d.DeleteOnSuccess, DeleteOnFailure: d.DeleteOnFailure, fromPlanner: true}
	if !live.IsZero() {
		it.Action, it.Base = Replace, &Base{UID: live.Meta().UID, Object: live}
		if !hook.BelongsTo(live, p.options.Namespace, p.options.Release) {
			it.live, h.Replaces = live, live.Meta().UID
		}
		if api.Pod.Is(live) || len(live.Meta().Finalizers) > 0 {
			it.Action = Keep // its deletion takes time, so one transaction cannot recreate it
		}
	}
	if code, message, hint := p.checkDocument(ctx, it); code != "" {
		return h, nil, diag.List{{Code: code, Pos: it.Pos, Object: it.Key.String(), Message: message, Hint: hint}}
	}
	it.Object, err = prepareDocument(it.kind, d.Object)
	if h.Object = it.Object; err == nil && h.Replaces != "" {
		err = p.checkHookReplacement(h, live).Err()
	}
	return h, it, err
}

// checkHookReplacement protects an ordinary object that becomes a hook, as any replacement is.
func (p *planner) checkHookReplacement(h Hook, live object.Object) diag.List {
	if spec, _ := hook.Parse(live); spec.Runs() {
		return nil // another tool ran it
	}
	replacement := ObjectPlan{Key: h.Key, Pos: h.Pos, Action: Replace, Object: h.Object, Why: "it becomes a hook"}
	problems := replacement.checkProtection(live, Consent{Replace: p.options.AllowReplace})
	for i := range problems { // sync has no flags
		problems[i].Hint = "give the hook another name, or accept the loss: delete the object, or pass " + formatReplaceFlag(h.Key)
	}
	return problems
}

func (p *planner) dryRunItems(ctx context.Context, items []*item) error {
	var t transaction
	for _, it := range items {
		t.addItem(it)
	}
	if len(t.ops) == 0 {
		return nil
	}
	_, err := runDryRun(ctx, p.client, &t, p.items)
	switch {
	case err == nil:
		return nil
	case p.deferWebhookChecks(err, t.items):
		return p.dryRunItems(ctx, items)
	case apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err):
		return fmt.Errorf("%w: %w", errMoved, err)
	}
	return refusal(err, t.items)
}

// hasHookRunOf is like isHookOf, but also holds for the pods of a hook's Job.
func hasHookRunOf(live object.Object, namespace, release string) bool {
	return !live.IsZero() && strings.HasPrefix(live.Meta().Annotations[api.AnnotationHookRun], namespace+"/"+release+"/")
}

// listRemovedHooks returns the live objects of hooks that have left the documents.
func (p *planner) listRemovedHooks(ctx context.Context, held map[object.Key]bool) (removed []api.InventoryItem, err error) {
	stray, err := p.listStrayHooks(ctx)
	if err != nil {
		return nil, err
	}
	for _, result := range p.release.Spec.Journal.Results {
		stray = append(stray, result.Key)
	}

	keys := slices.DeleteFunc(slices.AppendSeq(stray, maps.Keys(p.release.Previous)), func(k object.Key) bool {
		return held[k] || p.skipped[k] || p.release.UIDs[k] != ""
	})
	slices.SortFunc(keys, compareKeys)
	for _, k := range slices.Compact(keys) {
		live, err := p.live.get(ctx, k)
		if err != nil && !apierrors.IsForbidden(err) { // a skipped document needs no rights
			return nil, err
		}
		if hook.BelongsTo(live, p.options.Namespace, p.options.Release) {
			removed = append(removed, api.InventoryItem{Group: k.Group, Kind: k.Kind, Namespace: k.Namespace, Name: k.Name, UID: live.Meta().UID})
		}
	}
	return removed, nil
}
