package dependency

import (
	"errors"
	"reflect"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// conditionReady on a Dependency means that its target can be used.
const conditionReady = "Ready"

// planStatus brings the status of a Dependency in line with its edge.
func (r *reconciler) planStatus(e access.Edge, nodes api.NodeCounts, restart string) ([]api.Operation, error) {
	was, err := api.Decode[api.Dependency](e.Dependency)
	if err != nil {
		return nil, err
	}
	next := *was
	next.Status.Phase, next.Status.Consent, next.Status.Offer, next.Status.Nodes = e.Phase, e.Consent, e.Offer, nodes
	next.Status.Rotation = was.Annotations[api.AnnotationRotate]
	c := metav1.Condition{
		Type: conditionReady, Status: metav1.ConditionFalse, Reason: e.Reason, Message: e.Message,
		ObservedGeneration: was.Generation,
		LastTransitionTime: metav1.NewTime(r.now().UTC().Truncate(time.Second)),
	}
	if e.Phase == access.Ready {
		c.Status = metav1.ConditionTrue
	}
	next.Status.Conditions = slices.Clone(was.Status.Conditions)
	meta.SetStatusCondition(&next.Status.Conditions, c)

	if restart != "" && was.Spec.HasVariables() {
		c.Type = api.ConditionRestarting
		c.Status = metav1.ConditionTrue
		c.Reason = "VariablesChanged"
		c.Message = restart
		meta.SetStatusCondition(&next.Status.Conditions, c)
	} else {
		meta.RemoveStatusCondition(&next.Status.Conditions, api.ConditionRestarting)
	}

	if equality.Semantic.DeepEqual(next.Status, was.Status) {
		return nil, nil
	}
	return writeStatus(e.Dependency, &next)
}

func writeStatus(live object.Object, next *api.Dependency) (ops []api.Operation, err error) {
	op := precondition(api.ActionUpdateStatus, live)
	op.Object, err = api.Encode(api.DependencyKind, next)
	return []api.Operation{op}, err
}

// planNodeCount updates only the count of nodes in a Dependency's status.
func (r *reconciler) planNodeCount(v *view, u unit, b *batch) error {
	o, declared := v.Get(api.DependencyKind.Key(u.namespace, u.Name))
	if declared && b.wanted[access.NameGrant(o)] {
		return nil // the batch has counted them
	}
	if r.tracker.forget(u); !declared {
		return v.err
	}
	grant, granted := v.Get(api.GrantKind.Key("", access.NameGrant(o)))
	if !granted {
		return v.err
	}
	d, errDependency := api.Decode[api.Dependency](o)
	g, errGrant := api.Decode[api.Grant](grant)
	if err := errors.Join(errDependency, errGrant); err != nil {
		return err
	}
	next := *d
	if next.Status.Nodes = r.countNodes(v, o, g.Spec.Nodes, grant); next.Status.Nodes == d.Status.Nodes || v.err != nil {
		return v.err
	}
	ops, err := writeStatus(o, &next)
	b.statuses = append(b.statuses, ops...)
	return err
}

// countDelay is how long a count waits, after one node's heartbeat, for each other
// node that is behind. Otherwise every node would cost a write of the status.
const countDelay = 50 * time.Millisecond

// countNodes counts the nodes that have applied a Dependency's Grant, which is zero if it
// is about to change. It subscribes the Dependency to the next heartbeat of the others.
func (r *reconciler) countNodes(v *view, dependency object.Object, nodes []string, grant object.Object) api.NodeCounts {
	u := newUnit(dependency.Namespace(), dependency.Kind(), dependency.Name())
	r.tracker.forget(u)
	var revision uint64
	if !grant.IsZero() {
		revision, _ = strconv.ParseUint(grant.Meta().ResourceVersion, 10, 64)
	}
	counts := api.NodeCounts{Total: int32(len(nodes))}
	for _, node := range nodes {
		key := api.Lease.Key(corev1.NamespaceNodeLease, node)
		if !grant.IsZero() && readApplied(v, key) >= revision {
			counts.Applied++
		} else {
			r.tracker.record(u, read{Key: key})
		}
	}
	if behind := counts.Total - counts.Applied; behind > 0 {
		r.tracker.setDelay(u, time.Duration(behind-1)*countDelay)
	}
	return counts
}

func readApplied(v *view, lease object.Key) (revision uint64) {
	if o, ok := v.Get(lease); ok {
		revision, _ = api.ReadAppliedRevision(o.Meta().Annotations)
	}
	return revision
}

// isRecount reports whether a change of a Dependency alters only its count of nodes.
func isRecount(c controller.Change) bool {
	old, now, ok := controller.DecodeUpdate[api.Dependency](c)
	if !ok {
		return false
	}
	recounted := *old
	recounted.ResourceVersion, recounted.ManagedFields, recounted.Status.Nodes = now.ResourceVersion, now.ManagedFields, now.Status.Nodes
	return reflect.DeepEqual(&recounted, now)
}
