package pod

import (
	"cmp"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// Reasons in statuses and events, as in Kubernetes.
const (
	reasonCreating     = "ContainerCreating"
	reasonInitWait     = "PodInitializing"
	reasonCrashLoop    = "CrashLoopBackOff"
	reasonNoImage      = "ErrImageNeverPull"
	reasonConfigError  = "CreateContainerConfigError"
	reasonCompleted    = "Completed"
	reasonError        = "Error"
	reasonOOMKilled    = "OOMKilled"
	reasonStartError   = "StartError"
	reasonUnknown      = podstate.ReasonStatusUnknown
	reasonSandbox      = "FailedCreatePodSandBox"
	reasonPullError    = "ErrImagePull"
	reasonPullBackOff  = "ImagePullBackOff"
	reasonInvalidImage = "InvalidImageName"
	reasonCreateError  = "CreateContainerError"
	reasonDeadline     = "DeadlineExceeded"
	eventFailed        = "Failed"
	eventFailedMount   = "FailedMount"
)

// reasonHeld is why a container of a pod with api.AnnotationHeld waits.
const reasonHeld = "HeldAfterRestore"

// Back-off of restarts: the first comes at once, the second after backoffBase,
// doubling up to backoffMax; a run of backoffReset makes the next one the first
// again.
const (
	backoffBase  = 10 * time.Second
	backoffMax   = 5 * time.Minute
	backoffReset = 10 * time.Minute
	// Back-off of what is missing: an image or a ConfigMap may come any moment.
	retryBase = time.Second
	retryMax  = 15 * time.Second
	// Back-off of pulls, up to backoffMax. The status says ErrImagePull for
	// pullErrorShown, then ImagePullBackOff.
	pullBase       = 5 * time.Second
	pullErrorShown = 2 * time.Second
)

// phase is where a container is.
type phase int

const (
	waiting phase = iota
	starting
	running
	exited
)

// stage is where the sandbox is.
type stage int

const (
	absent stage = iota
	preparing
	ready
	removing
	removed
)

// container is the state of one container.
type container struct {
	spec *corev1.Container
	// A sidecar is an init container that keeps running. It has passed once it
	// has started in this sandbox, even if it restarts later.
	init, sidecar, passed bool
	phase                 phase
	// run counts the runs begun. The restart count omits the first run, discountedRuns more,
	// and the run after resumedAfter unless that is 0.
	run, discountedRuns, resumedAfter int
	// crashes counts ends since the last long run, and failures failed
	// attempts to start in a row.
	crashes, failures int
	// pullError is why the last pull failed, until one succeeds.
	pullError string
	// reason and message say why it waits, retryAt until when.
	reason, message   string
	failedAt, retryAt time.Time
	id                string
	image             runtime.ImageInfo
	startedAt         time.Time
	// state is how the latest run ended, last how the one before did.
	state, last *corev1.ContainerStateTerminated
	// started and ready are the verdicts of the probes.
	started, ready bool
	termination
	imageChange
}

// termination is how far the stopping of a run has come.
type termination struct {
	// stop says that the run should end, with grace until killAt.
	stop                      bool
	killAt                    time.Time
	signalled, slain          bool
	preStopBegun, preStopDone bool
	// startedLate means that the pod was already stopping when this run started.
	startedLate bool
	// overtime postpones the kill of a container whose stop signal was delayed.
	overtime time.Time
}

func (c *container) lifecycle() corev1.Lifecycle { return valueOf(c.spec.Lifecycle) }

// isInitDone reports whether an init container lets the next container start.
func (c *container) isInitDone() bool {
	if c.sidecar {
		return c.passed
	}
	return c.phase == exited && c.hasSucceeded()
}

// alive says that a process may exist.
func (c *container) alive() bool { return c.phase == starting || c.phase == running }

// machine is the state of a pod. Its methods take what happened; step says
// what to do.
type machine struct {
	pod        *corev1.Pod
	stage      stage
	granted    bool
	containers []*container
	// configVersion is the api.AnnotationConfigVersion that the pod's files have.
	configVersion string

	// reattaching holds back starts and probes until an adopted sandbox is connected.
	reattaching     bool
	sandboxError    string
	sandboxRetry    time.Time
	sandboxFailures int

	startTime time.Time
	// leaving says that the pod must stop: it is deleted or the agent ends.
	leaving bool
	leaveBy time.Time
	// shutdownBy is when the node's shutdown kills the containers; zero without one.
	shutdownBy time.Time
	// isInterrupted means that the shutdown found the pod neither deleted nor ended.
	isInterrupted bool
	// isDraining makes the pod unready, whatever its containers are.
	isDraining bool
	// skipsSleep makes containers stop without a preStop hook that only sleeps.
	skipsSleep bool
	// forced means that there is no grace period, and so no overtime.
	forced bool
	// held is until when the containers of a deleted pod are not asked to end,
	// because others may still be sent to them; the zero time when they may be.
	held time.Time
	// withdrawing says that the worker sees to that.
	withdrawing bool
	// ended is the final phase, once reached.
	ended corev1.PodPhase
	// expired means that activeDeadlineSeconds ended the pod.
	expired bool
	// eviction is why the node evicted the pod, if it did.
	eviction string
	// rejection is the status of a pod that failed before it had containers.
	rejection *corev1.PodStatus
	// observed is the latest generation that has been acted on.
	observed int64
	since    map[corev1.PodConditionType]corev1.PodCondition
}

// newMachine takes up a pod, which may have run under an earlier agent: its
// containers ended with that agent.
func newMachine(p *corev1.Pod, now time.Time) *machine { return restoreMachine(p, remains{}, now) }

// restoreMachine is newMachine for a pod of which something may be left.
func restoreMachine(p *corev1.Pod, left remains, now time.Time) *machine {
	m := &machine{pod: p, observed: p.Status.ObservedGeneration, startTime: now, since: map[corev1.PodConditionType]corev1.PodCondition{}}
	if t := p.Status.StartTime; t != nil {
		m.startTime = t.Time
	}
	for i := range p.Spec.InitContainers {
		spec := &p.Spec.InitContainers[i]
		sidecar := valueOf(spec.RestartPolicy) == corev1.ContainerRestartPolicyAlways
		m.containers = append(m.containers, &container{spec: spec, init: true, sidecar: sidecar})
	}
	for i := range p.Spec.Containers {
		m.containers = append(m.containers, &container{spec: &p.Spec.Containers[i]})
	}
	for _, c := range p.Status.Conditions {
		m.since[c.Type] = c
	}
	if ph := p.Status.Phase; ph == corev1.PodSucceeded || ph == corev1.PodFailed {
		m.ended, m.stage = ph, removed
	}
	if m.ended == corev1.PodFailed && len(p.Status.ContainerStatuses) == 0 {
		m.rejection = &p.Status
	}
	if p.Status.Reason == reasonEvicted {
		m.evict(p.Status.Message)
	}
	m.resume(left, now)
	m.update(p, now)
	m.conclude()
	if left.sandbox {
		m.adoptSandbox()
	} else {
		m.resetInit()
	}
	return m
}

// resetInit makes completed init containers run again: what they prepared was
// lost with the previous sandbox. That loss does not count as a crash.
func (m *machine) resetInit() {
	for _, c := range m.containers {
		c.crashes = 0
		if m.isStopping() {
			c.passed = c.state != nil
		} else if c.init {
			c.phase = waiting
		}
	}
}

// isStopping reports whether no container will start again under this worker.
func (m *machine) isStopping() bool { return m.isFinal() || m.isInterrupted }

// isFinal reports whether the restart policy no longer applies.
func (m *machine) isFinal() bool { return m.leaving || m.ended != "" }

// resume takes over what the status says of earlier runs.
func (m *machine) resume(left remains, now time.Time) {
	statuses := map[string]corev1.ContainerStatus{}
	for _, s := range append(m.pod.Status.InitContainerStatuses, m.pod.Status.ContainerStatuses...) {
		statuses[s.Name] = s
	}
	for _, c := range m.containers {
		s := statuses[c.spec.Name]
		c.image = runtime.ImageInfo{ID: s.ImageID}
		c.id, c.last = s.ContainerID, s.LastTerminationState.Terminated
		c.run, c.imageRef = int(s.RestartCount), cmp.Or(s.Image, c.spec.Image)
		switch {
		case m.adoptContainer(c, s, left):
		case s.State.Terminated != nil:
			c.run++
			c.phase, c.state = exited, s.State.Terminated
			m.settle(c, now)
		case s.State.Running != nil:
			c.run++
			c.startedAt = s.State.Running.StartedAt.Time
			m.exit(c, runtime.Exit{Code: 137, At: now, Message: "its machine was reset, or its node agent stopped"}, reasonUnknown, now)
		case c.last != nil || c.run > 0:
			c.run++
			c.state, c.last = c.last, nil
		}
	}
}

// maxHold bounds how long a deleted pod waits until nobody is sent to it any more.
const maxHold = 10 * time.Second

// update takes a newer version of the object.
func (m *machine) update(p *corev1.Pod, now time.Time) {
	m.pod = p
	m.noteImages(now)
	if p.DeletionTimestamp == nil {
		return
	}
	grace := time.Duration(0)
	if g := p.DeletionGracePeriodSeconds; g != nil {
		grace = time.Duration(*g) * time.Second
	}
	if !m.leaving && grace > 0 {
		// Half of the time at least is the containers' own.
		m.held = now.Add(min(maxHold, grace/2))
	}
	m.leave(grace, now)
}

// withdrawn says that nobody is sent to the pod any more, or need not be waited for.
func (m *machine) withdrawn() { m.held = time.Time{} }

// leave makes the pod stop within grace. Only ever sooner.
func (m *machine) leave(grace time.Duration, now time.Time) {
	by := now.Add(grace)
	m.forced = m.forced || grace == 0
	if m.leaving && !by.Before(m.leaveBy) {
		return
	}
	m.leaving, m.leaveBy = true, by
}

// sandboxUp takes the end of preparing.
func (m *machine) sandboxUp(err error, now time.Time) {
	if err == nil {
		m.stage, m.sandboxError = ready, ""
		return
	}
	m.stage, m.sandboxError = absent, err.Error()
	m.sandboxRetry = now.Add(backoff(retryBase, retryMax, m.sandboxFailures))
	m.sandboxFailures++
}

// sandboxDown takes the end of removing.
func (m *machine) sandboxDown() { m.stage = removed }

// up takes a started container.
func (m *machine) up(c *container, info runtime.ImageInfo, now time.Time) {
	c.phase, c.startedAt, c.image, c.failures = running, now, info, 0
	c.reason, c.message = "", ""
	c.startedLate = m.isStopping()

	// Without a probe there is nothing to wait for.
	c.started = c.spec.StartupProbe == nil
	c.ready = c.started && c.spec.ReadinessProbe == nil
}

// missing takes a container that could not be started for want of something
// that may come; it is no run.
func (m *machine) missing(c *container, reason, message string, now time.Time) {
	c.phase, c.reason, c.message = waiting, reason, message
	c.retryAt = now.Add(backoff(retryBase, retryMax, c.failures))
	if reason == reasonPullError {
		c.retryAt, c.pullError = now.Add(backoff(pullBase, backoffMax, c.failures)), message
	}
	c.failedAt = now
	c.failures++
	c.run--
}

// setProgress shows the progress of a pull; an empty message means success.
func (m *machine) setProgress(c *container, message string) {
	if message == "" {
		c.pullError = ""
	}
	if c.pullError != "" {
		message += "; the last attempt failed: " + c.pullError
	}
	if c.phase == starting {
		c.reason, c.message = reasonCreating, message
	}
}

// exit takes the end of a run and decides about the next.
func (m *machine) exit(c *container, e runtime.Exit, reason string, now time.Time) {
	if e.At.IsZero() {
		e.At = now
	}
	c.last = c.state
	c.state = terminated(c, e, reason)
	c.phase, c.ready, c.started = exited, false, false
	c.termination = termination{}
	if !c.startedAt.IsZero() && now.Sub(c.startedAt) >= backoffReset {
		c.crashes = 0
	}
	m.settle(c, now)
}

// settle makes an ended container wait for its next run, if it gets one.
func (m *machine) settle(c *container, now time.Time) {
	replaced := c.replaced
	c.replaced = false
	if m.isFinal() || !replaced && !m.restarts(c) {
		return
	}
	c.phase, c.reason, c.message = waiting, reasonCreating, ""
	if c.wasShutDown() {
		return
	}
	if c.crashes > 0 {
		delay := backoff(backoffBase, backoffMax, c.crashes-1)
		c.retryAt = now.Add(delay)
		c.reason = reasonCrashLoop
		c.message = fmt.Sprintf("back-off %s restarting failed container=%s pod=%s_%s(%s)",
			delay, c.spec.Name, m.pod.Name, m.pod.Namespace, m.pod.UID)
	}
	c.crashes++
}

// restarts applies the restart policy to how c ended.
func (m *machine) restarts(c *container) bool {
	if c.sidecar {
		return true
	}
	switch m.pod.Spec.RestartPolicy {
	case corev1.RestartPolicyNever:
		return false
	case corev1.RestartPolicyOnFailure:
		if c.wasShutDown() {
			return !isOwnedByJob(m.pod) // a Job can replace it on another node
		}
		return !c.hasSucceeded()
	}
	return !c.init || !c.hasSucceeded()
}

// kill ends a run because of a failed probe or hook; the restart policy goes on.
func (m *machine) kill(c *container, grace time.Duration, now time.Time) {
	if c.phase == running && !c.stop {
		c.stop, c.killAt, c.ready = true, now.Add(grace), false
	}
}

// backoff is base doubled n times, at most limit.
func backoff(base, limit time.Duration, n int) time.Duration {
	for range n {
		if base *= 2; base >= limit {
			return limit
		}
	}
	return base
}
