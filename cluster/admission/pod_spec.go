package admission

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

// podRules are the rules of one pod, with the names in it.
type podRules struct {
	*problems
	spec    *corev1.PodSpec
	volumes []string
	// containers maps the names so far to where they are.
	containers map[string]string
	// hostPorts maps the ports of the host that are used so far to where they are.
	hostPorts map[string]string
}

// validatePodSpec validates the spec of a pod or pod template.
func (p *podRules) validatePodSpec(at string) {
	s := p.spec
	for i := range s.Volumes {
		p.validateVolume(api.IndexPath(at+".volumes", i), &s.Volumes[i])
	}
	if len(s.Containers) == 0 {
		p.add(api.CodeRequired, at+".containers", "add one container", "must have a container")
	}
	for i := range s.InitContainers {
		p.validateInitContainer(api.IndexPath(at+".initContainers", i), &s.InitContainers[i])
		clear(p.hostPorts) // init containers run one at a time
	}
	for i := range s.Containers {
		p.validateContainer(api.IndexPath(at+".containers", i), &s.Containers[i])
	}
	if g := s.TerminationGracePeriodSeconds; g != nil && *g < 0 {
		p.warnings = append(p.warnings, Problem{Code: api.CodeInvalid, Path: at + ".terminationGracePeriodSeconds", Message: "a negative grace period is treated as 1 second", Hint: "use 0 or more"})
	}
	if d := s.ActiveDeadlineSeconds; d != nil {
		p.atLeast(at+".activeDeadlineSeconds", *d, 1)
	}
	p.validateLabels(at+".nodeSelector", s.NodeSelector)
	for _, name := range slices.Sorted(maps.Keys(s.NodeSelector)) {
		p.warnDeprecatedNodeLabel(api.FieldPath(at+".nodeSelector", name), name)
	}
	for _, f := range []struct{ name, value string }{{"hostname", s.Hostname}, {"subdomain", s.Subdomain}} {
		if f.value != "" {
			p.validateFormat(at+"."+f.name, f.value, validation.IsDNS1123Label)
		}
	}
	for _, f := range []struct{ name, value string }{
		{"serviceAccountName", s.ServiceAccountName}, {"priorityClassName", s.PriorityClassName}, {"nodeName", s.NodeName},
	} {
		if f.value != "" {
			p.validateFormat(at+"."+f.name, f.value, validation.IsDNS1123Subdomain)
		}
	}
	for i, g := range s.ReadinessGates {
		p.requireName(api.IndexPath(at+".readinessGates", i)+".conditionType", string(g.ConditionType), content.IsLabelKey)
	}
	p.forbidIf(len(s.EphemeralContainers) > 0, at+".ephemeralContainers", "on create")
	if s.OS != nil {
		p.requireEnum(at+".os.name", string(s.OS.Name), "linux", "windows")
	}
	p.validateOptional(at+".runtimeClassName", deref(s.RuntimeClassName), validation.IsDNS1123Subdomain)
	p.validateTolerations(at)
	p.validateTopologySpread(at)
	p.validateAffinity(at)
	p.validateDNS(at)
	p.validatePodSecurity(at)
}

// maxNameservers is how many name servers a pod may have.
const maxNameservers = 3

const maxSearchDomains = 32

// validateDNS checks how a pod finds the addresses of names.
func (p *podRules) validateDNS(at string) {
	for i, a := range p.spec.HostAliases {
		path := api.IndexPath(at+".hostAliases", i)
		p.validateIP(path+".ip", a.IP)
		for j, h := range a.Hostnames {
			p.validateFormat(api.IndexPath(path+".hostnames", j), h, validation.IsDNS1123Subdomain)
		}
	}
	c := p.spec.DNSConfig
	if p.spec.DNSPolicy == corev1.DNSNone && (c == nil || len(c.Nameservers) == 0) {
		p.add(api.CodeRequired, at+".dnsConfig.nameservers", "", "is required with dnsPolicy None")
	}
	if c == nil {
		return
	}
	if n := len(c.Nameservers); n > maxNameservers {
		p.invalid(at+".dnsConfig.nameservers", "has %d addresses; the limit is %d", n, maxNameservers)
	}
	if n := len(c.Searches); n > maxSearchDomains {
		p.invalid(at+".dnsConfig.searches", "must have at most %d domains, got %d", maxSearchDomains, n)
	}
	for i, domain := range c.Searches {
		if domain != "." {
			p.validateFormat(api.IndexPath(at+".dnsConfig.searches", i), strings.TrimSuffix(domain, "."), validation.IsDNS1123SubdomainWithUnderscore)
		}
	}
	for i, option := range c.Options {
		p.requireValue(api.IndexPath(at+".dnsConfig.options", i)+".name", option.Name)
	}
	for i, ip := range c.Nameservers {
		p.validateIP(api.IndexPath(at+".dnsConfig.nameservers", i), ip)
	}
}

// newPodRules prepares to validate s; claims are the volumes that its workload adds.
func newPodRules(p *problems, s *corev1.PodSpec, claims []string) *podRules {
	return &podRules{problems: p, spec: s, volumes: slices.Clone(claims), containers: map[string]string{}, hostPorts: map[string]string{}}
}
