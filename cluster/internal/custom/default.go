package custom

import (
	"reflect"
	"strconv"

	"github.com/writ-dev/writ/cluster/object"
)

// ApplyDefaults returns a stored object with the defaults that its CRD has gained
// since the object was written.
func (k *Kind) ApplyDefaults(o object.Object) object.Object {
	if !k.hasDefaults || parseRevision(o) > k.revision {
		return o
	}
	stored := o.Tree()
	tree := k.Schema.WithDefaults(stored).(map[string]any)
	if reflect.DeepEqual(tree, stored) {
		return o
	}
	defaulted, err := object.FromTree(tree)
	if err != nil {
		return o // a default made the metadata invalid
	}
	return defaulted
}

func parseRevision(o object.Object) uint64 {
	n, _ := strconv.ParseUint(o.Meta().ResourceVersion, 10, 64)
	return n
}
