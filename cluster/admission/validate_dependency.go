package admission

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

func (p *problems) dependency(d *api.Dependency) {
	s := &d.Spec
	p.validateWorkloadReference(".spec.consumer", s.Consumer)
	p.oneOf(".spec.start", s.Start, "none", "ready")
	if s.Mode == "observe" {
		p.add(api.CodeUnsupported, ".spec.mode", "label the Namespace "+api.LabelAccessMode+": observe", "observe mode is set per namespace")
	} else {
		p.oneOf(".spec.mode", s.Mode, "enforce")
	}
	p.validateClassFields(d)
	p.validateVariables(s.ListVariables())
	p.validateExistingBinding(s.Binding)
	switch t := s.Target; {
	case t.Class != "", t.Use != "":
	case t.Service != nil && t.External != nil:
		p.add(api.CodeInvalid, ".spec.target", "write one Dependency for each", "must not have both service and external")
	case t.External != nil:
		p.validateExternalTarget(t.External)
	case t.Service != nil:
		p.serviceTarget(t.Service)
	default:
		p.required(".spec.target.service", "name the Service that is used, or a host or CIDR in .spec.target.external")
	}
}

func (p *problems) validateWorkloadReference(at string, c api.WorkloadReference) {
	var kinds []string
	for _, k := range api.Workloads {
		kinds = append(kinds, k.Kind)
	}
	switch {
	case c.Kind == "":
		p.required(at+".kind", "use "+strings.Join(kinds, ", "))
	case !slices.Contains(kinds, c.Kind):
		hint := "use " + strings.Join(kinds, ", ")
		if near := api.Nearest(c.Kind, kinds); near != "" {
			hint = api.DidYouMean(near)
		}
		p.add(api.CodeConsumer, at+".kind", hint, "%q is not a workload kind", c.Kind)
	}
	if c.Name == "" {
		p.required(at+".name", "")
	} else {
		p.check(at+".name", c.Name, validation.IsDNS1123Subdomain(c.Name))
	}
}

func (p *problems) validateExternalTarget(t *api.ExternalTarget) {
	const at = ".spec.target.external"
	switch {
	case (t.Host == "") == (t.CIDR == ""):
		p.invalid(at, "must have exactly one of host and cidr")
	case t.Host != "":
		p.validateExternalHost(at+".host", t.Host)
	default:
		p.validateExternalCIDR(at+".cidr", t.CIDR)
	}
	p.oneOf(at+".protocol", t.Protocol, "TCP", "UDP")
	if len(t.Ports) == 0 && !t.AllPorts {
		p.required(at+".ports", "list the ports, such as [443]")
	}
	if len(t.Ports) > 0 && t.AllPorts {
		p.add(api.CodeInvalid, at+".allPorts", "remove one of them", "must not be set together with ports")
	}
	seen := map[int32]bool{}
	for i, port := range t.Ports {
		if seen[port] {
			p.duplicate(api.IndexPath(at+".ports", i), port)
		}
		seen[port] = true
		p.portNumber(api.IndexPath(at+".ports", i), int64(port))
	}
}

func (p *problems) validateExternalHost(at, host string) {
	domain, wildcard := strings.CutPrefix(host, "*.")
	switch _, err := netip.ParseAddr(host); {
	case err == nil:
		p.add(api.CodeInvalid, at, "use cidr instead of host", "%q is an IP address", host)
	case host == api.AnyPublicHost:
	case wildcard && !strings.Contains(domain, "."):
		p.add(api.CodeExternal, at, `name a domain, as in *.example.com, or use "*" for any public host`, "%q covers a whole top-level domain", host)
	case len(validation.IsDNS1123Subdomain(domain)) > 0:
		p.add(api.CodeInvalid, at, "use a lower-case name without scheme, port or path, such as api.example.com", "%q is not a host name", host)
	case api.IsClusterName(host):
		p.add(api.CodeExternal, at, `depend on the Service instead: "namespace/name:port"`, "%q is a name inside the cluster", host)
	}
}

func (p *problems) validateExternalCIDR(at, cidr string) {
	prefix, err := netip.ParsePrefix(cidr)
	if err != nil || !prefix.Addr().Is4() {
		p.add(api.CodeInvalid, at, "use a range such as 192.0.2.0/24, or /32 for one address", "%q is not an IPv4 CIDR", cidr)
	} else if prefix != prefix.Masked() {
		p.add(api.CodeInvalid, at, "use "+prefix.Masked().String()+" or "+prefix.Addr().String()+"/32", "%q has bits set beyond its prefix length", cidr)
	} else if r, reserved := (api.Networks{}).FindReserved(prefix); reserved { // the registry checks the cluster's ranges
		hint := "depend on a Service or on an address outside that range"
		if prefix.Addr().IsLinkLocalUnicast() {
			hint = "for workload identity on Kubernetes, depend on cloud-identity/eks:80 or cloud-identity/gke:80; describe any other in kubernetes.services"
		}
		p.add(api.CodeExternal, at, hint, "%s is reserved for %s", r.Prefix, r.Use)
	}
}

func (p *problems) serviceTarget(t *api.ServiceTarget) {
	const at = ".spec.target.service"
	if t.Name == "" {
		p.required(at+".name", "")
	} else if strings.Contains(t.Name, ".") {
		p.add(api.CodeInvalid, at+".name", "set namespace separately, or use .spec.target.external for a host outside the cluster", "invalid Service name %q", t.Name)
	} else {
		p.check(at+".name", t.Name, validation.IsDNS1123Label(t.Name))
	}
	if t.Namespace != "" {
		p.check(at+".namespace", t.Namespace, validation.IsDNS1123Label(t.Namespace))
	}
	seen := map[api.PortName]bool{}
	for i, port := range t.Ports {
		path := api.IndexPath(at+".ports", i)
		if seen[port] {
			p.duplicate(path, port)
		}
		seen[port] = true
		if n, err := strconv.Atoi(string(port)); err == nil {
			p.portNumber(path, int64(n))
		} else if port != api.AnyPort {
			p.check(path, string(port), validation.IsDNS1123Label(string(port)))
		} else if len(t.Ports) > 1 {
			p.add(api.CodeInvalid, path, "remove the other ports", `"*" must be the only port`)
		}
	}
}

func (p *problems) oneOf(at, v string, allowed ...string) {
	if v == "" || slices.Contains(allowed, v) {
		return
	}
	hint := "use " + strings.Join(allowed, " or ")
	if near := api.Nearest(v, allowed); near != "" {
		hint = api.DidYouMean(near)
	}
	p.add(api.CodeUnsupported, at, hint, "%q is not one of %s", v, strings.Join(allowed, ", "))
}
