package nodeagent

import (
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
)

const (
	runtimePingPeriod = time.Second
	// maxMissedPings lets a restart of the runtime's daemon pass unreported.
	maxMissedPings = 2
)

// conditionSet holds the Node's conditions that keep new work away.
type conditionSet struct {
	mu     sync.Mutex
	active []corev1.NodeCondition
}

func (s *conditionSet) add(t corev1.NodeConditionType, reason, message string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := metav1.Now()
	s.active = append(s.active, corev1.NodeCondition{
		Type: t, Status: corev1.ConditionTrue, Reason: reason, Message: message, LastHeartbeatTime: now, LastTransitionTime: now,
	})
}

func (s *conditionSet) remove(t corev1.NodeConditionType) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.active = slices.DeleteFunc(s.active, func(c corev1.NodeCondition) bool { return c.Type == t })
}

// applyTo makes a status agree with the set, and reports whether that changed it.
func (s *conditionSet) applyTo(status *corev1.NodeStatus) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	var own, others []corev1.NodeCondition
	for _, c := range status.Conditions {
		if c.Type == affinity.NodeRuntimeUnavailable || c.Type == affinity.NodeShuttingDown {
			own = append(own, c)
		} else {
			others = append(others, c)
		}
	}

	status.Conditions = append(others, s.active...)
	return !slices.EqualFunc(own, s.active, func(a, b corev1.NodeCondition) bool { return a.Type == b.Type && a.Status == b.Status })
}

// syncConditions writes n.conditions unless the Node has them.
func (n *node) syncConditions(ctx context.Context) error {
	for {
		next := *n.latest.Load()
		if !n.conditions.applyTo(&next.Status) {
			return nil
		}

		o, err := api.Encode(api.Node, &next)
		if err != nil {
			return err
		}
		if _, err := n.o.Client.UpdateStatus(ctx, o); !apierrors.IsConflict(err) {
			return err
		}

		if _, err := n.refresh(ctx); err != nil {
			return err
		}
	}
}

// watchRuntime reports a runtime whose daemon does not answer. The node stays
// Ready, because its containers keep running.
func (n *node) watchRuntime(ctx context.Context) error {
	daemon, ok := n.o.Runtime.(pinger)
	if !ok {
		return nil
	}

	missed := 0
	for {
		sleep.For(ctx, runtimePingPeriod)
		attempt, cancel := context.WithTimeout(ctx, runtimePingTimeout)
		err := daemon.Ping(attempt)
		cancel()
		if ctx.Err() != nil {
			return ctx.Err()
		}

		if err == nil {
			if missed >= maxMissedPings {
				n.log.Info("the container runtime answers again")
				n.conditions.remove(affinity.NodeRuntimeUnavailable)
				n.renewNow.raise()
			}
			missed = 0
			continue
		}

		missed++
		if missed == maxMissedPings {
			const message = "the container runtime does not answer, so the node takes no new pods; check 'systemctl status containerd'"
			n.log.Warn(message, "error", err.Error())
			n.conditions.add(affinity.NodeRuntimeUnavailable, "RuntimeNotAnswering", message)
			n.renewNow.raise()
		}
	}
}
