package apply

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/object"
)

// A hook with a generateName gets a new name whenever its document changes, so its
// earlier runs are found by their prefix.

func readNamePrefix(o object.Object) string {
	prefix, _, _ := unstructured.NestedString(o.Tree(), "metadata", "generateName")
	return prefix
}

// sharesPrefix reports whether a live object is a hook of a release that has the
// kind, namespace and generateName of h.
func (h Hook) sharesPrefix(live object.Object, namespace, release string) bool {
	if !isHookOf(live, namespace, release) {
		return false
	}
	k, prefix := live.Key(), readNamePrefix(h.Object)
	k.Name = h.Key.Name
	return k == h.Key && prefix != "" && prefix == readNamePrefix(live)
}
