package pod

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// applySecurity copies security settings; the container's take precedence.
func applySecurity(c *runtime.ContainerConfig, pod corev1.PodSecurityContext, own corev1.SecurityContext) {
	c.User, c.Group = cmp.Or(own.RunAsUser, pod.RunAsUser), cmp.Or(own.RunAsGroup, pod.RunAsGroup)
	c.RunAsNonRoot = valueOf(cmp.Or(own.RunAsNonRoot, pod.RunAsNonRoot))
	c.ReadOnlyRoot = valueOf(own.ReadOnlyRootFilesystem)
	c.AllowPrivilegeEscalation = own.AllowPrivilegeEscalation == nil || *own.AllowPrivilegeEscalation
	c.AppArmorUnconfined = valueOf(cmp.Or(own.AppArmorProfile, pod.AppArmorProfile)).Type == corev1.AppArmorProfileTypeUnconfined
	c.StrictGroups = valueOf(pod.SupplementalGroupsPolicy) == corev1.SupplementalGroupsPolicyStrict
	c.SupplementalGroups = slices.Clone(pod.SupplementalGroups)
	if pod.FSGroup != nil {
		c.SupplementalGroups = append(c.SupplementalGroups, *pod.FSGroup)
	}
	for _, name := range valueOf(own.Capabilities).Add {
		c.AddCapabilities = append(c.AddCapabilities, string(name))
	}
	for _, name := range valueOf(own.Capabilities).Drop {
		c.DropCapabilities = append(c.DropCapabilities, string(name))
	}
}

func collectSysctls(p *corev1.Pod) map[string]string {
	sysctls := map[string]string{}
	for _, s := range valueOf(p.Spec.SecurityContext).Sysctls {
		sysctls[s.Name] = s.Value
	}
	return sysctls
}
