package workload

import (
	"fmt"
	"math"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/disruption"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
)

// checkBudget warns of a PodDisruptionBudget that allows no eviction even if all pods are healthy.
func (x *Index) checkBudget(o object.Object) []api.Problem {
	b, err := api.Decode[policyv1.PodDisruptionBudget](o)
	if err != nil || b.Spec.Selector == nil || (b.Spec.MinAvailable == nil) == (b.Spec.MaxUnavailable == nil) {
		return nil // it has no effect, or validation reports it
	}

	path := ".spec.minAvailable"
	if b.Spec.MaxUnavailable != nil {
		path = ".spec.maxUnavailable"
	}

	const manyPods = math.MaxInt16
	if disruption.CountDesired(b.Spec, manyPods) >= manyPods {
		return []api.Problem{newWarning(CodeBlockedEviction, path, "set maxUnavailable: 1 instead",
			"allows no eviction with any number of pods, so it blocks every drain of their nodes")}
	}

	pods, isAutoscaled := x.countCovered(b)
	desired := disruption.CountDesired(b.Spec, pods)
	if pods <= 0 || desired < pods {
		return nil
	}

	// A percentage is rounded up, so one more pod may not be enough.
	enough := pods + 1
	for enough < manyPods && disruption.CountDesired(b.Spec, enough) >= enough {
		enough++
	}

	available := fmt.Sprintf("the replica count is %d", pods)
	hint := fmt.Sprintf("raise the replicas to %d, or set maxUnavailable: 1 instead", enough)
	if isAutoscaled {
		available = fmt.Sprintf("the autoscaler's minimum is %d", pods)
		hint = fmt.Sprintf("raise the autoscaler's minimum to %d, or set maxUnavailable: 1 instead", enough)
	}
	return []api.Problem{newWarning(CodeBlockedEviction, path, hint, "allows no eviction, so it blocks node drains: %d must stay available, and %s", desired, available)}
}

// countCovered returns the least number of pods that a budget covers, or unknownCount.
func (x *Index) countCovered(b *policyv1.PodDisruptionBudget) (pods int, isAutoscaled bool) {
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	if err != nil || selector.Empty() {
		return unknownCount, false // an empty selector also covers the pods of other releases
	}

	for _, o := range x.workloads[b.Namespace] {
		template, _ := api.PodTemplate(o)
		if template == nil || !selector.Matches(labels.Set(template.Labels)) {
			continue
		}

		count, hasAutoscaler := x.minReplicas[o.Key()]
		if count == unknownCount || api.DaemonSet.Is(o) || o.Group() == api.Job.Group {
			return unknownCount, false
		}
		if !hasAutoscaler {
			count = int(quota.CountPods(o))
		}

		pods += count
		isAutoscaled = isAutoscaled || hasAutoscaler
	}
	return pods, isAutoscaled
}
