package cutoff

import (
	"strings"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Hooks are the workloads of the release that exist only while an apply runs them.
type Hooks struct {
	Documents []object.Object
	// Before and After are the states of the Change with Documents added. They are separate,
	// because a hook is no backend of a Service that happens to select its pods.
	Before, After State
}

// checkOutgoingOfHook covers a connection that a run of a hook was seen to make.
func (f *finder) checkOutgoingOfHook(namespace string, c api.ObservedConnection) {
	hook := f.findHook(access.FindWorkloadKey(namespace, c.Workload))
	if hook.Name == "" {
		return
	}

	during := &finder{
		Before: f.Hooks.Before, After: f.Hooks.After, SeesWorkloads: f.SeesWorkloads,
		IsOwn: func(k object.Key) bool { return k == hook }}
	c.Workload.Name = hook.Name
	during.checkOutgoing(namespace, c)

	f.cutOffs = append(f.cutOffs, during.cutOffs...)
	f.warnings = append(f.warnings, during.warnings...)
}

// findHook returns the hook that an observed workload was a run of, or the zero Key. A hook
// with a generateName has had other names; the longest prefix decides.
func (f *finder) findHook(observed object.Key) (hook object.Key) {
	longest := 0
	for _, doc := range f.Hooks.Documents {
		k := doc.Key()
		if k == observed {
			return k
		}
		if k.Kind != observed.Kind || k.Namespace != observed.Namespace || !f.Before.Objects[observed].IsZero() {
			continue
		}

		prefix := reference.Node{Value: doc.Tree()}.Get("metadata").Text("generateName")
		if len(prefix) > longest && strings.HasPrefix(observed.Name, prefix) {
			hook = k
			longest = len(prefix)
		}
	}
	return hook
}
