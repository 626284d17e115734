package pod

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// verb is what the worker shall do.
type verb int

const (
	prepareSandbox verb = iota
	removeSandbox
	// withdrawPod waits until nobody is sent to the pod any more.
	withdrawPod
	startContainer
	runPreStop
	// termContainer asks a container to end, killContainer makes it.
	termContainer
	killContainer
)

// action is a verb and its container, where it has one.
type action struct {
	verb      verb
	container *container
}

// step returns what to do now, and when to ask again if nothing happens
// before; the zero time means never.
func (m *machine) step(now time.Time) (todo []action, wake time.Time) {
	at := func(t time.Time) {
		if wake.IsZero() || t.Before(wake) {
			wake = t
		}
	}
	m.conclude()
	m.enforceDeadline(now, at)
	m.replaceImages(now, at)
	if m.isStopping() {
		todo = m.windDown(now, at)
		return todo, wake
	}
	todo = m.stopping(now, at)
	switch m.stage {
	case absent:
		if now.Before(m.sandboxRetry) {
			at(m.sandboxRetry)
			break
		}
		m.stage = preparing
		todo = append(todo, action{verb: prepareSandbox})
	case ready:
		if m.granted && !m.reattaching && !api.IsHeld(m.pod.Annotations) {
			todo = append(todo, m.starting(now, at)...)
		}
	}
	return todo, wake
}

// enforceDeadline fails a pod that has outlived activeDeadlineSeconds.
func (m *machine) enforceDeadline(now time.Time, at func(time.Time)) {
	seconds := m.pod.Spec.ActiveDeadlineSeconds
	if seconds == nil || m.isStopping() {
		return
	}
	if deadline := m.startTime.Add(time.Duration(*seconds) * time.Second); now.Before(deadline) {
		at(deadline)
		return
	}
	m.ended, m.expired = corev1.PodFailed, true
}

// conclude finds out whether the pod has ended by itself.
func (m *machine) conclude() {
	if m.isFinal() {
		return
	}
	failed := false
	for _, c := range m.containers {
		if c.init {
			if !c.sidecar && c.phase == exited && !c.hasSucceeded() {
				m.ended = corev1.PodFailed
				return
			}
			continue
		}
		if c.phase != exited {
			return
		}
		failed = failed || !c.hasSucceeded()
	}
	m.ended = corev1.PodSucceeded
	if failed {
		m.ended = corev1.PodFailed
	}
}

// starting returns the containers whose turn it is.
func (m *machine) starting(now time.Time, at func(time.Time)) []action {
	var todo []action
	for _, c := range m.containers {
		c.passed = c.passed || c.started && !c.stop
		if c.phase == waiting {
			if now.Before(c.retryAt) {
				at(c.retryAt)
				c.showPullBackOff(now, at)
			} else {
				c.phase = starting
				c.run++
				todo = append(todo, action{startContainer, c})
			}
		}
		if c.init && !c.isInitDone() || c.phase == starting && c.lifecycle().PostStart != nil {
			break
		}
	}
	return todo
}

// showPullBackOff turns ErrImagePull into ImagePullBackOff, keeping the cause.
func (c *container) showPullBackOff(now time.Time, at func(time.Time)) {
	if c.reason != reasonPullError {
		return
	}
	if until := c.failedAt.Add(pullErrorShown); now.Before(until) {
		at(until)
		return
	}
	c.reason = reasonPullBackOff
}

// minStopTime is what a container gets after its stop signal if a preStop hook
// or other containers used up the grace period.
const minStopTime = 2 * time.Second

// signalSetupTime is what a container that started late gets to install its signal
// handlers. The kernel discards a signal that PID 1 does not handle yet.
const signalSetupTime = time.Second

// runsPreStop reports whether a container runs a hook before it gets its stop signal.
func (m *machine) runsPreStop(c *container) bool {
	hook := c.lifecycle().PreStop
	if hook == nil {
		return false
	}
	return hook.Sleep == nil || !m.skipsSleep
}

// stopping takes containers through preStop hook, stop signal and kill.
func (m *machine) stopping(now time.Time, at func(time.Time)) []action {
	var todo []action
	for i, c := range m.containers {
		if !c.stop || c.phase != running || c.slain {
			continue
		}
		inGrace, hooked := now.Before(c.killAt), m.runsPreStop(c)
		delayed := (hooked || c.sidecar) && !m.forced
		setUpAt := c.startedAt.Add(signalSetupTime)
		isSettingUp := c.startedLate && now.Before(setUpAt) && setUpAt.Before(c.killAt)

		switch {
		case c.signalled:
		case inGrace && now.Before(m.held):
			at(m.held)
		case inGrace && hooked && !c.preStopDone:
			if !c.preStopBegun {
				c.preStopBegun = true
				todo = append(todo, action{runPreStop, c})
			}
		case inGrace && c.sidecar && m.isStopping() && slices.ContainsFunc(m.containers[i+1:], (*container).alive):
			// A sidecar outlives the containers that started after it.
		case isSettingUp:
			at(setUpAt)
		case inGrace || delayed:
			c.signalled, c.overtime = true, now.Add(minStopTime)
			todo = append(todo, action{termContainer, c})
		}
		switch {
		case inGrace:
			at(c.killAt)
		case delayed && now.Before(c.overtime):
			at(c.overtime)
		default:
			c.slain = true
			todo = append(todo, action{killContainer, c})
		}
	}
	return todo
}

// windDown ends every container, then the sandbox.
func (m *machine) windDown(now time.Time, at func(time.Time)) []action {
	alive := m.stage == preparing || m.reattaching
	for _, c := range m.containers {
		alive = alive || c.alive()
		if m.ended != "" && c.phase == waiting && c.state != nil {
			c.phase = exited // its restart will not come
		}
		if c.phase != running {
			continue
		}
		by := now.Add(gracePeriod(m.pod, nil))
		if m.forced {
			by = now
		} else if m.leaving {
			by = m.leaveBy
		}
		if !m.shutdownBy.IsZero() && m.shutdownBy.Before(by) {
			by = m.shutdownBy
		}
		if !c.stop || by.Before(c.killAt) {
			c.stop, c.killAt = true, by
		}
	}
	todo := m.stopping(now, at)
	if alive && now.Before(m.held) && !m.withdrawing {
		m.withdrawing = true
		todo = append(todo, action{verb: withdrawPod})
	}
	if alive || m.stage == removing || m.stage == removed {
		return todo
	}
	m.stage = removing
	return append(todo, action{verb: removeSandbox})
}

// gone says that nothing of the pod is left and it shall not come back.
func (m *machine) gone() bool { return m.leaving && m.stage == removed }
