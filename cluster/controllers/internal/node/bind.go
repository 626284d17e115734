package node

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
)

// awaitsAddress reports whether a pod named its node before the node existed.
func awaitsAddress(p *corev1.Pod) bool {
	return p.Status.PodIP == "" && p.DeletionTimestamp == nil && !podstate.Ended(p)
}

// setAddressed returns the previous value.
func (r *reconciler) setAddressed(node string, addressed bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	was := r.addressed[node]
	r.addressed[node] = addressed
	return was
}

// bindWaitingPods gives addresses to the pods that have waited for a node.
func (r *reconciler) bindWaitingPods(ctx context.Context, node string) error {
	if r.setAddressed(node, true) {
		return nil
	}
	pods, err := r.pods(ctx, node)
	for _, o := range pods {
		if p, decodeErr := api.Decode[corev1.Pod](o); decodeErr == nil && awaitsAddress(p) {
			_, bindErr := r.Client.Transact(ctx, api.Transaction{Operations: []api.Operation{{Action: api.ActionBind, Object: o, UID: string(p.UID)}}})
			err = errors.Join(err, bindErr)
		}
	}
	if err != nil {
		r.setAddressed(node, false)
	}
	return err
}
