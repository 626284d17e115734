package pod

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// IDPrefix names the runtime in container IDs.
const IDPrefix = "writ://"

// terminated describes the end of c's latest run.
func terminated(c *container, e runtime.Exit, reason string) *corev1.ContainerStateTerminated {
	switch {
	case reason != "":
	case e.OOMKilled:
		reason = reasonOOMKilled
	case e.Code == 0:
		reason = reasonCompleted
	default:
		reason = reasonError
	}
	return &corev1.ContainerStateTerminated{
		ExitCode: int32(e.Code), Signal: int32(e.Signal), Reason: reason, Message: e.Message,
		StartedAt: metav1.NewTime(c.startedAt), FinishedAt: metav1.NewTime(e.At), ContainerID: c.id,
	}
}

// status describes the pod. Addresses and conditions that are not the agent's
// own stay as they are in the object.
func (m *machine) status(now time.Time) corev1.PodStatus {
	old := m.pod.Status
	start := metav1.NewTime(m.startTime)
	s := corev1.PodStatus{
		Phase: m.phase(), StartTime: &start, PodIP: old.PodIP, PodIPs: old.PodIPs,
		HostIP: old.HostIP, HostIPs: old.HostIPs, NominatedNodeName: old.NominatedNodeName,
		QOSClass: podstate.QOSClass(m.pod), Message: old.Message, Reason: old.Reason, ObservedGeneration: m.observed,
	}
	s.Conditions = m.conditions(old.Conditions, now)
	if r := m.rejection; r != nil {
		s.Reason, s.Message = r.Reason, r.Message
		return s
	}
	for _, c := range m.containers {
		if c.init {
			s.InitContainerStatuses = append(s.InitContainerStatuses, m.containerStatus(c))
		} else {
			s.ContainerStatuses = append(s.ContainerStatuses, m.containerStatus(c))
		}
	}
	if m.eviction != "" {
		s.Reason, s.Message = reasonEvicted, m.eviction
	}
	if cause := m.findDisruption(); cause != "" {
		podstate.MarkDisrupted(&s, corev1.PodReasonTerminationByKubelet, cause, now)
	}
	if m.expired {
		s.Reason, s.Message = reasonDeadline, "the pod was active for longer than its activeDeadlineSeconds"
	}
	return s
}

// phase is the pod's, as Kubernetes words it: Pending until every container
// has been created.
func (m *machine) phase() corev1.PodPhase {
	if m.ended != "" && !slices.ContainsFunc(m.containers, (*container).alive) {
		return m.ended
	}
	if m.pod.DeletionTimestamp != nil && m.gone() {
		if slices.ContainsFunc(m.containers, func(c *container) bool { return !c.init && !c.hasSucceeded() }) {
			return corev1.PodFailed
		}
		return corev1.PodSucceeded
	}
	for _, c := range m.containers {
		if !c.init && c.phase != running && c.state == nil {
			return corev1.PodPending
		}
	}
	return corev1.PodRunning
}

func (m *machine) containerStatus(c *container) corev1.ContainerStatus {
	s := corev1.ContainerStatus{
		Name: c.spec.Name, Image: c.imageRef, ImageID: c.image.ID, ContainerID: c.id,
		RestartCount: c.countRestarts(), Ready: c.ready || c.init && !c.sidecar && c.isInitDone(),
	}
	started := c.started
	s.Started = &started
	switch c.phase {
	case running:
		s.State.Running = &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(c.startedAt)}
		s.LastTerminationState.Terminated = c.state
	case exited:
		s.State.Terminated = c.state
		s.LastTerminationState.Terminated = c.last
	default:
		s.State.Waiting = m.waitingState(c)
		s.LastTerminationState.Terminated = c.state
	}
	return s
}

// waitingState says what a container waits for.
func (m *machine) waitingState(c *container) *corev1.ContainerStateWaiting {
	w := &corev1.ContainerStateWaiting{Reason: c.reason, Message: c.message}
	switch {
	case m.isInterrupted:
		w.Reason = ReasonNodeShutdown
		w.Message = "it starts when its node is back"
	case c.phase == waiting && api.IsHeld(m.pod.Annotations):
		w.Reason = reasonHeld
		w.Message = api.MessageHeld
	case w.Reason != "" && w.Reason != reasonCreating:
	case m.sandboxError != "":
		w.Reason, w.Message = reasonSandbox, m.sandboxError
	default:
		w.Reason = reasonCreating
		if len(m.pod.Spec.InitContainers) > 0 {
			w.Reason = reasonInitWait
		}
		if m.stage == ready && !m.granted {
			w.Message = api.MessageAwaitingGrants
		}
	}
	return w
}

// conditions returns the pod's conditions: the agent's own anew, others as
// they are.
func (m *machine) conditions(old []corev1.PodCondition, now time.Time) []corev1.PodCondition {
	var unready, incomplete []string
	for _, c := range m.containers {
		if c.init && !c.isInitDone() {
			incomplete = append(incomplete, c.spec.Name)
		}
		if (!c.init || c.sidecar) && !c.ready {
			unready = append(unready, c.spec.Name)
		}
	}
	readyReason := ""
	switch {
	case m.ended == corev1.PodSucceeded:
		readyReason = "PodCompleted"
	case m.ended == corev1.PodFailed:
		readyReason = "PodFailed"
	case len(unready) > 0:
		readyReason = "ContainersNotReady"
	}
	podReason := readyReason
	if m.isDraining && m.ended == "" {
		podReason = ReasonNodeShutdown
	}
	for _, gate := range m.pod.Spec.ReadinessGates {
		if podReason == "" && !hasCondition(m.pod, gate.ConditionType) {
			podReason = "ReadinessGatesNotReady"
		}
	}
	initReason := ""
	if len(incomplete) > 0 {
		initReason = "ContainersNotInitialized"
	}
	own := []corev1.PodCondition{
		condition(corev1.PodReadyToStartContainers, m.stage == ready, ""),
		condition(corev1.PodInitialized, initReason == "", initReason),
		condition(corev1.PodReady, podReason == "", podReason),
		condition(corev1.ContainersReady, readyReason == "", readyReason),
		condition(corev1.PodScheduled, true, ""),
	}
	if m.configVersion != "" {
		own = append(own, corev1.PodCondition{Type: api.ConditionConfigUpdated, Status: corev1.ConditionTrue, Message: m.configVersion})
	}
	list := make([]corev1.PodCondition, 0, len(own)+1)
	for _, c := range own {
		c.LastTransitionTime, c.ObservedGeneration = metav1.NewTime(now), m.observed
		switch c.Reason {
		case "ContainersNotInitialized":
			c.Message = fmt.Sprintf("containers with incomplete status: %v", incomplete)
		case "ContainersNotReady":
			c.Message = fmt.Sprintf("containers with unready status: %v", unready)
		}
		if was, ok := m.since[c.Type]; ok && was.Status == c.Status {
			c.LastTransitionTime = was.LastTransitionTime
		}
		m.since[c.Type] = c
		list = append(list, c)
	}
	for _, c := range old {
		if !slices.ContainsFunc(own, func(o corev1.PodCondition) bool { return o.Type == c.Type }) {
			list = append(list, c)
		}
	}
	return list
}

func condition(t corev1.PodConditionType, ok bool, reason string) corev1.PodCondition {
	c := corev1.PodCondition{Type: t, Status: corev1.ConditionFalse, Reason: reason}
	if ok {
		c.Status = corev1.ConditionTrue
	}
	return c
}

// Granted reports whether the object says that the pod's grants are committed.
func Granted(p *corev1.Pod) bool { return hasCondition(p, api.ConditionGranted) }

func hasCondition(p *corev1.Pod, t corev1.PodConditionType) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == t && c.Status == corev1.ConditionTrue
	})
}

// ownConditions are the conditions that the node agent writes.
var ownConditions = []corev1.PodConditionType{
	corev1.PodReadyToStartContainers, corev1.PodInitialized, corev1.PodReady, corev1.ContainersReady, corev1.PodScheduled, api.ConditionConfigUpdated,
}

// Merge returns the status that an object with status old shall get when the
// agent's view is own: others' conditions and the addresses stay.
func Merge(old, own corev1.PodStatus) corev1.PodStatus {
	s := own
	s.PodIP, s.PodIPs = old.PodIP, old.PodIPs
	s.Conditions = nil
	for _, c := range own.Conditions {
		if slices.Contains(ownConditions, c.Type) {
			s.Conditions = append(s.Conditions, c)
		}
	}
	for _, c := range old.Conditions {
		if !slices.Contains(ownConditions, c.Type) {
			s.Conditions = append(s.Conditions, c)
		}
	}
	for _, c := range own.Conditions {
		if c.Type == corev1.DisruptionTarget && c.Reason == corev1.PodReasonTerminationByKubelet {
			podstate.MarkDisrupted(&s, c.Reason, c.Message, c.LastTransitionTime.Time)
		}
	}
	return s
}
