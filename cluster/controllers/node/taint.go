package node

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/podstate"
)

// exposure identifies a pod under a NoExecute taint.
type exposure struct{ podUID, taintKey string }

// listEvictingTaints returns a node's NoExecute taints, with the one that its
// health implies.
func listEvictingTaints(n *corev1.Node, unreachable bool) []corev1.Taint {
	taints := slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(t corev1.Taint) bool { return t.Effect != corev1.TaintEffectNoExecute })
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
			if err := r.Client.Delete(ctx, o.Key(), string(p.UID)); err != nil && !apierrors.IsNotFound(err) {
				return 0, err
			}
			r.Record(ctx, component, o, corev1.EventTypeNormal, "TaintManagerEviction", "Evicted from node "+node+" by taint "+taint.ToString())
			break
		}
	}
	r.exposed[node] = exposed
	return next, nil
}

// tolerationLimit returns how long p may stay under a taint.
func (r *reconciler) tolerationLimit(p *corev1.Pod, taint *corev1.Taint) time.Duration {
	limit, ok := affinity.TolerationLimit(&p.Spec, taint)
	if !ok && (taint.Key == corev1.TaintNodeUnreachable || taint.Key == corev1.TaintNodeNotReady) {
		return r.EvictAfter
	}
	return limit
}

// staysOnLostNode reports whether a pod is kept although its node has been
// unreachable for longer than EvictAfter.
func (r *reconciler) staysOnLostNode(o object.Object) bool {
	p, err := api.Decode[corev1.Pod](o)
	return err == nil && p.DeletionTimestamp == nil && !podstate.Ended(p) &&
		r.tolerationLimit(p, &corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}) > r.EvictAfter
}
