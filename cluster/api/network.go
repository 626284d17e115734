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
	// ModeEnforce rejects undeclared connections; ModeObserve allows and
	// records them.
	ModeEnforce = "enforce"
	ModeObserve = "observe"
	// ReasonObserved is the reason of the Event that records an undeclared
	// connection that observe mode allowed.
	ReasonObserved = "ObservedAccess"
	// CodeExternal is the rule that an external target must not be a reserved
	// address range, a cluster name or a whole top-level domain.
	CodeExternal = "DEP009"
)

// The Service through which pods reach the API. Its address is the same with any Networks.
const (
	APIServiceNamespace = "default"
	APIServiceName      = "kubernetes"
	APIServiceIP        = "10.96.0.1"
	APIServicePort      = 443
)

// ExternalTarget is a destination outside the cluster. It has either a host or
// a CIDR.
type ExternalTarget struct {
	// Host is a DNS name, or "*.example.com" for all names below a domain.
	Host string `json:"host,omitempty"`
	// CIDR is an IPv4 range such as 192.0.2.0/24.
	CIDR string `json:"cidr,omitempty"`
	// Ports are the destination ports. A Dependency needs at least one.
	Ports []int32 `json:"ports,omitempty"`
	// Protocol is TCP (the default) or UDP.
	Protocol string `json:"protocol,omitempty"`
}

// Destinations returns one FormatDestination for each port, or just the host or
// CIDR if there are no ports.
func (t ExternalTarget) Destinations() []string {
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
// "*", which only Grants have, covers every name that contains a dot.
func (t ExternalTarget) MatchesHost(name string) bool {
	if suffix, ok := strings.CutPrefix(t.Host, "*"); ok {
		return strings.HasSuffix(name, suffix) && strings.Contains(name, ".") && !IsClusterName(name)
	}
	return name != "" && t.Host == name
}

// IsClusterName reports whether a DNS name is in the cluster's own domain.
func IsClusterName(name string) bool {
	return strings.HasSuffix(name, ".cluster.local") || strings.HasSuffix(name, ".svc")
}

// EgressLimit restricts a Grant's external targets for the pods that NetworkPolicies
// select.
type EgressLimit struct {
	// From are the UIDs of the pods.
	From []string `json:"from"`
	// By names the policies: "namespace/name", separated by commas.
	By string `json:"by"`
	// Allow lists the permitted destinations; all others are blocked.
	Allow []EgressRange `json:"allow,omitempty"`
}

// EgressRange is a range of addresses and ports.
type EgressRange struct {
	// CIDR is the address range, excluding the ranges in Except.
	CIDR   string   `json:"cidr"`
	Except []string `json:"except,omitempty"`
	// Protocol is empty for all protocols.
	Protocol string `json:"protocol,omitempty"`
	// Port and EndPort are the first and the last port.
	Port    int32 `json:"port"`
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
