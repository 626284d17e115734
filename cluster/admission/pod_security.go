package admission

import (
	"math"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

func (p *podRules) validatePodSecurity(at string) {
	p.forbidIf(p.spec.HostPID && deref(p.spec.ShareProcessNamespace), at+".shareProcessNamespace", "with hostPID")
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
		p.requireValue(api.IndexPath(at+".sysctls", i)+".name", s.Name)
	}
	p.validateSeccomp(at+".seccompProfile", c.SeccompProfile)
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
	switch {
	case s == nil:
	case s.Type == corev1.SeccompProfileTypeLocalhost:
		p.requireValue(at+".localhostProfile", deref(s.LocalhostProfile))
	default:
		p.requireValue(at+".type", string(s.Type))
		p.forbidIf(s.LocalhostProfile != nil, at+".localhostProfile", "unless type is Localhost")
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
