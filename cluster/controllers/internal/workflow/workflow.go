// Package workflow runs the driver of package cluster/workflow in the server: it
// starts requested and scheduled runs, advances them, and deletes the Jobs of
// deleted Workflows. It is the only writer of a Workflow's status.
package workflow

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/workflow"
)

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	driver := workflow.NewDriver(env.Client, workflow.Options{Schedules: true, Now: env.Now})
	reconcile := func(ctx context.Context, k object.Key) (controller.Result, error) {
		_, err := driver.Get(ctx, k.Namespace, k.Name)
		if apierrors.IsNotFound(err) {
			// With --target kube, a ConfigMap stands for the Workflow and a client drives it.
			if _, err = env.Client.Get(ctx, api.ConfigMap.Key(k.Namespace, api.WorkflowConfigMapPrefix+k.Name)); apierrors.IsNotFound(err) {
				err = driver.DeleteJobs(ctx, k.Namespace, k.Name)
			}
			return controller.Result{}, err
		}
		_, again, err := driver.Advance(ctx, k.Namespace, k.Name)
		return controller.Result{RequeueAfter: again}, err
	}
	labelled := api.ListOptions{LabelSelector: api.LabelWorkflow}
	return controller.New(controller.Options{
		Name: "workflow-controller",
		Env:  env,
		Watches: []controller.Watch{
			{Kind: api.WorkflowKind},
			{Kind: api.Job, ListOptions: labelled, Map: mapToWorkflow},
			{Kind: api.Pod, ListOptions: labelled, Map: mapToWorkflow},
		},
		Reconciler: controller.Func(reconcile),
		Workers:    4,
	})
}

func mapToWorkflow(_ context.Context, c controller.Change) (keys []object.Key) {
	for _, o := range []object.Object{c.Old, c.New} {
		if !o.IsZero() && o.Meta().Labels[api.LabelWorkflow] != "" {
			keys = append(keys, api.WorkflowKind.Key(o.Namespace(), o.Meta().Labels[api.LabelWorkflow]))
		}
	}
	return keys
}
