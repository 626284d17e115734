package admission

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// validatePodUpdate allows a pod's first binding to a node, new images, an
// earlier deadline and more tolerations. The rest of its spec is immutable.
func (p *problems) validatePodUpdate(n, o *corev1.Pod) {
	now, was := n.Spec, o.Spec
	if was.NodeName == "" {
		was.NodeName = now.NodeName
	}
	was.InitContainers = copyImages(was.InitContainers, now.InitContainers)
	was.Containers = copyImages(was.Containers, now.Containers)
	if d := was.ActiveDeadlineSeconds; d != nil && (now.ActiveDeadlineSeconds == nil || *now.ActiveDeadlineSeconds > *d) {
		p.add(api.CodeImmutable, ".spec.activeDeadlineSeconds", recreate, "cannot be removed, or raised above %d", *d)
	}
	for _, t := range was.Tolerations {
		if !slices.ContainsFunc(now.Tolerations, func(kept corev1.Toleration) bool { return t.MatchToleration(&kept) }) {
			p.add(api.CodeImmutable, ".spec.tolerations", recreate, "an existing toleration cannot be removed or changed, except for its tolerationSeconds")
			break
		}
	}
	was.ActiveDeadlineSeconds, was.Tolerations = now.ActiveDeadlineSeconds, now.Tolerations
	if deref(was.TerminationGracePeriodSeconds) < 0 && deref(now.TerminationGracePeriodSeconds) == 1 {
		was.TerminationGracePeriodSeconds = now.TerminationGracePeriodSeconds
	}
	p.fixed(".spec", now, was)
}

// copyImages returns a copy of containers with the images of from.
func copyImages(containers, from []corev1.Container) []corev1.Container {
	containers = slices.Clone(containers)
	for i := range min(len(containers), len(from)) {
		containers[i].Image = from[i].Image
	}
	return containers
}
