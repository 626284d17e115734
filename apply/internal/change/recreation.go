package change

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// On Kubernetes, an apply can stop between deleting a workload and creating it again around
// its pods. The journal then has what only the deleted object knew.

const replicasField = ".spec.replicas"

// findRecreation returns what a missing workload inherits, or nil: from itself if an interrupted
// apply has deleted it, and otherwise from the workload that it replaces.
func (p *drafter) findRecreation(ctx context.Context, it *Item) (*api.Recreation, error) {
	if !it.Live.IsZero() || !hasReplicas(it.Document) {
		return nil, nil
	}

	for _, r := range p.Record.Spec.Journal.Recreating {
		if r.Key == it.Key {
			return &r, nil
		}
	}

	isAutoscaled, err := p.isAutoscaled(ctx, it.Key)
	if err != nil || !isAutoscaled && setsReplicas(it.Document) {
		return nil, err
	}

	predecessor := p.findPredecessor(it, isAutoscaled)
	if _, replicas := workload.ReadPods(predecessor); replicas > 1 {
		return &api.Recreation{Key: predecessor.Key(), Replicas: new(int32(replicas))}, nil
	}
	return nil, nil
}

// findPredecessor returns the pruned workload that a new one most likely replaces, or the zero Object.
// Documents do not declare renames. An autoscaler corrects a wrong guess, so it needs no evidence.
func (p *drafter) findPredecessor(it *Item, isAutoscaled bool) (found object.Object) {
	var best resemblance
	for _, entry := range p.Record.Spec.Inventory {
		k := record.ItemKey(entry)
		live := p.Cluster.Recall(k)
		if p.Written[k] || k.Namespace != it.Key.Namespace || !hasReplicas(live) || lower.IsOfInstance(live) {
			continue
		}

		r := measureResemblance(live, it.Document)
		isEvident := r.hasSameImages && !setsReplicas(p.Record.Previous[k])
		if (isAutoscaled || isEvident) && r.exceeds(best) {
			found, best = live, r
		}
	}
	return found
}

func hasReplicas(o object.Object) bool {
	return !o.IsZero() && (api.Deployment.Is(o) || api.StatefulSet.Is(o))
}

// resemblance ranks the possible predecessors of a workload, by its fields in their order.
type resemblance struct {
	hasSameImages          bool
	sharedLabels, replicas int
}

func measureResemblance(live, doc object.Object) resemblance {
	listImages := func(o object.Object) []string {
		return reference.Node{Value: o.Tree()}.Texts("spec.template.spec.containers.image")
	}
	_, replicas := workload.ReadPods(live)
	r := resemblance{hasSameImages: slices.Equal(listImages(live), listImages(doc)), replicas: int(replicas)}

	old, _ := api.PodTemplate(live)
	next, _ := api.PodTemplate(doc)
	for name, value := range old.Labels {
		if next.Labels[name] == value {
			r.sharedLabels++
		}
	}
	return r
}

func (r resemblance) exceeds(other resemblance) bool {
	if r.hasSameImages != other.hasSameImages {
		return r.hasSameImages
	}
	return cmp.Or(r.sharedLabels-other.sharedLabels, r.replicas-other.replicas) > 0
}

func setsReplicas(doc object.Object) bool {
	return !doc.IsZero() && bytes.Contains(doc.MemberJSON("spec"), []byte(`"replicas":`))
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
		if r.Key != it.Key {
			it.Why = fmt.Sprintf("starts with the %d replicas of %s", *r.Replicas, r.Key)
		}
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
