package undeclared

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
)

// target is the destination of an attempt: a Service, a host or an address.
type target struct {
	namespace, service string
	host               string
	address            netip.Addr
	// port is 0 if only the name was looked up.
	port int32
	// protocol is "UDP" or empty.
	protocol string
	// isNonPublic says that a node has found that any public host does not include it.
	isNonPublic bool
}

// parseTarget reads the annotation api.AnnotationTo. Pods choose the names in
// it, so anything that could not be declared is an error.
func parseTarget(text string) (target, error) {
	var t target
	rest, udp := strings.CutSuffix(text, "/UDP")
	if udp {
		t.protocol = "UDP"
	}
	name, port, hasPort := strings.Cut(rest, ":")
	if hasPort {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return target{}, fmt.Errorf("%q has no valid port", text)
		}
		t.port = int32(n)
	}
	namespace, service, _ := strings.Cut(name, "/")
	switch address, err := netip.ParseAddr(name); {
	case len(validation.IsDNS1123Label(namespace))+len(validation.IsDNS1123Label(service)) == 0:
		t.namespace, t.service = namespace, service
	case err == nil && !hasPort:
		return target{}, fmt.Errorf("only TCP and UDP to %s can be declared", name)
	case err == nil:
		if r, reserved := api.DefaultNetworks().FindReserved(netip.PrefixFrom(address, 32)); reserved {
			return target{}, fmt.Errorf("%s is not a port of a Service, and %s is reserved for %s", text, r.Prefix, r.Use)
		}
		t.address = address
	case len(validation.IsDNS1123Subdomain(name)) > 0 || api.IsClusterName(name) || !hasPort && !strings.Contains(name, "."):
		return target{}, fmt.Errorf("%q is neither a Service of this cluster nor an external host name", name)
	default:
		t.host = name
	}
	return t, nil
}

// readTarget parses the target of an attempt. If a name led to an address that is not
// public, the target may be that address, without a port because nothing was dialed.
func (a Attempt) readTarget() (target, error) {
	address, err := netip.ParseAddr(a.Target)
	if err != nil || !address.Is4() || a.NotPublic == "" {
		t, err := parseTarget(a.Target)
		t.isNonPublic = a.NotPublic != ""
		return t, err
	}

	if r, reserved := api.DefaultNetworks().FindReserved(toPrefix(address)); reserved {
		return target{}, fmt.Errorf("%s is reserved for %s", r.Prefix, r.Use)
	}
	return target{address: address, isNonPublic: true}, nil
}

// findIn reports whether a grant covers the target, and which NetworkPolicies
// narrow it.
func (t target) findIn(g *api.GrantSpec) (closedBy string, ok bool) {
	named := t.service != "" && (g.ServiceNamespace == t.namespace && g.ServiceName == t.service || g.Alias == t.namespace+"/"+t.service)
	for _, p := range g.Ports {
		if named && (p.Port == t.port || p.Port == 0) {
			if len(p.Closed) > 0 {
				closedBy = p.Closed[0].By
			}
			return closedBy, true
		}
	}
	for _, e := range g.ListExternal() {
		direct := t.isPeerOf(e) && (t.port == 0 || cmp.Or(e.Protocol, "TCP") == cmp.Or(t.protocol, "TCP"))
		if (named || direct) && (t.port == 0 || len(e.Ports) == 0 || slices.Contains(e.Ports, t.port)) {
			if len(g.Limits) > 0 {
				closedBy = g.Limits[0].By
			}
			return closedBy, true
		}
	}
	return "", named && t.port == 0
}

// isPeerOf reports whether a declared host or range includes the target, on whichever port.
func (t target) isPeerOf(e api.ExternalTarget) bool {
	if t.isNonPublic && e.Host == api.AnyPublicHost {
		return false
	}
	return e.MatchesHost(t.host) || e.MatchesAddress(t.address)
}

func (t target) findService() object.Key { return api.Service.Key(t.namespace, t.service) }

// isCoveredBy reports whether a declared connection includes the target. service is the
// target's, or nil if it is unknown.
func (t target) isCoveredBy(c access.Connection, service *corev1.Service) bool {
	if c.Admitted {
		return false
	}
	if t.service == "" {
		hasPeer := t.isPeerOf(api.ExternalTarget{Host: c.External, CIDR: c.External})
		return hasPeer && (c.Port == 0 || c.Port == t.port) && cmp.Or(c.Protocol, "TCP") == cmp.Or(t.protocol, "TCP")
	}

	number, err := strconv.Atoi(string(c.Declared))
	switch {
	case c.Service != t.findService():
		return false
	case c.Declared == api.AnyPort:
		return true
	case c.Port != 0:
		return c.Port == t.port
	case err == nil:
		return number == int(t.port)
	case c.Declared == "" || service == nil:
		return true
	}
	return slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == t.port && p.Name == string(c.Declared) })
}

// formatReference returns the target as the standard library writes it.
func (t target) formatReference(from string) string {
	name := strings.TrimPrefix(t.namespace+"/"+t.service, from+"/")
	switch {
	case t.address.IsValid():
		name = t.address.String()
	case strings.Contains(t.host, "."):
		name = t.host
	case t.host != "":
		name = t.host + "." // a name without a dot would mean a Service
	}
	if t.port == 0 {
		return name + ":PORT"
	}
	return api.FormatDestination(name, t.port, t.protocol)
}

// formatYAML returns the target of a Dependency in flow style.
func (t target) formatYAML() string {
	if t.service != "" {
		ports := ""
		if t.port != 0 {
			ports = fmt.Sprintf(`, ports: ["%d"]`, t.port)
		}
		if t.namespace == "" {
			return fmt.Sprintf("{service: {name: %s%s}}", declare.QuoteYAML(t.service), ports)
		}
		return fmt.Sprintf("{service: {namespace: %s, name: %s%s}}", declare.QuoteYAML(t.namespace), declare.QuoteYAML(t.service), ports)
	}
	where, port, protocol := "host: "+declare.QuoteYAML(t.host), "PORT", ""
	if t.address.IsValid() {
		where = "cidr: " + t.address.String() + "/32"
	}
	if t.port != 0 {
		port = strconv.Itoa(int(t.port))
	}
	if t.protocol != "" {
		protocol = ", protocol: " + t.protocol
	}
	return fmt.Sprintf("{external: {%s, ports: [%s]%s}}", where, port, protocol)
}

// proposeName returns a name for the dependency, with room for a suffix.
func (t target) proposeName() string {
	name := strings.ReplaceAll(cmp.Or(t.service, t.host, "ip-"+t.address.String()), ".", "-")
	return strings.TrimRight(name[:min(len(name), 56)], "-")
}
