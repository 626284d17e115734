package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/annotation"
)

// Delete hooks come from the release's last revision with documents. Others may be
// able to write that, so they are verified like the changes of a rollback.

const skipHooksHint = "add --no-hooks to delete the release without its hooks"

func isDeleteHook(doc object.Object) bool {
	spec, _ := hook.Parse(doc)
	return slices.Contains(spec.Before, annotation.Delete) || slices.Contains(spec.After, annotation.Delete)
}

func (p *planner) hasRecordedDeleteHooks() bool {
	for _, doc := range p.release.Previous {
		if isDeleteHook(doc) {
			return true
		}
	}
	return false
}

// listChangedDeleteHooks returns the delete hooks that an apply adds, changes or removes.
func (p *planner) listChangedDeleteHooks() (keys []object.Key) {
	if p.options.Forget || p.release.Spec.Digest == p.recorded.Digest {
		return nil
	}
	for _, h := range p.hooks {
		if k := h.Object.Key(); isDeleteHook(h.Object) && !matchesRecorded(h.Object, p.release.Previous[k]) {
			if keys = append(keys, k); secret.Is(k) {
				p.warnings = append(p.warnings, k.String()+" will be missing when the delete hooks run: history keeps no Secret values; make it an ordinary object")
			}
		}
	}
	for k, doc := range p.release.Previous {
		isKept := slices.ContainsFunc(p.hooks, func(h hookDocument) bool { return h.Object.Key() == k && isDeleteHook(h.Object) })
		if !isKept && isDeleteHook(doc) {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, compareKeys)
	return keys
}

// loadDeleteHooks sets p.hooks to the delete hooks that the release has recorded.
func (p *planner) loadDeleteHooks(ctx context.Context) (err error) {
	r := p.release
	skips := p.options.SkipHooks || p.options.Orphan
	if r.Damage != nil && !skips {
		p.warnings = append(p.warnings, "no delete hook runs, because the release's documents cannot be read")
	}
	resumes := r.Spec.PendingHooks == string(PhasePostDelete)
	if !resumes && (!p.hasRecordedDeleteHooks() || skips) {
		return nil
	}
	if p.hookRevision, p.hookBundle, err = p.readHookRevision(ctx, p.bundle.Digest); err != nil {
		if skips {
			return nil
		}
		return append(diag.From(err), diag.Diagnostic{Code: "HOOK", Message: "cannot read the delete hooks", Hint: skipHooksHint})
	}
	for _, d := range p.hookBundle.Documents {
		if !isDeleteHook(d.Object) {
			continue
		}
		r.Previous[d.Object.Key()] = d.Object // so that a failed run is pruned
		switch spec, err := hook.Parse(d.Object); {
		case skips:
		case err != nil:
			return diag.List{{Code: "HOOK", Object: d.Object.Key().String(), Message: err.Error(), Hint: skipHooksHint}}
		case secret.Is(d.Object.Key()) && secret.Blank(d.Object):
			p.warnings = append(p.warnings, d.Object.Key().String()+" is skipped: history keeps no Secret values [APPLY005]")
		default:
			p.hooks = append(p.hooks, hookDocument{d, spec})
		}
	}
	sortHooks(p.hooks)
	return nil
}

// readHookRevision returns the revision from before the deletion began. emptyDigest is that of
// the revisions that a deletion adds.
func (p *planner) readHookRevision(ctx context.Context, emptyDigest string) (Revision, *render.Bundle, error) {
	history, err := History(ctx, p.client, p.options.Namespace, p.options.Release)
	if err != nil {
		return Revision{}, nil, err
	}
	for _, r := range history {
		if r.Spec.Revision <= p.release.Spec.Revision && r.Spec.Digest != emptyDigest {
			b, err := r.LoadBundle(ctx)
			return r, b, err
		}
	}
	return Revision{}, nil, fmt.Errorf("the history of release %s has no revision with documents", p.release.Name())
}

// planDeleteStages is planStages for a release that is deleted.
func (p *planner) planDeleteStages(ctx context.Context) error {
	var pre, post []Stage
	var trials []*item
	for _, d := range p.hooks {
		before := slices.Contains(d.Before, annotation.Delete) && p.release.Spec.Digest != p.bundle.Digest
		after := slices.Contains(d.After, annotation.Delete)
		if !before && !after {
			continue
		}
		h, trial, err := p.planHook(ctx, d)
		if err != nil {
			return explainDeleteHooks(err)
		}
		h.DeleteOnSuccess = true // no release is left to own it
		if trials = append(trials, trial); before {
			pre = appendHook(pre, PhasePreDelete, d.Weight, h)
		}
		if after {
			post = appendHook(post, PhasePostDelete, d.Weight, h)
		}
		p.dropReplacedItems(h)
		p.deferNeeded(h, after)
	}
	if len(trials) == 0 {
		return nil
	}
	p.stages = slices.Concat(pre, []Stage{{Phase: PhaseApply}}, post)
	if err := p.dryRunItems(ctx, trials); err != nil {
		return explainDeleteHooks(err)
	}
	return p.verifyDeleteHooks(ctx, trials)
}

func explainDeleteHooks(err error) error {
	if errors.Is(err, errMoved) {
		return err
	}
	return append(diag.From(err), diag.Diagnostic{Code: "HOOK", Message: "a delete hook cannot run; nothing was deleted", Hint: skipHooksHint})
}

// deferNeeded keeps namespaces until the hooks are gone. For a post-delete hook it also
// keeps what that names, its Dependencies and the policies that restrict it.
func (p *planner) deferNeeded(h Hook, isPost bool) {
	for _, it := range p.items {
		if it.Action != Delete || it.Deferred || it.Finalizing {
			continue
		}
		if api.Namespace.Is(it.live) || isPost && (order.Reads(h.Object, it.Key) || givesAccessTo(it.live, h.Key) ||
			api.NetworkPolicy.Is(it.live) || lower.IsPolicy(it.live) || isRBAC(it.Key)) {
			it.Deferred, it.Why = true, it.Why+"; deleted after the hooks"
		}
	}
}

func isRBAC(k object.Key) bool { return k.Group == api.Role.Group }

// verifyDeleteHooks refuses the hooks that their writer is not known to have had the right to run.
func (p *planner) verifyDeleteHooks(ctx context.Context, trials []*item) error {
	if p.options.TrustHistory {
		return nil
	}
	for i, it := range trials {
		if it.Action != Keep {
			continue
		}
		// One transaction cannot recreate it, so a copy under another name stands for it.
		tree, stand := it.Object.Tree(), *it
		err := unstructured.SetNestedField(tree, "writ-"+record.ShortDigest([]byte(it.Key.Name)), "metadata", "name")
		if err == nil {
			stand.Object, err = object.FromTree(tree)
		}
		if err != nil {
			return err
		}
		stand.Action, stand.Base, trials[i] = Create, nil, &stand
	}
	q := *p
	q.options.Rollback, q.options.Restores = p.hookRevision.Spec.Revision, p.hookRevision
	q.given, q.recorded, q.hookTrials = p.hookBundle, p.hookBundle, trials
	return p.backend.verifyRollback(ctx, &q, trials)
}
