package apply

import (
	"bytes"
	"slices"

	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// blankBundle is a newline in base64, which generators write because older servers
// rejected an empty caBundle.
const blankBundle = "Cg=="

// omitFilledPlaceholders leaves out the fields that are empty in the document and
// that a controller has filled, such as the caBundle of a webhook.
func (p *planner) omitFilledPlaceholders(it *item) error {
	text := it.Object.JSON()
	if it.live.IsZero() || !bytes.Contains(text, []byte(`:""`)) && !bytes.Contains(text, []byte(`:[]`)) && !bytes.Contains(text, []byte(blankBundle)) {
		return nil
	}
	entries, err := ownership.ReadEntries(it.live)
	entries = slices.DeleteFunc(entries, func(e ownership.Entry) bool { return e.Subresource != "" || !mayFill(e.Manager) })
	if err != nil || len(entries) == 0 {
		return err
	}
	sent, live, previous, omitted := it.Object.Tree(), it.live.Tree(), treeOf(it.previous), false
	for _, e := range entries {
		e.Fields.Leaves().Iterate(func(path fieldpath.Path) {
			want, wanted := ownership.FindValue(sent, path)
			have, _ := ownership.FindValue(live, path)
			was, _ := ownership.FindValue(previous, path)
			name := path[len(path)-1].FieldName
			switch {
			case !wanted || name == nil || sameJSON(want, have) || !isFilled(want, have, e.Manager):
			case was != nil && (!isFilled(was, have, e.Manager) || sameJSON(was, have)): // the document clears the field
			case p.isForced(it, diff.FormatPath(path)):
			case secret.Is(it.Key): // a saved plan reads a Secret's document again
				it.Ignored = append(it.Ignored, diff.FormatPath(path))
			default:
				parent, _ := ownership.FindValue(sent, path[:len(path)-1])
				delete(parent.(map[string]any), *name)
				omitted = true
			}
		})
	}
	if omitted {
		it.Object, err = object.FromTree(sent)
	}
	return err
}

// mayFill reports whether a field manager is neither a person nor a deployment tool.
func mayFill(manager string) bool {
	return manager != api.ManagerApply && manager != "before-first-apply" && !isManual(manager) && !slices.Contains(deployers, manager)
}

// isFilled reports whether have differs from want only where that is empty.
// An empty list is often meant, as in a policy that allows nothing, so only a
// controller may fill one.
func isFilled(want, have any, manager string) bool {
	switch w := want.(type) {
	case map[string]any:
		h, ok := have.(map[string]any)
		for name, v := range w {
			ok = ok && isFilled(v, h[name], manager)
		}
		return ok && len(h) == len(w)
	case []any:
		h, ok := have.([]any)
		return ok && (len(w) == 0 && diff.IsControllerManager(manager) || slices.EqualFunc(w, h, func(a, b any) bool { return isFilled(a, b, manager) }))
	}
	return want == "" || want == blankBundle || want == have
}
