package admission

import (
	"math"
	"regexp"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

func (p *podRules) validatePodSecurity(at string) {
	p.forbidIf(p.spec.HostPID && deref(p.spec.ShareProcessNamespace), at+".shareProcessNamespace", "with hostPID")
	p.validateWindowsOptions(at)
	c := p.spec.SecurityContext
	if c == nil {
		return
	}
	at += ".securityContext"
	p.validateUser(at, c.RunAsUser, c.RunAsGroup, c.RunAsNonRoot)
	p.validateID(at+".fsGroup", deref(c.FSGroup))
	for i, group := range c.SupplementalGroups {
		p.validateID(api.IndexPath(at+".supplementalGroups", i), group)
	}
	for i, s := range c.Sysctls {
		path := api.IndexPath(at+".sysctls", i) + ".name"
		p.requireValue(path, s.Name)
		if s.Name != "" && !isSysctlName(s.Name) {
			p.invalid(path, "Invalid value: %q: must be a sysctl name such as net.ipv4.tcp_syncookies, of at most %d characters", s.Name, maxSysctlName)
		}
	}
	p.validateSeccomp(at+".seccompProfile", c.SeccompProfile)
}

const maxSysctlName = 253

var sysctlName = sync.OnceValue(func() *regexp.Regexp {
	const segment = `[a-z0-9]([a-z0-9_-]*[a-z0-9])?`
	return regexp.MustCompile(`^` + segment + `([./]` + segment + `)*$`)
})

func isSysctlName(name string) bool {
	return len(name) <= maxSysctlName && sysctlName().MatchString(name)
}

// validateWindowsOptions rejects them in a pod that declares itself a Linux pod.
func (p *podRules) validateWindowsOptions(at string) {
	if deref(p.spec.OS).Name != corev1.Linux {
		return
	}
	const field, when = ".securityContext.windowsOptions", "when os.name is linux"
	p.forbidIf(deref(p.spec.SecurityContext).WindowsOptions != nil, at+field, when)
	forbidAll := func(list string, containers []corev1.Container) {
		for i, c := range containers {
			p.forbidIf(deref(c.SecurityContext).WindowsOptions != nil, api.IndexPath(at+list, i)+field, when)
		}
	}
	forbidAll(".initContainers", p.spec.InitContainers)
	forbidAll(".containers", p.spec.Containers)
}

func (p *problems) validateContainerSecurity(at string, s *corev1.SecurityContext) {
	if s == nil {
		return
	}
	p.validateUser(at, s.RunAsUser, s.RunAsGroup, s.RunAsNonRoot)
	p.validateSeccomp(at+".seccompProfile", s.SeccompProfile)
	if deref(s.Privileged) && s.AllowPrivilegeEscalation != nil && !*s.AllowPrivilegeEscalation {
		p.invalid(at+".allowPrivilegeEscalation", "cannot be false when privileged is true")
	}
}

func (p *problems) validateSeccomp(at string, s *corev1.SeccompProfile) {
	if s == nil {
		return
	}

	p.requireValue(at+".type", string(s.Type))

	if s.Type == corev1.SeccompProfileTypeLocalhost {
		p.requireValue(at+".localhostProfile", deref(s.LocalhostProfile))
	} else {
		p.forbidIf(s.LocalhostProfile != nil, at+".localhostProfile", "unless type is Localhost")
	}

	if s.Type == corev1.SeccompProfileTypeOCI {
		p.requireValue(at+".oci.ref", deref(s.OCI).Ref)
	} else {
		p.forbidIf(s.OCI != nil, at+".oci", "unless type is OCI")
	}
}

func (p *problems) validateID(at string, id int64) {
	if id < 0 || id > math.MaxInt32 {
		p.invalid(at, "must be between 0 and %d, got %d", math.MaxInt32, id)
	}
}

// validateUser checks whom a container runs as.
func (p *problems) validateUser(at string, user, group *int64, nonRoot *bool) {
	p.validateID(at+".runAsUser", deref(user))
	p.validateID(at+".runAsGroup", deref(group))
	if nonRoot != nil && *nonRoot && user != nil && *user == 0 {
		p.warn(api.CodeInvalid, at+".runAsUser", "use another user", "is 0 (root), but runAsNonRoot is true: the container cannot start")
	}
}
