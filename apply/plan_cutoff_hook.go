package apply

import (
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/cutoff"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

// buildHookStates adds the release's hooks to both sides of a comparison. Their documents
// stand for them, because their objects come and go.
func (p *planner) buildHookStates(c *accessComparison) (hooks cutoff.Hooks) {
	before := maps.Clone(c.before)
	after := maps.Clone(c.after)
	for _, h := range p.hooks {
		if access.IsWorkload(h.Object) {
			hooks.Documents = append(hooks.Documents, h.Object)
			before[h.Object.Key()] = h.Object
			after[h.Object.Key()] = h.Object
		}
	}

	if len(hooks.Documents) > 0 {
		hooks.Before = buildCallerState(before)
		hooks.After = buildCallerState(after)
	}
	return hooks
}

// listHookNamespaces returns the namespaces in which hooks may have run before this plan.
func (p *planner) listHookNamespaces() (namespaces []string) {
	isInstalled := slices.ContainsFunc(p.items, func(it *item) bool { return !it.live.IsZero() })
	for _, h := range p.hooks {
		if isInstalled && access.IsWorkload(h.Object) {
			namespaces = append(namespaces, h.Object.Namespace())
		}
	}
	return namespaces
}

// listRecordedHooks returns the hooks among the documents of a plan's record, whether or
// not the plan runs them. It returns none for a damaged record, which verifyRecord rejects.
func (p *Plan) listRecordedHooks() (hooks []hook.Document) {
	if p.Record == nil {
		return nil
	}
	release, err := api.Decode[api.Release](p.Record.Object)
	if err != nil {
		return nil
	}

	documents, _ := record.Unpack(release.Spec.Documents)
	for _, doc := range documents {
		if spec, _ := hook.Parse(doc); spec.Runs() {
			hooks = append(hooks, hook.Document{Object: doc, Hook: spec})
		}
	}
	return hooks
}
