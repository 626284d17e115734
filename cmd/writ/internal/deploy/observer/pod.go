package observer

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/internal/podstate"
)

func (e *entry) describePod(pod *corev1.Pod, node string, now time.Time) {
	e.isLocal = pod.Spec.NodeName == node
	e.isScheduled = pod.Spec.NodeName != ""
	e.usesHostNetwork = pod.Spec.HostNetwork
	e.lacksLabels = pod.Labels[access.LabelWorkload] == ""
	if e.isLocal {
		e.probePorts = listProbePorts(pod)
	}

	if !e.usesHostNetwork {
		for _, ip := range pod.Status.PodIPs {
			e.addAddress(ip.IP)
		}
	}

	e.from = pod.CreationTimestamp.Time
	if pod.Status.StartTime != nil {
		e.from = pod.Status.StartTime.Time
	}

	if podstate.Ended(pod) {
		e.until = now
		if exit := findLastExit(pod); !exit.IsZero() {
			e.hasRun = true
			e.until = exit.Add(time.Second) // the API rounds down
		}
	}
}

// findLastExit returns zero if no container has exited. podstate.EndTime is too late,
// since conditions change after the address is released.
func findLastExit(pod *corev1.Pod) time.Time {
	var last time.Time
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if exit := c.State.Terminated; exit != nil && exit.FinishedAt.After(last) {
			last = exit.FinishedAt.Time
		}
	}
	return last
}

func (e *entry) isAwaitingAddress() bool {
	return e.isScheduled && !e.usesHostNetwork && len(e.addresses) == 0 && e.until.IsZero()
}

func (e *entry) isUnobservable() bool {
	return e.usesHostNetwork || e.hasRun && len(e.addresses) == 0
}

// listProbePorts returns the ports of a pod's probes and lifecycle hooks.
func listProbePorts(pod *corev1.Pod) []uint16 {
	var ports []uint16
	for _, c := range podstate.LongRunningContainers(&pod.Spec) {
		for _, port := range listKubeletTargets(&c) {
			ports = append(ports, resolvePort(&c, port))
		}
	}
	return ports
}

func listKubeletTargets(c *corev1.Container) []intstr.IntOrString {
	var targets []intstr.IntOrString
	for _, probe := range []*corev1.Probe{c.StartupProbe, c.ReadinessProbe, c.LivenessProbe} {
		switch {
		case probe == nil:
		case probe.HTTPGet != nil:
			targets = append(targets, probe.HTTPGet.Port)
		case probe.TCPSocket != nil:
			targets = append(targets, probe.TCPSocket.Port)
		case probe.GRPC != nil:
			targets = append(targets, intstr.FromInt32(probe.GRPC.Port))
		}
	}

	if c.Lifecycle == nil {
		return targets
	}
	for _, hook := range []*corev1.LifecycleHandler{c.Lifecycle.PostStart, c.Lifecycle.PreStop} {
		if hook != nil && hook.HTTPGet != nil {
			targets = append(targets, hook.HTTPGet.Port)
		}
	}
	return targets
}

func resolvePort(c *corev1.Container, port intstr.IntOrString) uint16 {
	for _, named := range c.Ports {
		if port.Type == intstr.String && named.Name == port.StrVal {
			return uint16(named.ContainerPort)
		}
	}
	return uint16(port.IntValue())
}
