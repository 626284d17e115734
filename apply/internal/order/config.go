package order

import (
	"maps"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// DataFields are the fields in which a ConfigMap or a Secret has its keys.
var DataFields = []string{"data", "binaryData", "stringData"}

func isConfig(n *node) bool { return n.is(api.ConfigMap) || n.is(api.Secret) }

// ListAddedKeys returns the keys that an updated ConfigMap or Secret gains. A key that a failed
// attempt has added is still new, so that its value can be corrected.
func (c Change) ListAddedKeys() (keys []string) {
	if !isConfig(&node{Change: c}) || !c.IsWritten || c.IsReplaced || c.Live.IsZero() {
		return nil
	}

	live, recorded := ReadData(c.Live), ReadData(c.Recorded)
	for key, wanted := range ReadData(c.Desired) {
		value, exists := live[key]
		_, isRecorded := recorded[key]
		if !exists || c.IsFromAttempt && !isRecorded && value != wanted {
			keys = append(keys, key)
		}
	}

	slices.Sort(keys)
	return keys
}

// OnlyAddsKeys reports whether the update of a ConfigMap or Secret leaves all other keys as they are.
func (c Change) OnlyAddsKeys() bool {
	live, wanted := ReadData(c.Live), ReadData(c.Desired)
	for _, key := range c.ListAddedKeys() {
		live[key] = wanted[key]
	}
	return maps.Equal(live, wanted)
}

// ReadData returns the entries of a ConfigMap or Secret, which may be zero.
func ReadData(o object.Object) map[string]string {
	all := map[string]string{}
	if o.IsZero() {
		return all
	}

	root := reference.Node{Value: o.Tree()}
	for _, field := range DataFields {
		maps.Copy(all, root.Get(field).TextMap())
	}
	return all
}

// Reads reports whether the pods of a workload, which may be zero, refer to an object.
func Reads(workload object.Object, k object.Key) bool {
	return slices.ContainsFunc(reference.List(workload, reference.Pod), func(r reference.Reference) bool { return r.Target == k })
}
