package hook

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A revision's post-apply hooks are unfinished from its commit until they succeed. A rollback
// to that revision runs them too, whatever their event, so that it does not hide a failure.

// isUnfinished reports whether the revision that the plan restores still owes a run of a hook.
func (in Input) isUnfinished(d Document) bool {
	revision := in.Rollback
	if revision == 0 && in.RepeatsRevision {
		revision = in.Release.Spec.Revision
	}
	return slices.Contains(in.Release.Spec.UnfinishedHooks, api.UnfinishedHook{Revision: revision, Key: d.Object.Key()})
}

// AddUnfinished returns a copy of entries with the post-apply hooks of a revision added. It
// omits the entries of the revisions that leave a history of the given length.
func AddUnfinished(entries []api.UnfinishedHook, hooks []object.Key, revision int64, historyLength int) []api.UnfinishedHook {
	oldest := revision + 1 - int64(historyLength)
	entries = slices.DeleteFunc(slices.Clone(entries), func(h api.UnfinishedHook) bool { return h.Revision < oldest })

	for _, k := range hooks {
		if entry := (api.UnfinishedHook{Revision: revision, Key: k}); !slices.Contains(entries, entry) {
			entries = append(entries, entry)
		}
	}
	return entries
}

// MarkFinished records that a hook has succeeded. It also removes the hook's entries for
// earlier revisions, because an old migration must not run after a newer migration.
func MarkFinished(spec *api.ReleaseSpec, k object.Key) {
	spec.UnfinishedHooks = slices.DeleteFunc(spec.UnfinishedHooks, func(h api.UnfinishedHook) bool { return h.Key == k })
}
