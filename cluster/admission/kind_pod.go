package admission

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var podStrategy = strategy{
	kind: api.Pod,
	defaults: inSpec(func(spec tree) {
		defaultPodSpec(spec)
		defaultPod(spec)
	}),
	validate: typed(func(p *problems, pod *corev1.Pod) {
		p.warnHostName(pod.Name)
		newPodRules(p, &pod.Spec, nil).validatePodSpec(".spec")
	}),
	update:    typedUpdate((*problems).validatePodUpdate),
	status:    validatePodStatusUpdate,
	supported: "spec",
	podSpec:   "spec",
	reserved: func(p *problems, new, old object.Object) {
		decode(p, new, func(pod *corev1.Pod) { p.reservedPod(pod, old) })
	},
}

func terminal(p corev1.PodPhase) bool { return p == corev1.PodSucceeded || p == corev1.PodFailed }

// validatePodStatusUpdate decodes only the new status: this is the most frequent write.
func validatePodStatusUpdate(p *problems, new, old object.Object) {
	var pod corev1.Pod
	if status := new.MemberJSON("status"); status != nil {
		if err := object.Decode(status, &pod.Status); err != nil {
			p.invalid(".status", "%v", err)
			return
		}
	}
	decode(p, old, func(was *corev1.Pod) { p.validatePodStatus(&pod, was) })
}

func (p *problems) validatePodStatus(pod, was *corev1.Pod) {
	seen := map[corev1.PodConditionType]bool{}
	for i, c := range pod.Status.Conditions {
		at := api.IndexPath(".status.conditions", i) + ".type"
		p.requireValue(at, string(c.Type))
		if seen[c.Type] {
			p.duplicate(at, c.Type)
		}
		seen[c.Type] = true
	}
	if terminal(was.Status.Phase) && pod.Status.Phase != was.Status.Phase {
		p.add(api.CodeImmutable, ".status.phase", "", "a pod cannot leave the terminal phase %s", was.Status.Phase)
	}
	if ip := was.Status.PodIP; ip != "" && pod.Status.PodIP != "" && pod.Status.PodIP != ip {
		p.add(api.CodeImmutable, ".status.podIP", "", "pod IP %s is immutable", ip)
	}
}
