// Package controllers starts the control loops of Writ's cluster. Each is a level-triggered
// reconciler in a package of its own, and they meet only in the store.
package controllers

import (
	"fmt"
	"time"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/controllers/internal/autoscaler"
	"github.com/writ-dev/writ/cluster/controllers/internal/clusterrole"
	"github.com/writ-dev/writ/cluster/controllers/internal/cronjob"
	"github.com/writ-dev/writ/cluster/controllers/internal/daemonset"
	"github.com/writ-dev/writ/cluster/controllers/internal/dependency"
	"github.com/writ-dev/writ/cluster/controllers/internal/deployment"
	"github.com/writ-dev/writ/cluster/controllers/internal/disruption"
	"github.com/writ-dev/writ/cluster/controllers/internal/endpoint"
	"github.com/writ-dev/writ/cluster/controllers/internal/gc"
	"github.com/writ-dev/writ/cluster/controllers/internal/job"
	"github.com/writ-dev/writ/cluster/controllers/internal/namespace"
	"github.com/writ-dev/writ/cluster/controllers/internal/node"
	"github.com/writ-dev/writ/cluster/controllers/internal/offer"
	"github.com/writ-dev/writ/cluster/controllers/internal/quota"
	"github.com/writ-dev/writ/cluster/controllers/internal/replicaset"
	"github.com/writ-dev/writ/cluster/controllers/internal/statefulset"
	"github.com/writ-dev/writ/cluster/controllers/internal/storage"
	"github.com/writ-dev/writ/cluster/controllers/internal/workflow"
	"github.com/writ-dev/writ/cluster/scheduler"
)

// Options are the settings of the controllers.
type Options struct {
	Env controller.Env
	// Usage tells the autoscaler what pods use.
	Usage  autoscaler.Usage
	Access access.Options
	// NodeGracePeriod is how long a node may be unreachable before it counts as not ready.
	NodeGracePeriod time.Duration
	// RootCA, if set, is published in every namespace.
	RootCA []byte
}

// A Constructor makes one controller.
type Constructor = func(controller.Env) (*controller.Controller, error)

// New returns the controllers, which the caller runs.
func New(o Options) (loops []*controller.Controller, _ error) {
	for name, construct := range listConstructors(o) {
		loop, err := construct(o.Env)
		if err != nil {
			return nil, fmt.Errorf("create the controller %s: %w", name, err)
		}
		loops = append(loops, loop)
	}
	return loops, nil
}

// Select returns some controllers with their default settings, for tests.
func Select(names ...string) (selected []Constructor) {
	for _, name := range names {
		selected = append(selected, listConstructors(Options{})[name])
	}
	return selected
}

func listConstructors(o Options) map[string]Constructor {
	all := map[string]Constructor{
		"autoscaler":  func(env controller.Env) (*controller.Controller, error) { return autoscaler.New(env, o.Usage) },
		"clusterrole": clusterrole.New,
		"cronjob":     cronjob.New,
		"daemonset":   daemonset.New,
		"dependency": func(env controller.Env) (*controller.Controller, error) {
			return dependency.NewWithOptions(env, o.Access)
		},
		"deployment": deployment.New,
		"disruption": disruption.New,
		"endpoints":  endpoint.NewEndpoints,
		"gc":         gc.New,
		"job":        job.New,
		"namespace":  namespace.New,
		"node": func(env controller.Env) (*controller.Controller, error) {
			return node.New(node.Options{Env: env, GracePeriod: o.NodeGracePeriod})
		},
		"offer":       offer.New,
		"quota":       quota.New,
		"replicaset":  replicaset.New,
		"replication": replicaset.NewReplicationController,
		"scheduler":   scheduler.New,
		"slices":      endpoint.New,
		"statefulset": statefulset.New,
		"storage":     storage.New,
		"workflow":    workflow.New,
	}
	if o.RootCA != nil {
		all["root-ca"] = func(env controller.Env) (*controller.Controller, error) {
			return namespace.NewRootCAPublisher(env, o.RootCA)
		}
	}
	return all
}
