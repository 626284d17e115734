package api

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Grant holds the network rules that nodes enforce for one Dependency, or for a
// workload's access to its own Services. It allows traffic from the consumer's pods
// to the target unless a NetworkPolicy blocks it. It is cluster-scoped and written
// only by the control plane.
type Grant struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec holds the resolved network rules.
	Spec GrantSpec `json:"spec"`
}

// GrantSpec holds network rules that are resolved from the live pods and endpoints.
type GrantSpec struct {
	// Dependency is the Dependency that the Grant enforces, as "namespace/name". It is
	// empty for a workload's access to its own Services, and for access that observe
	// mode allows.
	Dependency string `json:"dependency"`
	// DependencyUID is the UID of the Dependency that the Grant enforces, if any.
	DependencyUID string `json:"dependencyUID"`
	// ConsumerNamespace is the namespace of the consumer.
	ConsumerNamespace string `json:"consumerNamespace"`
	// Consumer is the consuming workload, as "Kind/name", such as "Deployment/web".
	Consumer string `json:"consumer"`
	// ServiceNamespace is the namespace of the target Service.
	ServiceNamespace string `json:"serviceNamespace"`
	// ServiceName is the name of the target Service.
	ServiceName string `json:"serviceName"`
	// ClusterIP is the cluster IP of the target Service. It is empty or "None" if the
	// Service has none or does not exist yet.
	ClusterIP string `json:"clusterIP,omitempty"`
	// Headless says that clusterIP is the stable address of a headless Service. A connection
	// to that address keeps its port.
	Headless bool `json:"headless,omitempty"`
	// Ports lists the allowed ports of the target Service, with their endpoints.
	Ports []GrantPort `json:"ports,omitempty"`
	// From lists the pods of the consumer.
	From []GrantSource `json:"from,omitempty"`
	// Alias is the ExternalName Service that resolves to the target, if any, as
	// "namespace/name".
	Alias string `json:"alias,omitempty"`
	// External lists destinations outside the pod network. An entry without ports allows
	// all ports.
	External []ExternalTarget `json:"external,omitempty"`
	// Public lists the destinations whose host is "*", for any public host. An agent
	// that predates the field ignores it, and so allows nothing. In external, such an
	// agent would take that host to include private addresses.
	Public []ExternalTarget `json:"public,omitempty"`
	// Limits lists the restrictions that NetworkPolicies place on the external
	// destinations.
	Limits []EgressLimit `json:"limits,omitempty"`
	// Observed marks undeclared access that observe mode allows for all pods in a
	// namespace. Nodes record its use.
	Observed bool `json:"observed,omitempty"`
	// Denied is the target, as "namespace/name", if its provider has not consented.
	// The Grant then allows nothing.
	Denied string `json:"denied,omitempty"`
	// Nodes lists the sorted names of the nodes that run pods of the consumer or the
	// target.
	Nodes []string `json:"nodes,omitempty"`
}

// ListExternal returns all destinations outside the pod network: External, then Public.
func (g *GrantSpec) ListExternal() []ExternalTarget {
	if len(g.Public) == 0 {
		return g.External
	}
	return slices.Concat(g.External, g.Public)
}

// Concerns reports whether the named node needs the Grant. A Grant that has pods but
// no Nodes was stored by an earlier version, and concerns every node until it is
// rewritten.
func (g *GrantSpec) Concerns(node string) bool {
	return slices.Contains(g.Nodes, node) || len(g.Nodes) == 0 && len(g.From) > 0
}

// Pods yields the UID and IP address of each pod of the consumer and the target. It
// may yield a pod more than once.
func (g *GrantSpec) Pods(yield func(uid, ip string) bool) {
	for _, f := range g.From {
		if !yield(f.PodUID, f.IP) {
			return
		}
	}
	for _, p := range g.Ports {
		for _, list := range [][]GrantEndpoint{p.Endpoints, p.NotReady} {
			for _, e := range list {
				if !yield(e.PodUID, e.IP) {
					return
				}
			}
		}
	}
}

// GrantPort is one Service port with the endpoints behind it.
type GrantPort struct {
	// Name is the name of the Service port, if it has one.
	Name string `json:"name,omitempty"`
	// Protocol is the protocol of the Service port, such as TCP or UDP.
	Protocol string `json:"protocol"`
	// Port is the Service port number. For every port it is 0, and so is each endpoint's port.
	Port int32 `json:"port"`
	// Endpoints lists the addresses and target ports of the Service's ready pods.
	Endpoints []GrantEndpoint `json:"endpoints,omitempty"`
	// NotReady lists the Service's pods that are starting, unready or terminating, and
	// those that have just left it. They stay reachable so that requests in flight can
	// finish, but are excluded from load balancing and DNS.
	NotReady []GrantEndpoint `json:"notReady,omitempty"`
	// Closed lists the connections that NetworkPolicies block.
	Closed []GrantClosure `json:"closed,omitempty"`
}

// GrantClosure blocks traffic from one set of pods to another.
type GrantClosure struct {
	// From lists the sorted UIDs of the source pods. An empty list matches all pods.
	From []string `json:"from,omitempty"`
	// To lists the sorted UIDs of the destination pods. An empty list matches all
	// pods.
	To []string `json:"to,omitempty"`
	// By is a comma-separated list of the NetworkPolicies that block the traffic, each
	// as "namespace/name".
	By string `json:"by"`
}

// ClosedBy returns the NetworkPolicies that block the pod with UID from from
// connecting to the pod with UID to, in the form of [GrantClosure.By]. It returns ""
// if the connection is allowed. A pod may always connect to itself.
func (p *GrantPort) ClosedBy(from, to string) string {
	if from == to {
		return ""
	}
	has := func(list []string, uid string) bool {
		_, found := slices.BinarySearch(list, uid)
		return found || len(list) == 0
	}
	for _, c := range p.Closed {
		if has(c.From, from) && has(c.To, to) {
			return c.By
		}
	}
	return ""
}

// GrantEndpoint is one backend of a Service port.
type GrantEndpoint struct {
	// IP is the IP address of the endpoint.
	IP string `json:"ip"`
	// Port is the target port on the endpoint.
	Port int32 `json:"port"`
	// PodUID is the UID of the endpoint's pod, if any.
	PodUID string `json:"podUID,omitempty"`
	// Hostname is the pod's DNS hostname in a headless Service, if any.
	Hostname string `json:"hostname,omitempty"`
}

// GrantSource is a pod of the consumer.
type GrantSource struct {
	// IP is the IP address of the pod.
	IP string `json:"ip"`
	// PodUID is the UID of the pod.
	PodUID string `json:"podUID"`
	// Workload is the pod's owner, such as "Deployment/web". It is set in observe mode.
	Workload string `json:"workload,omitempty"`
}

// DeepCopyObject implements [runtime.Object].
func (g *Grant) DeepCopyObject() runtime.Object { return copyJSON(g) }

// DeepCopy returns an independent copy.
func (g *Grant) DeepCopy() *Grant { return copyJSON(g) }
