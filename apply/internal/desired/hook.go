package desired

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// hookReader implements hook.Reader with a snapshot.
type hookReader struct{ *State }

// HookReader returns what package hook reads the cluster with.
func (p *State) HookReader() hook.Reader { return hookReader{p} }

func (r hookReader) Get(ctx context.Context, k object.Key) (object.Object, error) {
	return r.Cluster.Get(ctx, k)
}

func (r hookReader) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	return r.Cluster.Client.List(ctx, k, o)
}

func (r hookReader) ListVisible(ctx context.Context, k api.Kind, namespace string) ([]object.Object, error) {
	return r.Cluster.List(ctx, k, namespace)
}

func (r hookReader) ListRevisions(ctx context.Context) (revisions []hook.Revision, _ error) {
	stored, err := history.List(ctx, r.Cluster.Client, r.Namespace, r.Release)
	for _, h := range stored {
		revisions = append(revisions, hook.Revision{Number: h.Spec.Revision, Digest: h.Spec.Digest, ShortDigest: record.ShortDigest([]byte(h.Spec.Digest))})
	}
	return revisions, err
}

// DescribeForHooks returns the release as package hook sees it.
func (p *State) DescribeForHooks() hook.Release {
	r := p.Record
	return hook.Release{
		Namespace: p.Namespace, Name: p.Release, FormerNames: r.ListFormerNames(),
		Object: r.Object, Spec: r.Spec, Documents: r.Previous, IsIncomplete: r.IsIncomplete(),
	}
}

// separateHooks moves the hooks from the documents to p.Hooks.
func (p *builder) separateHooks() error {
	separation, err := hook.Separate(p.Bundle.Documents, p.Rollback > 0)
	if err != nil {
		return err
	}

	ordinary := *p.Bundle
	ordinary.Documents = separation.Ordinary
	p.Bundle = &ordinary

	p.Hooks = separation.Hooks
	p.Warnings.Add(separation.Warnings...)
	for _, k := range separation.Unapplied {
		p.Skipped[k] = true
	}
	return nil
}

// findChangedDeleteHooks sets p.DeleteHooks.
func (p *builder) findChangedDeleteHooks() {
	if p.Forget || p.Record.Spec.Digest == p.Given.Digest {
		return
	}

	keys, warnings := hook.ListChangedDeleteHooks(p.DescribeForHooks(), p.Hooks, MatchesRecorded)
	for _, k := range keys {
		action := plan.Update
		if !slices.ContainsFunc(p.Hooks, func(h hook.Document) bool { return h.Object.Key() == k && hook.RunsOnDelete(h.Object) }) {
			action = plan.Delete
		} else if previous := p.Record.Previous[k]; previous.IsZero() || !hook.RunsOnDelete(previous) {
			action = plan.Create
		}
		p.DeleteHooks = append(p.DeleteHooks, plan.DeleteHook{Key: k, Action: action})
	}
	p.Warnings.Add(warnings...)
}

// loadDeleteHooks adds the delete hooks of the release's last revision with documents to p.Hooks.
func (p *builder) loadDeleteHooks(ctx context.Context) (err error) {
	r := p.Record
	skips := p.SkipsDeleteHooks
	if r.Damage != nil && !skips {
		p.Warnings.Add("no delete hook runs, because the release's documents cannot be read")
	}

	resumes := r.Spec.PendingHooks == string(plan.PhasePostDelete)
	if !resumes && (skips || !p.DescribeForHooks().HasDeleteHooks()) {
		return nil
	}

	if p.HookRevision, p.HookBundle, err = p.ReadHookRevision(ctx, p.Given.Digest); err != nil {
		if skips {
			return nil
		}
		return append(diag.From(err), diag.Diagnostic{Code: "HOOK", Message: "cannot read the delete hooks", Hint: hook.SkipHint})
	}

	for doc := range manifest.All(p.HookBundle) {
		if hook.RunsOnDelete(doc) {
			r.Previous[doc.Key()] = doc // The object of a failed run must be pruned.
		}
	}
	if skips {
		return nil
	}

	hooks, warnings, err := hook.SelectDeleteHooks(p.HookBundle.Documents)
	p.Hooks = append(p.Hooks, hooks...)
	p.Warnings.Add(warnings...)
	return err
}

// ReadHookRevision returns the last revision from before a deletion began. emptyDigest is the
// digest of the revisions that a deletion adds.
func (p *State) ReadHookRevision(ctx context.Context, emptyDigest string) (history.Revision, *render.Bundle, error) {
	stored, err := history.List(ctx, p.Cluster.Client, p.Namespace, p.Release)
	if err != nil {
		return history.Revision{}, nil, err
	}

	for _, r := range stored {
		if r.Spec.Revision <= p.Record.Spec.Revision && r.Spec.Digest != emptyDigest {
			b, err := r.LoadBundle(ctx)
			return r, b, err
		}
	}
	return history.Revision{}, nil, fmt.Errorf("the history of release %s has no revision with documents", p.Record.Name())
}
