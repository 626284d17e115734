package pod

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
)

// ReasonNodeShutdown marks a container that was stopped with its node. Whatever its
// exit code, it has neither completed nor crashed.
const ReasonNodeShutdown = podstate.ReasonNodeShutdown

// ComputeStopGrace returns the pod's grace period. limitStopGrace bounds it unless
// the machine shuts down.
func (w *Worker) ComputeStopGrace(isMachineShutdown bool) time.Duration {
	grace := gracePeriod(w.pod, nil)
	if isMachineShutdown {
		return grace
	}
	return min(grace, limitStopGrace(w.pod))
}

// LeaveServices makes the pod unready for good. It waits until no traffic is sent to
// it, at most as long as a deletion with that grace period does.
func (w *Worker) LeaveServices(ctx context.Context, grace time.Duration) {
	w.send(func(m *machine) { m.isDraining = true })

	ctx, cancel := context.WithTimeout(ctx, min(maxHold, grace/2))
	defer cancel()
	w.o.Withdraw(ctx)
}

// SkipPreStopSleep makes the pod stop without running preStop hooks that only sleep.
// They wait for traffic to move to other pods, which is pointless if all pods stop.
func (w *Worker) SkipPreStopSleep() {
	w.send(func(m *machine) { m.skipsSleep = true })
}

// ShutDown stops the pod's containers as a deletion does, and waits for that. The next
// worker starts them again, if the restart policy allows.
func (w *Worker) ShutDown(ctx context.Context, grace time.Duration) {
	w.send(func(m *machine) {
		if own := gracePeriod(w.pod, nil); grace < own && m.stage == ready {
			w.log.Info("shorten grace period for the shutdown", "from", own.String(), "to", grace.Round(time.Second).String())
		}
		m.shutDown(grace, w.o.Now())
	})

	select {
	case <-w.stopped:
	case <-ctx.Done():
	case <-time.After(grace + minStopTime + endTimeout):
		w.log.Warn("the pod has not stopped after its grace period; check the container runtime")
	}
}

// shutDown stops the containers within grace, without ending the pod.
func (m *machine) shutDown(grace time.Duration, now time.Time) {
	m.isDraining = true
	m.isInterrupted = m.isInterrupted || !m.isFinal()
	m.shutdownBy = now.Add(grace)
}

// hasSucceeded reports whether the latest run that ended did its work.
func (c *container) hasSucceeded() bool {
	return c.state != nil && c.state.ExitCode == 0 && !c.wasShutDown()
}

func (c *container) wasShutDown() bool {
	return c.state != nil && c.state.Reason == ReasonNodeShutdown
}

func isOwnedByJob(p *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(p)
	return owner != nil && owner.Kind == api.Job.Kind
}
