package dependency

import (
	"math"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

// conditionReady is the one condition of a Dependency: its target can be used.
const conditionReady = "Ready"

// statuses brings the status of every Dependency in line with its edge.
func (r *reconciler) statuses(v *view, p access.Policy, grantWrites []api.Operation) ([]api.Operation, error) {
	changing := map[string]bool{}
	for _, op := range grantWrites {
		changing[op.Object.Name()] = true
	}
	var ops []api.Operation
	for _, e := range p.Edges {
		if e.Dependency.IsZero() {
			continue
		}
		was, err := api.Decode[api.Dependency](e.Dependency)
		if err != nil {
			return nil, err
		}
		next := was.DeepCopy()
		next.Status.Phase, next.Status.Consent, next.Status.Offer = e.Phase, e.Consent, e.Offer
		next.Status.Nodes = r.countNodes(v, e, changing[e.Grant])
		c := metav1.Condition{
			Type: conditionReady, Status: metav1.ConditionFalse, Reason: e.Reason, Message: e.Message,
			ObservedGeneration: was.Generation,
			LastTransitionTime: metav1.NewTime(r.now().UTC().Truncate(time.Second)),
		}
		if e.Phase == access.Ready {
			c.Status = metav1.ConditionTrue
		}
		meta.SetStatusCondition(&next.Status.Conditions, c)
		if equality.Semantic.DeepEqual(next.Status, was.Status) {
			continue
		}
		op := precondition(api.ActionUpdateStatus, e.Dependency)
		if op.Object, err = api.Encode(api.DependencyKind, next); err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	return ops, nil
}

// awaitedNode and a node's name stand in readers for that node's Lease.
const awaitedNode = "node/"

// countNodes counts the nodes that have applied an edge's Grant, and subscribes
// the namespace to the next heartbeat of the others.
func (r *reconciler) countNodes(v *view, e access.Edge, changing bool) api.NodeCounts {
	counts := api.NodeCounts{Total: int32(len(e.Spec.Nodes))}
	revision := uint64(math.MaxUint64)
	if grant, ok := v.Get(api.GrantKind.Key("", e.Grant)); ok && !changing {
		revision, _ = strconv.ParseUint(grant.Meta().ResourceVersion, 10, 64)
	}
	for _, node := range e.Spec.Nodes {
		var applied uint64
		if lease, ok := v.Get(api.Lease.Key(corev1.NamespaceNodeLease, node)); ok {
			applied, _ = api.ReadAppliedRevision(lease.Meta().Annotations)
		}
		if applied >= revision {
			counts.Applied++
		} else {
			r.readers.record(e.Spec.ConsumerNamespace, awaitedNode+node)
		}
	}
	return counts
}
