package server

import (
	"fmt"
	"time"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/controllers/autoscaler"
	"github.com/writ-dev/writ/cluster/controllers/clusterrole"
	"github.com/writ-dev/writ/cluster/controllers/cronjob"
	"github.com/writ-dev/writ/cluster/controllers/daemonset"
	"github.com/writ-dev/writ/cluster/controllers/dependency"
	"github.com/writ-dev/writ/cluster/controllers/deployment"
	"github.com/writ-dev/writ/cluster/controllers/disruption"
	"github.com/writ-dev/writ/cluster/controllers/endpoint"
	"github.com/writ-dev/writ/cluster/controllers/gc"
	"github.com/writ-dev/writ/cluster/controllers/job"
	"github.com/writ-dev/writ/cluster/controllers/namespace"
	"github.com/writ-dev/writ/cluster/controllers/node"
	"github.com/writ-dev/writ/cluster/controllers/offer"
	"github.com/writ-dev/writ/cluster/controllers/quota"
	"github.com/writ-dev/writ/cluster/controllers/replicaset"
	"github.com/writ-dev/writ/cluster/controllers/statefulset"
	"github.com/writ-dev/writ/cluster/controllers/storage"
	"github.com/writ-dev/writ/cluster/controllers/workflow"
	"github.com/writ-dev/writ/cluster/scheduler"
)

// controllers makes every loop of a control plane. The order means nothing:
// they meet only in the store. usage tells what pods use.
func controllers(env controller.Env, usage autoscaler.Usage, mode access.Options, nodeGrace time.Duration) ([]*controller.Controller, error) {
	var loops []*controller.Controller
	for _, make := range []func(controller.Env) (*controller.Controller, error){
		deployment.New,
		replicaset.New,
		replicaset.NewReplicationController,
		daemonset.New,
		statefulset.New,
		storage.New,
		job.New,
		cronjob.New,
		workflow.New,
		endpoint.New,
		endpoint.NewEndpoints,
		offer.New,
		gc.New,
		namespace.New,
		clusterrole.New,
		disruption.New,
		quota.New,
		func(env controller.Env) (*controller.Controller, error) { return dependency.NewWithOptions(env, mode) },
		newAPIServiceController,
		scheduler.New,
		func(env controller.Env) (*controller.Controller, error) { return autoscaler.New(env, usage) },
		func(env controller.Env) (*controller.Controller, error) {
			return node.New(node.Options{Env: env, GracePeriod: nodeGrace})
		},
	} {
		c, err := make(env)
		if err != nil {
			return nil, fmt.Errorf("create controllers: %w", err)
		}
		loops = append(loops, c)
	}
	return loops, nil
}
