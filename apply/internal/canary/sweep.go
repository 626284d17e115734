package canary

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	sweeperName   = "canary"
	sweepInterval = 2 * time.Second
)

// sweeper ends the canaries whose heartbeat has stopped. It has more rights than those who
// can write its input, so it reads no release and restores only a template that is running.
type sweeper struct {
	controller.Env
	// seen needs no lock, since there is one worker.
	seen map[object.Key]sighting
}

// sighting is when the sweeper first saw a heartbeat. The writer's clock does not matter.
type sighting struct {
	heartbeat string
	at        time.Time
}

// NewSweeper returns the controller that ends abandoned canaries.
func NewSweeper(env controller.Env) (*controller.Controller, error) {
	s := &sweeper{Env: env.WithDefaults(), seen: map[object.Key]sighting{}}
	return controller.New(controller.Options{
		Name: sweeperName, Env: s.Env, Reconciler: controller.Func(s.reconcile),
		Watches: []controller.Watch{{Kind: api.Deployment, LabelSelector: api.LabelCanaryHeartbeat}},
	})
}

func (s *sweeper) reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	live, err := request.Get(ctx, s.Client, k)
	if err != nil || ReadState(live) == nil || live.Meta().Labels[api.LabelCanaryHeartbeat] == "" || IsRestored(live) {
		delete(s.seen, k) // an outage stops heartbeats too
		return controller.Result{}, err
	}

	if heartbeat := live.Meta().Labels[api.LabelCanaryHeartbeat]; heartbeat != s.seen[k].heartbeat {
		s.seen[k] = sighting{heartbeat: heartbeat, at: s.Now()}
	}
	if s.Now().Sub(s.seen[k].at) >= MaxSilence {
		err = s.endCanary(ctx, live)
	}
	return controller.Result{RequeueAfter: sweepInterval}, err
}

func (s *sweeper) endCanary(ctx context.Context, live object.Object) error {
	sets, err := ListSets(ctx, s.Client, live)
	if err != nil {
		return err
	}
	if !isRunning(ReadState(live).FindStable(sets)) {
		return fmt.Errorf("the abandoned canary of %s has no old pods to return to; apply or roll back its release", live.Key())
	}

	if _, err := End(ctx, s.Client, live); err != nil {
		return err
	}
	message := fmt.Sprintf("the new pods were removed, because no apply has checked them for %s; apply again to repeat the canary", MaxSilence)
	s.Record(ctx, sweeperName, live, corev1.EventTypeWarning, "CanaryAbandoned", message)
	return nil
}
