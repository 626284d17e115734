// Package graph builds, queries and prints the dependency graph of documents or of
// a cluster. Package access makes the decisions. Where its inputs are unreadable,
// the graph reports the server's recorded decision, or that the answer is unknown.
package graph

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

// Graph is the result of a Query.
type Graph struct {
	Answer *Answer `json:"answer,omitempty"`
	Nodes  []Node  `json:"nodes"`
	Edges  []Edge  `json:"edges"`
	// Notes say what the graph lacks.
	Notes []string `json:"notes,omitempty"`
}

// kindExternal is the kind of a host or an address range.
const kindExternal = "External"

// anyPublicHost is the name of the node for api.AnyPublicHost.
const anyPublicHost = "any public host"

// Node is a workload, an external destination, or a Service or ServiceClass whose
// workloads are unknown.
type Node struct {
	// ID is "namespace/Kind/name", or "Kind/name" without a namespace.
	ID        string `json:"id"`
	Namespace string `json:"namespace,omitempty"`
	Kind      string `json:"kind"`
	Name      string `json:"name"`
	// Class is the ServiceClass that it is an instance of.
	Class  string          `json:"class,omitempty"`
	Health converge.Status `json:"health,omitzero"`
	// Availability is known for the live workloads that keep pods running.
	Availability Availability `json:"-"`
}

func newNode(namespace, kind, name string) Node {
	if kind == kindExternal && name == api.AnyPublicHost {
		name = anyPublicHost
	}
	return Node{ID: strings.TrimPrefix(namespace+"/"+kind+"/"+name, "/"), Namespace: namespace, Kind: kind, Name: name}
}

// newWorkload takes a workload as "Kind/name".
func newWorkload(namespace, workload string) Node {
	kind, name, _ := strings.Cut(workload, "/")
	return newNode(namespace, kind, name)
}

// Verdict says whether a connection is permitted.
type Verdict = access.Verdict

// The verdicts.
const (
	Allowed = access.Allow
	Denied  = access.Deny
	Unknown = access.Unknown
)

// Edge is one port of a Dependency at one backend, or the denied attempts at an undeclared target.
type Edge struct {
	From string `json:"from"`
	To   string `json:"to"`
	// Dependency, Service and Alias (an ExternalName for Service) are "namespace/name".
	Dependency string `json:"dependency,omitempty"`
	Service    string `json:"service,omitempty"`
	Alias      string `json:"alias,omitempty"`
	Port       Port   `json:"port,omitzero"`
	Undeclared bool   `json:"undeclared,omitempty"`
	// NetworkPolicy is the "namespace/name" of a policy that opens the edge on Kubernetes
	// without a Dependency. Port is then the pods' port.
	NetworkPolicy string `json:"networkPolicy,omitempty"`
	// AdmittedBy is the "namespace/name" of the generated policy that admits From as a
	// caller that the provider declares.
	AdmittedBy string `json:"admittedBy,omitempty"`
	// Observed says that the observer on Kubernetes has a record of it.
	Observed bool `json:"observed,omitempty"`

	Verdict Verdict `json:"verdict"`
	Reason  string  `json:"reason"`
	// Phase is the Dependency's phase in a cluster.
	Phase string `json:"phase,omitempty"`
	// Attempts counts the denied connections and lookups.
	Attempts    int64     `json:"attempts,omitempty"`
	LastAttempt time.Time `json:"lastAttempt,omitzero"`
}

// Port holds what is known of a port. The zero value stands for all of a target's ports.
type Port struct {
	Name     string `json:"name,omitempty"`
	Number   int32  `json:"number,omitempty"`
	Protocol string `json:"protocol,omitempty"`
	// End is the last port of a range that starts at Number.
	End int32 `json:"end,omitempty"`
}

func newPort(text string) Port {
	if n, err := strconv.ParseUint(text, 10, 16); err == nil && n > 0 {
		return Port{Number: int32(n)}
	}
	return Port{Name: text}
}

func (p Port) String() string {
	if p.Number == 0 {
		return p.Name
	}
	last := strings.TrimPrefix(api.FormatDestination("", max(p.Number, p.End), p.Protocol), ":")
	if p.End != 0 {
		return strconv.Itoa(int(p.Number)) + "-" + last
	}
	return last
}

// covers compares by number or by name. It cannot tell if p lacks the one that want has.
func (p Port) covers(want Port) (possibly, certainly bool) {
	switch {
	case want == Port{}:
		return true, true
	case want.Number != 0 && p.Protocol != "" && p.Protocol != cmp.Or(want.Protocol, "TCP"):
		return false, true
	case want.Number != 0 && p.Number != 0:
		return p.Number <= want.Number && want.Number <= max(p.Number, p.End), p.Protocol != "" || want.Protocol == ""
	case want.Name != "" && (p.Name != "" || p.Protocol != ""):
		return p.Name == want.Name, true
	}
	return true, p.Protocol != ""
}
