package deploy

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// DescribeStrandedPods returns a warning if a Dependency's consumer has pods that keep the
// old login in their variables, because nothing restarts them. Otherwise it returns "".
func DescribeStrandedPods(ctx context.Context, c api.Client, namespace, name string) string {
	const unknown = "it is unknown whether all pods get the new credentials: "

	d, err := controller.Get[api.Dependency](ctx, c, api.DependencyKind.Key(namespace, name))
	if err != nil {
		return unknown + err.Error()
	}
	if !d.Spec.HasVariables() {
		return ""
	}

	consumer, err := c.Get(ctx, access.ConsumerKey(d))
	if apierrors.IsNotFound(err) {
		return ""
	}
	if err != nil {
		return unknown + err.Error()
	}

	if remedy := findRestartRemedy(consumer); remedy != "" {
		return fmt.Sprintf("the running pods of %s are not restarted, and can no longer log in; %s", consumer.Key(), remedy)
	}
	return ""
}

// findRestartRemedy says how to replace the pods of a workload, or returns "" if a restart does that.
func findRestartRemedy(workload object.Object) string {
	root := reference.Node{Value: workload.Tree()}
	switch {
	case root.Get("spec.paused").Value == true:
		return "resume it with 'kubectl rollout resume'"
	case root.Get("status.active").Value != nil:
		return "delete them, or run the Job again"
	case root.Text("spec.updateStrategy.type") == "OnDelete", api.ReplicaSet.Is(workload):
		return "delete them"
	case api.Pod.Is(workload):
		return "delete it, and apply again"
	}
	return ""
}
