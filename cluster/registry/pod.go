package registry

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// allocatePod gives a new pod its QoS class and token volume, and a pod that has
// just got its node an address there.
func (t *tx) allocatePod(k api.Kind, next, live object.Object, tree map[string]any) error {
	pod, err := api.Decode[corev1.Pod](next)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	node := pod.Spec.NodeName
	if !live.IsZero() {
		if was, err := api.Decode[corev1.Pod](live); err != nil || node == was.Spec.NodeName {
			return err
		}
		return t.assignAddress(k, next, tree, node)
	}
	status := child(tree, "status")
	status["qosClass"] = string(podstate.QOSClass(pod))
	t.addTokenVolume(pod, child(tree, "spec"))
	if node == "" {
		return nil
	}
	if _, exists := t.get(api.Node.Key("", node)); exists {
		return t.assignAddress(k, next, tree, node)
	}
	// The node controller binds the pod if the node joins.
	setCondition(status, map[string]any{
		"type": string(corev1.PodScheduled), "status": "False", "reason": corev1.PodReasonUnschedulable,
		"message": fmt.Sprintf("node %q does not exist", node), "lastTransitionTime": t.now.Format(time.RFC3339),
	})
	return nil
}
