package api

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

const (
	// LabelAccessMode on a Namespace is ModeEnforce or ModeObserve. Without it
	// the namespace has the server's default mode.
	LabelAccessMode = "writ.dev/access-mode"
	// ModeEnforce rejects undeclared connections.
	ModeEnforce = "enforce"
	// ModeObserve allows undeclared connections and records them.
	ModeObserve = "observe"
	// ReasonObserved is the reason of the Event that records an undeclared
	// connection that observe mode allowed.
	ReasonObserved = "ObservedAccess"
	// CodeExternal is the Problem code for an external target that is a reserved
	// address range, a name inside the cluster or a whole top-level domain.
	CodeExternal = "DEP009"
)

// The Service through which pods reach the API server. Its address does not depend on
// the cluster's [Networks].
const (
	APIServiceNamespace = "default"
	APIServiceName      = "kubernetes"
	APIServiceIP        = "10.96.0.1"
	APIServicePort      = 443
)

// ExternalTarget is a destination outside the cluster. Exactly one of host and cidr
// must be set.
type ExternalTarget struct {
	// Host is a lower-case DNS name, a wildcard such as "*.example.com" for all names
	// below a domain, or "*" for any public host. It is mutually exclusive with cidr.
	Host string `json:"host,omitempty"`
	// CIDR is an IPv4 range such as 192.0.2.0/24. It is mutually exclusive with host.
	CIDR string `json:"cidr,omitempty"`
	// Ports lists the destination ports, from 1 to 65535. A Dependency must list at
	// least one, or set allPorts.
	Ports []int32 `json:"ports,omitempty"`
	// AllPorts allows every port of the protocol. It is mutually exclusive with ports.
	AllPorts bool `json:"allPorts,omitempty"`
	// Protocol is TCP (the default) or UDP.
	Protocol string `json:"protocol,omitempty"`
}

// Destinations returns the result of [FormatDestination] for each port, or only the
// host or CIDR if there are no ports. With AllPorts, the port is "*".
func (t ExternalTarget) Destinations() []string {
	if t.AllPorts && t.Protocol == "UDP" {
		return []string{t.Host + t.CIDR + ":*/UDP"}
	}
	if t.AllPorts {
		return []string{t.Host + t.CIDR + ":*"}
	}
	if len(t.Ports) == 0 {
		return []string{t.Host + t.CIDR}
	}
	list := make([]string, len(t.Ports))
	for i, port := range t.Ports {
		list[i] = FormatDestination(t.Host+t.CIDR, port, t.Protocol)
	}
	return list
}

// FormatDestination names an external destination in plans, Events and
// reports: "api.example.com:443" for TCP, "192.0.2.0/24:123/UDP" for UDP.
func FormatDestination(address string, port int32, protocol string) string {
	if protocol == "UDP" {
		return fmt.Sprintf("%s:%d/UDP", address, port)
	}
	return fmt.Sprintf("%s:%d", address, port)
}

// MatchesHost reports whether the target covers a lower-case DNS name. The host
// "*" covers every name that contains a dot.
func (t ExternalTarget) MatchesHost(name string) bool {
	if suffix, ok := strings.CutPrefix(t.Host, "*"); ok {
		return strings.HasSuffix(name, suffix) && strings.Contains(name, ".") && !IsClusterName(name)
	}
	return name != "" && t.Host == name
}

// MatchesAddress reports whether the target covers an address, as far as that is known
// without a cluster's own addresses and without resolving a name.
func (t ExternalTarget) MatchesAddress(address netip.Addr) bool {
	if t.Host == AnyPublicHost {
		_, isNonPublic := Networks{}.FindNonPublic(address, nil)
		return !isNonPublic
	}

	prefix, err := netip.ParsePrefix(t.CIDR)
	return err == nil && prefix.Contains(address)
}

// IsClusterName reports whether a DNS name is in the cluster's own domain.
func IsClusterName(name string) bool {
	return strings.HasSuffix(name, ".cluster.local") || strings.HasSuffix(name, ".svc")
}

// EgressLimit restricts a Grant's external targets for the pods that NetworkPolicies
// select.
type EgressLimit struct {
	// From lists the UIDs of the restricted pods.
	From []string `json:"from"`
	// By is a comma-separated list of the NetworkPolicies that impose the limit, each
	// as "namespace/name".
	By string `json:"by"`
	// Allow lists the permitted destinations; all others are blocked.
	Allow []EgressRange `json:"allow,omitempty"`
}

// EgressRange is a range of addresses and ports.
type EgressRange struct {
	// CIDR is the allowed address range.
	CIDR string `json:"cidr"`
	// Except lists address ranges, in CIDR notation, that are excluded from the
	// allowed range.
	Except []string `json:"except,omitempty"`
	// Protocol is the allowed protocol, such as TCP or UDP. If it is empty, all
	// protocols are allowed.
	Protocol string `json:"protocol,omitempty"`
	// Port is the first allowed port.
	Port int32 `json:"port"`
	// EndPort is the last allowed port.
	EndPort int32 `json:"endPort"`
}

// Allows reports whether the policies permit a connection.
func (l EgressLimit) Allows(to netip.AddrPort, protocol string) bool {
	contains := func(cidr string) bool {
		prefix, err := netip.ParsePrefix(cidr)
		return err == nil && prefix.Contains(to.Addr())
	}
	port := int32(to.Port())
	return slices.ContainsFunc(l.Allow, func(r EgressRange) bool {
		return (r.Protocol == "" || r.Protocol == protocol) && r.Port <= port && port <= r.EndPort &&
			contains(r.CIDR) && !slices.ContainsFunc(r.Except, contains)
	})
}
