package check

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// explainAddedItem extends an error inside a list item that a patch has added. Such a patch
// often means an existing item, which has another name.
func explainAddedItem(d diag.Diagnostic, origin render.Origin) diag.Diagnostic {
	item, isAdded := origin.FindAddedItem(d.Path)
	if !isAdded {
		return d
	}

	reason := "the list has no items"
	hint := "complete the new item, or move it to the list that has an item with this " + item.Key
	if len(item.Existing) > 0 {
		reason = "the list has only " + strings.Join(item.Existing, ", ")
		hint = fmt.Sprintf("to change an existing item, use its %s in the patch; otherwise complete the new item", item.Key)
	}

	d.Notes = append(d.Notes, diag.Note{Pos: item.Pos, Text: fmt.Sprintf("the patch adds the item %s, because %s", item.Name, reason)})
	d.Hint = cmp.Or(d.Hint, hint)
	return d
}
