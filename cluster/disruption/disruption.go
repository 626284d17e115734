// Package disruption says how many pods of an application may be taken away at
// once, as PodDisruptionBudgets have it. It is pure. The registry asks it inside
// of the transaction that evicts a pod and writes the answer into the budget's
// status there: so two evictions never spend the same allowance.
package disruption

import (
	"encoding/json"
	"iter"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// State is where pods and their workloads are. An empty namespace means all.
type State interface {
	Get(k object.Key) (object.Object, bool)
	List(group, kind, namespace string) iter.Seq[object.Object]
}

// labelFinder is a State with an index by labels.
type labelFinder interface {
	// FindLabelled returns at least the objects that have all of the labels.
	FindLabelled(k api.Kind, namespace string, labels map[string]string) []object.Object
}

// Covers reports whether a budget is about a pod with these labels.
func Covers(b *policyv1.PodDisruptionBudget, namespace string, podLabels map[string]string) bool {
	if b.Namespace != namespace || b.Spec.Selector == nil {
		return false
	}
	s, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	return err == nil && s.Matches(labels.Set(podLabels))
}

// Healthy pods are ready and here to stay.
func Healthy(p *corev1.Pod) bool {
	return p.DeletionTimestamp == nil && podstate.IsReady(p)
}

// Guards reports whether a budget has a say in the eviction of a pod that is not
// healthy. It has one only when it asks for that: else an application that cannot
// become healthy would keep its node from ever being drained.
func Guards(b *policyv1.PodDisruptionBudget) bool {
	return b.Spec.UnhealthyPodEvictionPolicy != nil && *b.Spec.UnhealthyPodEvictionPolicy == policyv1.IfHealthyBudget
}

// listCandidates yields at least the pods that a budget covers.
func listCandidates(s State, b *policyv1.PodDisruptionBudget) iter.Seq[object.Object] {
	if finder, ok := s.(labelFinder); ok && b.Spec.Selector != nil && len(b.Spec.Selector.MatchLabels) > 0 {
		return slices.Values(finder.FindLabelled(api.Pod, b.Namespace, b.Spec.Selector.MatchLabels))
	}
	return s.List("", api.Pod.Kind, b.Namespace)
}

// DisruptedTimeout is how long an entry of status.disruptedPods counts, if its pod
// is not deleted by then.
const DisruptedTimeout = 2 * time.Minute

// Status works out a budget's status.
func Status(s State, b *policyv1.PodDisruptionBudget, now time.Time) policyv1.PodDisruptionBudgetStatus {
	pods, healthy := 0, 0
	disrupted := map[string]metav1.Time{}
	workloads := map[object.Key]int{} // replicas, or pods where nobody says
	owners := map[string]workload{}   // by the UID of a pod's controller
	for o := range listCandidates(s, b) {
		p, err := api.Decode[corev1.Pod](o)
		if err != nil || !Covers(b, o.Namespace(), p.Labels) || podstate.Ended(p) {
			continue
		}
		pods++
		if since, ok := b.Status.DisruptedPods[p.Name]; ok && p.DeletionTimestamp == nil && now.Sub(since.Time) < DisruptedTimeout {
			disrupted[p.Name] = since
		} else if Healthy(p) {
			healthy++
		}
		owner := o.Meta().UID
		if c := o.Controller(); c != nil {
			owner = c.UID
		}
		w, known := owners[owner]
		if !known {
			w = workloadOf(s, o)
			owners[owner] = w
		}
		if workloads[w.key]++; w.replicas >= 0 {
			workloads[w.key] = w.replicas
		}
	}
	expected := 0
	for _, n := range workloads {
		expected += n
	}
	if b.Spec.MaxUnavailable == nil && b.Spec.MinAvailable != nil && b.Spec.MinAvailable.Type == intstr.Int {
		expected = pods
	}
	desired := CountDesired(b.Spec, expected)
	out := policyv1.PodDisruptionBudgetStatus{
		ObservedGeneration: b.Generation, ExpectedPods: int32(expected), DesiredHealthy: int32(desired), CurrentHealthy: int32(healthy),
		DisruptionsAllowed: int32(max(0, healthy-desired)),
	}
	if len(disrupted) > 0 {
		out.DisruptedPods = disrupted
	}
	if expected == 0 {
		out.DisruptionsAllowed = 0
	}
	out.Conditions = []metav1.Condition{condition(b, out.DisruptionsAllowed > 0, now)}
	return out
}

// CountDesired returns how many of the expected pods a budget requires to stay healthy.
func CountDesired(spec policyv1.PodDisruptionBudgetSpec, expected int) int {
	if spec.MaxUnavailable != nil {
		return max(0, expected-scaled(spec.MaxUnavailable, expected))
	}
	return scaled(spec.MinAvailable, expected)
}

func condition(b *policyv1.PodDisruptionBudget, allowed bool, now time.Time) metav1.Condition {
	c := metav1.Condition{Type: policyv1.DisruptionAllowedCondition, Status: metav1.ConditionFalse, Reason: policyv1.InsufficientPodsReason,
		ObservedGeneration: b.Generation, LastTransitionTime: metav1.NewTime(now)}
	if allowed {
		c.Status, c.Reason = metav1.ConditionTrue, policyv1.SufficientPodsReason
	}
	for _, was := range b.Status.Conditions {
		if was.Type == c.Type && was.Status == c.Status {
			c.LastTransitionTime = was.LastTransitionTime
		}
	}
	return c
}

// scaled is a number, or a percentage of all, rounded up.
func scaled(n *intstr.IntOrString, all int) int {
	v, err := intstr.GetScaledValueFromIntOrPercent(n, all, true)
	if err != nil {
		return 0 // it was validated
	}
	return v
}

// workload is the last controller above a pod, and how many replicas that is to
// have; -1 when it does not say.
type workload struct {
	key      object.Key
	replicas int
}

func workloadOf(s State, o object.Object) workload {
	out := workload{o.Key(), -1}
	for range 8 {
		ref := o.Controller()
		if ref == nil {
			break
		}
		gv, err := schema.ParseGroupVersion(ref.APIVersion)
		if err != nil {
			break
		}
		owner, ok := s.Get(object.Key{Group: gv.Group, Kind: ref.Kind, Namespace: o.Namespace(), Name: ref.Name})
		if !ok || owner.Meta().UID != ref.UID {
			break
		}
		o, out.key = owner, owner.Key()
		var w struct {
			Spec struct{ Replicas *int }
		}
		if json.Unmarshal(owner.JSON(), &w) == nil && w.Spec.Replicas != nil {
			out.replicas = *w.Spec.Replicas
		}
	}
	return out
}
