package display

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// FindFlag returns the flag whose value a change replaces in a list of arguments of old,
// such as "--workers", or "".
func FindFlag(old object.Object, c diff.Change) string {
	at := strings.LastIndex(c.Path, "[")
	value, isText := c.Old.(string)
	if at < 0 || !isText || c.New == nil || old.IsZero() || strings.HasPrefix(value, "--") {
		return ""
	}
	index, ok := parseIndex(c.Path[at:])
	if !ok || index == 0 {
		return ""
	}

	kind, _ := api.Lookup(old.Group(), old.Kind())
	found, _ := diff.Get(kind, old.Tree(), c.Path[:at])
	list, _ := found.([]any)
	if index >= len(list) || list[index] != value { // an insertion has moved it
		index = slices.Index(list, c.Old)
		if index < 1 || slices.Contains(list[index+1:], c.Old) {
			return ""
		}
	}

	flag, _ := list[index-1].(string)
	if !strings.HasPrefix(flag, "-") || strings.ContainsAny(flag, "= \n") {
		return ""
	}
	return flag
}
