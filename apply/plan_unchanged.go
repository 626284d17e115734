package apply

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/ownership"
)

// isUnchanged reports whether applying a document is sure to change nothing, which
// saves its dry run: it was applied before, the live object has all its values,
// and no other manager has touched them. When in doubt, the server decides.
func (p *planner) isUnchanged(it *item) bool {
	c := it.comparison
	if !c.repeated || len(it.added) > 0 || p.options.Adopt || p.release.IsIncomplete() {
		return false
	}
	if c.sent != it.Object { // ignored fields or an annotation were filled in since
		live := it.live.Tree()
		return isInEffect(it.Object.Tree(), live, own(it.kind, live))
	}
	return c.inEffect
}

// isInEffect reports whether live has all values of sent, and only Writ owns them.
// content is live without the server's fields.
func isInEffect(sent, live, content map[string]any) bool {
	if !containsValues(content, sent) {
		return false
	}
	shared, err := ownership.IsShared(live, api.ManagerApply, sent)
	return err == nil && !shared
}

// containsValues reports whether live is sent with nothing but map keys added.
func containsValues(live, sent any) bool {
	switch s := sent.(type) {
	case map[string]any:
		l, ok := live.(map[string]any)
		for name, v := range s {
			if !containsValues(l[name], v) {
				return false
			}
		}
		return ok
	case []any:
		l, ok := live.([]any)
		return ok && slices.EqualFunc(l, s, containsValues)
	}
	return live == sent
}
