package order

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/manifest"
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

// changesValuesOf reports whether the write of a ConfigMap or Secret changes what the pods of a workload read.
func (n *node) changesValuesOf(workload object.Object) bool {
	references := slices.DeleteFunc(reference.List(workload, reference.Pod), func(r reference.Reference) bool { return r.Target != n.Key })
	return n.IsWritten && len(references) > 0 && !maps.Equal(manifest.ReadValues(n.Live).Select(references), manifest.ReadValues(n.Desired).Select(references))
}

// orderValues lets a ConfigMap or Secret keep its values until the pods that read it itself have ended.
// Their successors read a copy, which is no later than they are.
func orderValues(g *graph) {
	for _, n := range g.nodes {
		if !isConfig(n) || !n.IsWritten || n.Desired.IsZero() {
			continue
		}

		if manifest.IsValuesCopy(n.Desired) {
			for _, workload := range g.workloads {
				if workload.Wave < n.Wave && Reads(workload.Desired, n.Key) {
					n.Wave = workload.Wave
				}
			}
			continue
		}

		needsNewValues := func(workload *node) bool { return n.changesValuesOf(workload.Desired) }
		if n.isCreated() || slices.ContainsFunc(g.workloads, needsNewValues) {
			continue
		}
		for _, workload := range g.workloads {
			if slices.ContainsFunc(workload.running, n.changesValuesOfVersion) {
				g.holdValues(n, workload)
			}
		}
	}
}

// holdValues lets a ConfigMap or Secret wait for the old pods of a workload or, if those stay
// until the release is ready, for the pods that may succeed them.
func (g *graph) holdValues(source, reader *node) {
	if reader.next != nil {
		source.outlast(reader)
		return
	}

	for _, n := range g.workloads {
		if reader.retires() && maySucceed(n, reader) {
			source.follow(n, edge{isStrict: true, isOptional: true})
		}
	}
}

func (n *node) changesValuesOfVersion(v *version) bool {
	if !v.isReady || v.workload.Key.Namespace != n.Key.Namespace {
		return false
	}

	pod, err := api.Encode(api.Pod, &corev1.Pod{Namespace: n.Key.Namespace, Name: v.workload.Key.Name, Spec: *v.spec})
	return err == nil && n.changesValuesOf(pod)
}
