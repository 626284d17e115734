package registry

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
)

// Bind assigns a pod to a node. uid may be empty.
func (c *Client) Bind(ctx context.Context, namespace, name, uid, node string, w WriteOptions) (Outcome, error) {
	return c.one(ctx, func(t *tx) (outcome, error) {
		key := api.Pod.Key(namespace, name)
		if err := t.checkVolumesAtRest(key); err != nil {
			return outcome{}, err
		}
		return t.bind(key, node, preconditions{uid: uid})
	}, w.DryRun)
}

// checkVolumesAtRest keeps another scheduler from binding a pod to the node that its volume is leaving.
func (t *tx) checkVolumesAtRest(key object.Key) error {
	pod := access.Find[corev1.Pod](view{t}, key)
	if pod == nil {
		return nil
	}

	for _, name := range volume.ClaimNames(&pod.Spec) {
		claim := access.Find[corev1.PersistentVolumeClaim](view{t}, api.PersistentVolumeClaim.Key(key.Namespace, name))
		if claim == nil {
			continue
		}

		v := access.Find[corev1.PersistentVolume](view{t}, api.PersistentVolume.Key("", claim.Spec.VolumeName))
		if volume.IsBound(v, claim) && volume.MoveTarget(v) != "" {
			return conflict(api.Pod, key.Name, fmt.Sprintf("the volume of claim %s is moving to node %s", name, volume.MoveTarget(v)))
		}
	}
	return nil
}

func (t *tx) bindOperation(o object.Object, p preconditions) (outcome, error) {
	if api.Pod.Is(o) {
		if pod, err := api.Decode[corev1.Pod](o); err == nil && pod.Spec.NodeName != "" {
			return t.bind(o.Key(), pod.Spec.NodeName, p)
		}
	}
	return outcome{}, apierrors.NewBadRequest("the object of a bind must be a Pod with spec.nodeName")
}

func (t *tx) bind(key object.Key, node string, p preconditions) (outcome, error) {
	live, ok := t.get(key)
	if !ok {
		return outcome{}, notFound(api.Pod, key.Name)
	}
	if err := t.check(api.Pod, live, p); err != nil {
		return outcome{}, err
	}
	tree := live.Tree()
	delete(metadata(tree), "resourceVersion")
	spec := child(tree, "spec")
	// A pod that named its node before the node joined still needs an address.
	if was, _ := spec["nodeName"].(string); was != "" && (was != node || child(tree, "status")["podIP"] != nil) {
		return outcome{}, conflict(api.Pod, key.Name, fmt.Sprintf("pod %s is already assigned to node %q", key.Name, was))
	}
	spec["nodeName"] = node
	delete(child(tree, "status"), "nominatedNodeName")
	if err := t.assignAddress(api.Pod, live, tree, node); err != nil {
		return outcome{}, err
	}
	next, err := object.FromTree(tree)
	if err != nil {
		return outcome{}, apierrors.NewInternalError(err)
	}
	if err := t.judge(api.Pod, SubBinding, next, live); err != nil {
		return outcome{}, err
	}
	t.stage(key, next)
	return outcome{key: key, object: next}, nil
}
