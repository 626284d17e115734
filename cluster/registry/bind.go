package registry

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Bind assigns a pod to a node. uid may be empty.
func (c *Client) Bind(ctx context.Context, namespace, name, uid, node string, w WriteOptions) (Outcome, error) {
	return c.one(ctx, func(t *tx) (outcome, error) {
		return t.bind(api.Pod.Key(namespace, name), node, preconditions{uid: uid})
	}, w.DryRun)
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
