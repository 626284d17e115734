package storage

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
)

// Writ's scheduler binds a pod together with its claims. kube-scheduler sets the first of
// these annotations on a claim, and waits for the second before it binds the pod.
const (
	selectedNodeAnnotation  = "volume.kubernetes.io/selected-node"
	bindCompletedAnnotation = "pv.kubernetes.io/bind-completed"
)

// findExternalClaims returns the claims of pods that wait for another scheduler.
func findExternalClaims(pods []*corev1.Pod) map[types.NamespacedName]bool {
	claims := map[types.NamespacedName]bool{}
	for _, pod := range pods {
		if !podstate.AwaitsOtherScheduler(pod) {
			continue
		}

		for _, name := range volume.ClaimNames(&pod.Spec) {
			claims[types.NamespacedName{Namespace: pod.Namespace, Name: name}] = true
		}
	}
	return claims
}

func (p *pass) isExternal(c *corev1.PersistentVolumeClaim) bool {
	return p.external[types.NamespacedName{Namespace: c.Namespace, Name: c.Name}]
}

// findSelectedNode returns the existing node that another scheduler has chosen for c, or "".
func (p *pass) findSelectedNode(c *corev1.PersistentVolumeClaim) string {
	name := c.Annotations[selectedNodeAnnotation]
	if p.isExternal(c) && slices.ContainsFunc(p.nodes, func(n *corev1.Node) bool { return n.Name == name }) {
		return name
	}
	return ""
}

func (p *pass) markBound(ctx context.Context, c *corev1.PersistentVolumeClaim) error {
	c = c.DeepCopy()
	metav1.SetMetaDataAnnotation(&c.ObjectMeta, bindCompletedAnnotation, "yes")
	return p.write(ctx, api.ActionUpdate, api.PersistentVolumeClaim, c)
}
