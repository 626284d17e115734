package render

import (
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/patch"
)

// AddedItem is a list item that a strategic merge patch adds, because no item has its key.
type AddedItem struct {
	// Pos is the position of the item in the patch.
	Pos diag.Position
	// Key is the field that identifies the items of the list, and Name is its value as JSON.
	Key, Name string
	// Existing has the names of the items that the list had before the patch.
	Existing []string
}

// FindAddedItem returns the outermost list item around a field that a patch has added.
// The path is written as for [Origin.Field].
func (o Origin) FindAddedItem(path string) (AddedItem, bool) {
	added := o.listAddedItems()
	if len(added) == 0 {
		return AddedItem{}, false
	}

	v := o.Value()
	for path = lang.WrittenPath(path); path != ""; {
		child, index, rest := v.Descend(path)
		if index < 0 {
			break
		}

		i := slices.IndexFunc(added, func(item AddedItem) bool { return item.Pos == child.Pos })
		if i >= 0 && v.Kind == lang.List {
			return added[i], true
		}

		v = child
		path = rest
	}
	return AddedItem{}, false
}

func (o Origin) listAddedItems() []AddedItem {
	if o.value == nil {
		return nil
	}
	return o.value.added
}

func collectAddedItems(stages []patch.Stage) (items []AddedItem) {
	for _, stage := range stages {
		for _, item := range stage.Added {
			items = append(items, AddedItem(item))
		}
	}
	return items
}
