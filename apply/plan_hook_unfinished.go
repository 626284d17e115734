package apply

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A revision's post-apply hooks are unfinished from its commit until they succeed. A rollback
// to that revision runs them too, whatever their event, so that it does not hide a failure.

// isUnfinished reports whether the planned documents owe a run of a post-apply hook.
func (p *planner) isUnfinished(hook object.Key) bool {
	if len(p.release.Spec.UnfinishedHooks) == 0 {
		return false
	}

	revision := p.options.Rollback
	if revision == 0 && p.repeatsRevision() {
		revision = p.release.Spec.Revision
	}
	return slices.Contains(p.release.Spec.UnfinishedHooks, api.UnfinishedHook{Revision: revision, Key: hook})
}

// listUnfinishedHooks returns the entries for the record of a plan that is at revision.
func (p *planner) listUnfinishedHooks(plan *Plan, revision int64) []api.UnfinishedHook {
	oldest := revision + 1 - int64(countKept(p.options.KeepRevisions))
	hooks := slices.DeleteFunc(slices.Clone(p.release.Spec.UnfinishedHooks), func(h api.UnfinishedHook) bool { return h.Revision < oldest })

	for _, h := range plan.ListHooks(PhasePost) {
		if entry := (api.UnfinishedHook{Revision: revision, Key: h.Key}); !slices.Contains(hooks, entry) {
			hooks = append(hooks, entry)
		}
	}
	return hooks
}

// finishHook also covers earlier revisions, whose migration must not follow a later one.
func finishHook(spec *api.ReleaseSpec, hook object.Key) {
	spec.UnfinishedHooks = slices.DeleteFunc(spec.UnfinishedHooks, func(h api.UnfinishedHook) bool { return h.Key == hook })
}
