package node

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// exposure identifies a pod under a NoExecute taint.
type exposure struct{ podUID, taintKey string }

// listEvictingTaints returns a node's NoExecute taints, with the one that its
// health implies. The stored health taint is ignored, so that a node has a full
// grace period after the server restarts.
func listEvictingTaints(n *corev1.Node, unreachable bool) []corev1.Taint {
	taints := slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(t corev1.Taint) bool { return t.Effect != corev1.TaintEffectNoExecute || isHealthTaint(t) })
	if unreachable {
		return append(taints, corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute})
	}
	if c := readiness(&n.Status); c != nil && c.Status == corev1.ConditionFalse {
		return append(taints, corev1.Taint{Key: corev1.TaintNodeNotReady, Effect: corev1.TaintEffectNoExecute})
	}
	return taints
}

// evictIntolerant deletes the pods whose toleration of a taint has run out, and
// returns the time until the next one does.
func (r *reconciler) evictIntolerant(ctx context.Context, node string, taints []corev1.Taint) (time.Duration, error) {
	next := affinity.Forever
	if len(taints) == 0 {
		delete(r.exposed, node)
		return next, nil
	}
	pods, err := r.pods(ctx, node)
	if err != nil {
		return 0, err
	}
	now, exposed := r.Now(), map[exposure]time.Time{}
	for _, o := range pods {
		p, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return 0, err
		}
		if p.DeletionTimestamp != nil {
			continue
		}
		for _, taint := range taints {
			key := exposure{string(p.UID), taint.Key}
			since, ok := r.exposed[node][key]
			if !ok {
				since = now
			}
			exposed[key] = since
			if left := r.tolerationLimit(p, &taint) - now.Sub(since); left > 0 {
				next = min(next, left)
				continue
			}
			if err := r.evictTainted(ctx, o, p, &taint); err != nil && !apierrors.IsNotFound(err) {
				return 0, err
			}
			r.Record(ctx, component, o, corev1.EventTypeNormal, "TaintManagerEviction", "Evicted from node "+node+" by taint "+taint.ToString())
			break
		}
	}
	r.exposed[node] = exposed
	return next, nil
}

// evictTainted marks a pod as disrupted and deletes it, in one transaction.
func (r *reconciler) evictTainted(ctx context.Context, o object.Object, p *corev1.Pod, taint *corev1.Taint) error {
	s := p.Status.DeepCopy()
	if !podstate.Ended(p) {
		podstate.MarkDisrupted(s, "DeletionByTaintManager", "the pod does not tolerate the taint "+taint.ToString(), r.Now())
	}
	mark, changed, err := controller.StatusOperation(o, s)
	if err != nil {
		return err
	}
	var ops []api.Operation
	if changed {
		ops = append(ops, mark)
	}
	ops = append(ops, controller.DeleteOperation(o))

	ops[0].ResourceVersion = o.Meta().ResourceVersion // the pod may have gained a toleration
	_, err = r.Client.Transact(ctx, api.Transaction{Operations: ops})
	return err
}

// tolerationLimit returns how long p may stay under a taint.
func (r *reconciler) tolerationLimit(p *corev1.Pod, taint *corev1.Taint) time.Duration {
	limit, ok := affinity.TolerationLimit(&p.Spec, taint)
	if !ok && isHealthTaint(*taint) {
		return r.EvictAfter
	}
	return limit
}

func isHealthTaint(t corev1.Taint) bool {
	return t.Effect == corev1.TaintEffectNoExecute && (t.Key == corev1.TaintNodeUnreachable || t.Key == corev1.TaintNodeNotReady)
}

// syncHealthTaint makes a Node's taints agree with its conditions.
func (r *reconciler) syncHealthTaint(ctx context.Context, key object.Key) error {
	o, err := r.Client.Get(ctx, key)
	if err != nil {
		return err
	}
	n, err := api.Decode[corev1.Node](o)
	if err != nil {
		return err
	}
	want := ""
	if c := readiness(&n.Status); c != nil && c.Status == corev1.ConditionUnknown {
		want = corev1.TaintNodeUnreachable
	} else if c != nil && c.Status == corev1.ConditionFalse {
		want = corev1.TaintNodeNotReady
	}
	taints := slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(t corev1.Taint) bool { return isHealthTaint(t) && t.Key != want })
	if want != "" && !slices.ContainsFunc(taints, isHealthTaint) {
		taints = append(taints, corev1.Taint{Key: want, Effect: corev1.TaintEffectNoExecute, TimeAdded: &metav1.Time{Time: r.Now()}})
	}
	taints = applyConditionTaints(taints, n.Status.Conditions)
	if slices.Equal(taints, n.Spec.Taints) {
		return nil
	}
	n = n.DeepCopy()
	n.Spec.Taints = taints
	if o, err = api.Encode(api.Node, n); err == nil {
		_, err = r.Client.Update(ctx, o)
	}
	return err
}

// isOutOfService reports whether an administrator has declared a node to be off.
// A ready node is evidently not, and confirms the end of its pods itself.
func isOutOfService(n *corev1.Node) bool {
	return !affinity.IsReady(n) && slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService })
}
