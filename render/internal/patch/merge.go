package patch

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// The directive of a strategic merge patch, and its values.
const (
	directiveField   = "$patch"
	directiveDelete  = "delete"
	directiveReplace = "replace"
	directiveMerge   = "merge"
)

func readDirective(v lang.Value) string { return v.Get(directiveField).Text }

// isListDirective reports whether an item is a directive for its whole list.
func isListDirective(item lang.Value) bool {
	return len(item.Fields) == 1 && readDirective(item) != ""
}

func hasListDirective(list lang.Value, directive string) bool {
	return slices.ContainsFunc(list.Items, func(item lang.Value) bool {
		return isListDirective(item) && readDirective(item) == directive
	})
}

// validateDirectives rejects the directives that kustomize does not support either.
func validateDirectives(body lang.Value) error {
	for _, v := range body.All() {
		for _, f := range v.Fields {
			isKnown := slices.Contains([]string{directiveDelete, directiveReplace, directiveMerge}, f.Value.Text)
			if f.Name == directiveField && !isKnown {
				return newError(CodeMalformed, f.Pos, "$patch must be delete, replace or merge", "")
			}

			name, _, _ := strings.Cut(f.Name, "/")
			if slices.Contains([]string{"$retainKeys", "$setElementOrder", "$deleteFromPrimitiveList"}, name) {
				return newError(CodeMalformed, f.Pos, "the directive "+name+" is not supported", "use $patch: replace, or a JSON patch")
			}
		}
	}
	return nil
}

// merger translates one strategic merge patch for the library.
type merger struct {
	shadow
	deletions map[diag.Position]bool
	added     []AddedItem
	problems  diag.List
}

// mergePatch applies a strategic merge patch, and records its deletions.
func mergePatch(document, body lang.Value, deletions map[diag.Position]bool) (Stage, error) {
	m := &merger{deletions: deletions}
	kind := findSchema(identify(document))
	before := lang.Field{Value: document}
	patch := lang.Field{Value: copyIdentity(document, body)}

	documentTree := m.encode(before, false).(map[string]any)
	patchTree := m.encodeObject(patch, document, kind)
	if len(m.problems) > 0 {
		return Stage{}, m.problems
	}

	merged, err := strategicpatch.StrategicMergeMapPatchUsingLookupPatchMeta(documentTree, patchTree, kind)
	if err != nil {
		return Stage{}, wrapFailure(body.Pos, err)
	}
	return Stage{Value: m.decodeObject(merged, patch).Value, Added: m.added}, nil
}

// copyIdentity gives a patch the identity of its document, which a merge never changes.
func copyIdentity(document, body lang.Value) lang.Value {
	copyFields := func(from, to lang.Value, names ...string) lang.Value {
		to.Kind = lang.Object
		for _, name := range names {
			to = to.Without(name)
			if f, ok := findField(from, name); ok {
				to.Fields = append(to.Fields, f)
			}
		}

		lang.SortFields(to.Fields)
		return to
	}

	metadata := copyFields(document.Get("metadata"), body.Get("metadata"), "name", "namespace")
	return copyFields(document, body, "apiVersion", "kind").With("metadata", metadata)
}

// encodeObject returns the tree of a patch's object, which is merged into before.
func (m *merger) encodeObject(patch lang.Field, before lang.Value, s schema) map[string]any {
	tree := map[string]any{patchKey: m.register(patch, true)}
	if readDirective(patch.Value) == directiveReplace && before.Kind == lang.Object {
		tree[directiveField] = directiveReplace
		before = lang.Value{}
	}

	for _, f := range patch.Value.Fields {
		old, exists := before.Field(f.Name)
		isNull := f.Value.Kind == lang.Null
		isDeleted := readDirective(f.Value) == directiveDelete || hasListDirective(f.Value, directiveDelete)
		if isDeleted {
			m.recordDeletion(f.Pos, exists)
		}

		switch {
		case f.Name == directiveField:
		case isNull || isDeleted:
			if exists {
				tree[f.Name] = nil
			}
		case f.Value.Kind == lang.Object:
			tree[f.Name] = m.encodeObject(f, old, s.findField(f.Name))
		case f.Value.Kind == lang.List && s.mergesStrings(f.Name):
			tree[f.Name] = m.encodeNewStrings(f.Value, old)
		case f.Value.Kind == lang.List:
			tree[f.Name] = m.encodeList(f, old, s.findField(f.Name))
		default:
			tree[f.Name] = m.register(f, true)
		}
	}
	return tree
}

// encodeNewStrings leaves out the strings that the list has already.
func (m *merger) encodeNewStrings(patch, before lang.Value) []any {
	items := []any{}
	for _, item := range patch.Items {
		if item.Kind != lang.String {
			m.fail(item.Pos, "the list holds only strings", "to remove an item, use a JSON patch")
		} else if !slices.ContainsFunc(before.Items, func(old lang.Value) bool { return old.Text == item.Text }) {
			items = append(items, m.register(lang.Field{Value: item}, true))
		}
	}
	return items
}

func (m *merger) encodeList(patch lang.Field, before lang.Value, s schema) []any {
	items := []any{}
	isReplaced := hasListDirective(patch.Value, directiveReplace)
	if isReplaced && len(s.Keys) > 0 && before.Kind == lang.List {
		items = append(items, map[string]any{directiveField: directiveReplace})
	}
	if isReplaced {
		before = lang.Value{}
	}

	for i, item := range patch.Value.Items {
		switch {
		case isListDirective(item):
		case len(s.Keys) > 0:
			items = append(items, m.encodeKeyedItem(item, before, s, -1-i)...)
		case readDirective(item) == directiveDelete:
			m.fail(item.Pos, "the list "+patch.Name+" has no merge key, so a patch replaces it as a whole", "list the items to keep, or use a JSON patch")
		case item.Kind == lang.Object:
			items = append(items, m.encodeObject(lang.Field{Value: item}, lang.Value{}, s.findItem()))
		default:
			items = append(items, m.encode(lang.Field{Value: item}, true))
		}
	}
	return items
}

// encodeKeyedItem returns the trees that stand for an item of a merged list. An item that is
// added to the list gets newKey.
func (m *merger) encodeKeyedItem(item, list lang.Value, s schema, newKey int) (trees []any) {
	if key := s.Keys[0]; item.Get(key).Kind == lang.Null {
		message := fmt.Sprintf("the list item has no %s, by which the list is merged", key)
		m.fail(item.Pos, message, "add "+key+", or add the item {$patch: replace} to replace the list")
		return nil
	}

	index := findItem(list, item, s)
	directive := readDirective(item)
	if directive == directiveDelete {
		m.recordDeletion(item.Pos, index >= 0)
	} else if index < 0 {
		m.recordAddition(item, list, s.Keys[0])
	}

	// The library would take an item's "replace" for the whole list, so the item is deleted and added.
	if index >= 0 && (directive == directiveDelete || directive == directiveReplace) {
		trees = append(trees, map[string]any{directiveField: directiveDelete, itemKey: float64(index)})
		index = -1
	}
	if directive == directiveDelete {
		return trees
	}

	var before lang.Value
	key := newKey
	if index >= 0 {
		before = list.Items[index]
		key = index
	}

	tree := m.encodeObject(lang.Field{Value: item}, before, s.findItem())
	tree[itemKey] = float64(key)
	for _, name := range s.Keys { // they only select the item, so they keep their positions
		if before.Get(name).Kind != lang.Null {
			delete(tree, name)
		}
	}
	return append(trees, tree)
}

// findItem returns the index of the item that a patch's item names, or -1. Of the keys after
// the first, such as a port's protocol, the patch may leave out any.
func findItem(list, item lang.Value, s schema) int {
	readKey := func(v lang.Value, key string) string {
		if field := v.Get(key); field.Kind != lang.Null {
			return string(field.AppendJSON(nil))
		}
		return string(s.findItem().Properties[key].Default)
	}
	search := func(keys []string) int {
		return slices.IndexFunc(list.Items, func(old lang.Value) bool {
			return !slices.ContainsFunc(keys, func(key string) bool { return readKey(old, key) != readKey(item, key) })
		})
	}

	if index := search(s.Keys); index >= 0 {
		return index
	}
	return search(slices.DeleteFunc(slices.Clone(s.Keys), func(key string) bool { return item.Get(key).Kind == lang.Null }))
}

func (m *merger) recordDeletion(pos diag.Position, hasRemoved bool) {
	m.deletions[pos] = m.deletions[pos] || hasRemoved
}

func (m *merger) recordAddition(item, list lang.Value, key string) {
	added := AddedItem{Pos: item.Pos, Key: key, Name: string(item.Get(key).AppendJSON(nil))}
	for _, old := range list.Items {
		added.Existing = append(added.Existing, string(old.Get(key).AppendJSON(nil)))
	}
	m.added = append(m.added, added)
}

func (m *merger) fail(pos diag.Position, message, hint string) {
	m.problems = append(m.problems, diag.Diagnostic{Code: CodeInapplicable, Pos: pos, Message: message, Hint: hint})
}
