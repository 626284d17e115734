package apply

import (
	"bytes"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
)

// blankBundle is a newline in base64, which generators write because older servers
// rejected an empty caBundle.
const blankBundle = "Cg=="

// listFilledPlaceholders returns the paths at which the document has an empty value
// and a controller has written one, such as the caBundle of a webhook.
func (it *item) listFilledPlaceholders() (paths []string) {
	text := it.Object.JSON()
	if it.live.IsZero() || !bytes.Contains(text, []byte(`:""`)) && !bytes.Contains(text, []byte(`:[]`)) && !bytes.Contains(text, []byte(blankBundle)) {
		return nil
	}
	owners, previous := diff.OwnersOf(it.live), treeOf(it.previous)
	for _, c := range diff.Compare(it.kind, it.Object.Tree(), own(it.kind, it.live.Tree())) {
		owner, owned := owners.Of(c.Path)
		if !owned || c.New == nil || owner.Manager == api.ManagerApply || owner.Manager == "before-first-apply" || isManual(owner.Manager) || slices.Contains(deployers, owner.Manager) {
			continue
		}
		// An empty list is often meant, as in a policy that allows nothing.
		list, isList := c.Old.([]any)
		empty := c.Old == "" || c.Old == blankBundle && strings.HasSuffix(c.Path, ".caBundle") || isList && len(list) == 0 && isController(owner.Manager)
		// A document that used to have a value clears the field.
		if was, _ := diff.Get(it.kind, previous, c.Path); empty && (was == nil || sameJSON(was, c.Old)) {
			paths = append(paths, c.Path)
		}
	}
	return paths
}
