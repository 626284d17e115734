package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// hookReader implements hook.Reader with the planner's cache of live objects.
type hookReader struct{ planner *planner }

func (r hookReader) Get(ctx context.Context, k object.Key) (object.Object, error) {
	return r.planner.live.get(ctx, k)
}

func (r hookReader) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	return r.planner.client.List(ctx, k, o)
}

func (r hookReader) ListVisible(ctx context.Context, k api.Kind, namespace string) ([]object.Object, error) {
	return request.ListVisible(ctx, r.planner.client, k, namespace)
}

func (r hookReader) ListRevisions(ctx context.Context) (revisions []hook.Revision, _ error) {
	history, err := History(ctx, r.planner.client, r.planner.options.Namespace, r.planner.options.Release)
	for _, h := range history {
		revisions = append(revisions, hook.Revision{Number: h.Spec.Revision, Digest: h.Spec.Digest, ShortDigest: record.ShortDigest([]byte(h.Spec.Digest))})
	}
	return revisions, err
}

func (p *planner) buildHookRelease() hook.Release {
	r := p.release
	return hook.Release{
		Namespace: p.options.Namespace, Name: p.options.Release, FormerNames: r.ListFormerNames(),
		Object: r.Object, Spec: r.Spec, Documents: r.Previous, IsIncomplete: r.IsIncomplete(),
	}
}

func (p *planner) buildHookInput() hook.Input {
	changesObject := func(it *item) bool { return it.Action != Unchanged && it.Action != Keep }
	changesHook := func(h hook.Document) bool { return !matchesRecorded(h.Object, p.release.Previous[h.Object.Key()]) }

	return hook.Input{
		Release: p.buildHookRelease(), Hooks: p.hooks, Rollback: p.options.Rollback, RepeatsRevision: p.repeatsRevision(),
		HasChanges: slices.ContainsFunc(p.items, changesObject) || slices.ContainsFunc(p.hooks, changesHook) || p.renamesUnfinished(),
		IsRenamed:  p.wasInstalledBeforeRename(),
		IsFromHelm: slices.ContainsFunc(p.items, func(it *item) bool { return isFromHelm(it.live) }),
	}
}

// isFromHelm reports whether Helm installed a live object, which may be zero.
func isFromHelm(live object.Object) bool {
	return !live.IsZero() && live.Meta().Annotations["meta.helm.sh/release-name"] != ""
}

func (p *planner) buildHookStopInput(ctx context.Context, plan *Plan) hook.StopInput {
	in := hook.StopInput{
		Release: p.buildHookRelease(), Operation: p.options.classifyOperation(), RepeatsRevision: p.repeatsRevision(),
		Orphaned: map[object.Key]bool{}, Ordinary: map[object.Key]bool{},
	}

	revision := p.release.Spec.Revision
	if !in.RepeatsRevision {
		revision++
	}
	in.Planned = plan.listPlannedHooks(revision)

	for _, it := range p.items {
		if it.Action == Orphan {
			in.Orphaned[it.Key] = true
		}
		if !it.doc.IsZero() && it.Action != Replace {
			in.Ordinary[it.Key] = true
		}
	}

	switch {
	case p.options.Forget: // The hooks of an earlier deletion are among the recorded hooks.
	case p.release.Spec.PendingHooks != string(PhasePostDelete):
		in.DeletionDocuments = slices.Collect(maps.Values(p.release.Previous))
	default:
		if _, deleted, err := p.readHookRevision(ctx, p.release.Spec.Digest); err != nil {
			p.warnOnce("it is unknown whether a post-delete hook is still running: " + err.Error())
		} else {
			in.DeletionDocuments = slices.Collect(documentsOf(deleted))
		}
	}
	return in
}

func (o Options) classifyOperation() hook.Operation {
	switch {
	case o.Forget && o.Orphan:
		return hook.Orphan
	case o.Forget:
		return hook.Delete
	case o.repairs > 0 || o.completes:
		return hook.Repair
	case o.Rollback > 0:
		return hook.Rollback
	}
	return hook.Apply
}

// listPlannedHooks returns the hooks of all stages, as they would run for a revision.
func (p *Plan) listPlannedHooks(revision int64) (planned []hook.Planned) {
	for _, s := range p.Stages {
		for _, h := range s.Hooks {
			planned = append(planned, hook.Planned{Key: h.Key, Run: p.identifyHookRun(revision, s.Phase), Replaces: h.Replaces})
		}
	}
	return planned
}

// readHookRevision returns the last revision from before a deletion began. emptyDigest is the
// digest of the revisions that a deletion adds.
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
