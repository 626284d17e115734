package change

import (
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// On Kubernetes, an apply can stop between deleting a workload and creating it again around
// its pods. The journal then has what only the deleted object knew.

const replicasField = ".spec.replicas"

// findRecreation returns the journal's entry for a missing workload, or nil.
func (p *drafter) findRecreation(it *Item) *api.Recreation {
	for _, r := range p.Record.Spec.Journal.Recreating {
		if r.Key == it.Key && it.Live.IsZero() {
			return &r
		}
	}
	return nil
}

// restorePodSettings is carryPodSettings for a workload that is already deleted.
func (it *Item) restorePodSettings() (err error) {
	r := it.recreation
	if r == nil {
		return nil
	}

	tree := it.Object.Tree()
	_, isSet, _ := unstructured.NestedFieldNoCopy(tree, "spec", "replicas")
	if r.Replicas != nil && (!isSet || it.Ignores(replicasField)) {
		it.Why = fmt.Sprintf("an interrupted apply deleted it; it keeps its %d replicas", *r.Replicas)
		if err := unstructured.SetNestedField(tree, json.Number(fmt.Sprint(*r.Replicas)), "spec", "replicas"); err != nil {
			return err
		}
	}

	_, isSet, _ = unstructured.NestedFieldNoCopy(tree, restartedAtPath...)
	if r.RestartedAt != "" && !isSet {
		if err := unstructured.SetNestedField(tree, r.RestartedAt, restartedAtPath...); err != nil {
			return err
		}
	}

	it.Object, err = object.FromTree(tree)
	return err
}
