package render

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

const (
	// appLabel is the only label by which the library's apps select their pods.
	appLabel = "app.kubernetes.io/name"
	// drainSeconds is how long a stopping pod serves while its Services forget it.
	drainSeconds = 5
	// readinessPeriodSeconds replaces Kubernetes' 10 seconds, by which a failed first
	// check would delay each pod of a rollout.
	readinessPeriodSeconds = 2
)

// findAppPod returns the pod spec of an app whose main container has a port, or nil.
//
// An app is recognized by its selector, because a marker would change what the library
// renders without an edition. Charts and imported workloads have other selectors.
func findAppPod(workload object.Object) *corev1.PodSpec {
	selector, _, _ := unstructured.NestedStringMap(workload.Tree(), "spec", "selector", "matchLabels")
	if api.DaemonSet.Is(workload) || !maps.Equal(selector, map[string]string{appLabel: workload.Name()}) {
		return nil
	}

	template, _ := api.PodTemplate(workload) // the checks report an invalid workload
	if template == nil || len(template.Spec.Containers) == 0 || len(template.Spec.Containers[0].Ports) == 0 {
		return nil
	}
	return &template.Spec
}

// addDrain delays the stop signal of an app. The node does the sleeping, so the image
// needs no shell. The app keeps at least half of its grace period for shutting down.
func addDrain(workload object.Object) (object.Object, error) {
	pod := findAppPod(workload)
	if pod == nil {
		return workload, nil
	}
	if hooks := pod.Containers[0].Lifecycle; hooks != nil && hooks.PreStop != nil {
		return workload, nil
	}

	grace := int64(corev1.DefaultTerminationGracePeriodSeconds)
	if pod.TerminationGracePeriodSeconds != nil {
		grace = *pod.TerminationGracePeriodSeconds
	}
	seconds := min(drainSeconds, grace/2)
	if seconds <= 0 {
		return workload, nil
	}

	hook := corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: seconds}}
	return setMainContainerField(workload, hook, "lifecycle", "preStop")
}

// addReadinessProbe checks a TCP port of an app that has no probes: the port named
// http, or else the first.
func addReadinessProbe(workload object.Object) (object.Object, error) {
	pod := findAppPod(workload)
	if pod == nil {
		return workload, nil
	}

	main := pod.Containers[0]
	ports := slices.DeleteFunc(slices.Clone(main.Ports), func(p corev1.ContainerPort) bool {
		return cmp.Or(p.Protocol, corev1.ProtocolTCP) != corev1.ProtocolTCP
	})
	if len(ports) == 0 || cmp.Or(main.ReadinessProbe, main.LivenessProbe, main.StartupProbe) != nil {
		return workload, nil
	}

	port := ports[0]
	if i := slices.IndexFunc(ports, func(p corev1.ContainerPort) bool { return p.Name == "http" }); i >= 0 {
		port = ports[i]
	}

	probe := corev1.Probe{PeriodSeconds: readinessPeriodSeconds}
	probe.TCPSocket = &corev1.TCPSocketAction{Port: intstr.FromInt32(port.ContainerPort)}
	return setMainContainerField(workload, probe, "readinessProbe")
}

// setMainContainerField sets a field of the first container, and leaves the rest of the
// document as it was written.
func setMainContainerField[T corev1.LifecycleHandler | corev1.Probe](workload object.Object, value T, path ...string) (object.Object, error) {
	field, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&value)
	if err != nil {
		return workload, err
	}

	tree := workload.Tree()
	containers := reference.Node{Value: tree}.Find("spec.template.spec.containers")
	if len(containers) == 0 {
		return workload, nil // the checks report the misspelled field
	}

	main, isObject := containers[0].Value.(map[string]any)
	if !isObject {
		return workload, nil
	}
	if err := unstructured.SetNestedMap(main, field, path...); err != nil {
		return workload, err
	}
	return object.FromTree(tree)
}
