package api

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

// ObservationKind exists only on Kubernetes, after 'writ observer install', so [Kinds]
// does not list it.
var ObservationKind = Kind{
	Group: Group, Version: Version, Kind: "Observation", Resource: "observations", Singular: "observation",
	Namespaced: true, Custom: true,
}

const (
	// ObservationInterval is the longest time between two reports of a working
	// observer. An Observation with an older report says nothing about the time since.
	ObservationInterval = 5 * time.Minute
	// ObservationRetention is how long an Observation keeps a connection after it was
	// last seen.
	ObservationRetention = 7 * 24 * time.Hour
)

// Observation records the connections of one namespace's pods on one Kubernetes node.
// It has the name of the node, and only that node's observer writes it.
type Observation struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`

	// Coverage says for which time the records are evidence.
	Coverage ObservationCoverage `json:"coverage"`
	// Outgoing lists the connections that the pods opened or tried to open.
	Outgoing []ObservedConnection `json:"outgoing,omitempty"`
	// Incoming lists the connections to the pods. An attempt that was stopped before it
	// had a pod's address, or before it reached this node, is only in the caller's
	// outgoing list.
	Incoming []ObservedConnection `json:"incoming,omitempty"`
}

// ObservationCoverage says when a node was observed, and what was missed.
type ObservationCoverage struct {
	// Since is when the observation began.
	Since metav1.Time `json:"since"`
	// LastReport is when the observer last wrote the object. It does so at least every
	// five minutes, also if there is no traffic.
	LastReport metav1.Time `json:"lastReport"`
	// Stopped says that the observer shut down at the time of the last report. The next
	// one to start on the node clears it.
	Stopped bool `json:"stopped,omitempty"`
	// Gaps lists the periods in which the observer did not run, or could not watch the
	// API, oldest first.
	Gaps []ObservationGap `json:"gaps,omitempty"`
	// DroppedPackets counts the packets that the observer could not keep up with. They
	// may belong to any namespace on the node.
	DroppedPackets int64 `json:"droppedPackets,omitempty"`
	// DroppedRecords counts how often a record was evicted or left out because the
	// object was full.
	DroppedRecords int64 `json:"droppedRecords,omitempty"`
	// LastDropped is when a packet or a record was last dropped.
	LastDropped metav1.Time `json:"lastDropped,omitzero"`
	// Unobserved lists the workloads with a pod on the node whose traffic cannot be
	// attributed, because it uses the host's network or ended without a known address.
	Unobserved []WorkloadReference `json:"unobserved,omitempty"`
}

// ObservationGap is a period for which records may be missing.
type ObservationGap struct {
	// From is the start of the period.
	From metav1.Time `json:"from"`
	// To is the end of the period.
	To metav1.Time `json:"to"`
}

// ObservedConnection sums up the attempts between a workload and one peer, on one port.
type ObservedConnection struct {
	// Workload is the workload in the Observation's namespace: the consumer of an
	// outgoing connection, or the server of an incoming one.
	Workload WorkloadReference `json:"workload"`
	// Peer is the destination of an outgoing connection, or the caller of an incoming
	// one.
	Peer ObservedPeer `json:"peer"`
	// Port is the destination port: the Service's if the peer is a Service, and
	// otherwise that of the pod or host.
	Port int32 `json:"port"`
	// Protocol is TCP or UDP.
	Protocol corev1.Protocol `json:"protocol"`
	// Backends lists the last few workloads that the peer's address was translated to.
	Backends []ObservedBackend `json:"backends,omitempty"`
	// Addresses lists the last few addresses of a peer that is a host name.
	Addresses []string `json:"addresses,omitempty"`
	// CallerLacksLabels says of an incoming connection that the last pod to open it did
	// not have the labels by which an Offer admits a consumer.
	CallerLacksLabels bool `json:"callerLacksLabels,omitempty"`

	// Answered counts the attempts that were accepted or, for UDP, replied to. A
	// connection that was already open counts only if no other was answered.
	Answered int64 `json:"answered,omitempty"`
	// Unanswered counts the attempts that got no answer, or were rejected by ICMP, as
	// those that a NetworkPolicy denies do. One-way UDP traffic also counts.
	Unanswered int64 `json:"unanswered,omitempty"`
	// Rejected counts those of the unanswered attempts that were rejected by ICMP.
	Rejected int64 `json:"rejected,omitempty"`
	// Reset counts the attempts that got a TCP reset, as from a closed port.
	Reset int64 `json:"reset,omitempty"`

	// FirstSeen is the time of the first attempt.
	FirstSeen metav1.Time `json:"firstSeen"`
	// LastSeen is when there last was an attempt or an open socket.
	LastSeen metav1.Time `json:"lastSeen"`
	// LastAnswered is when an attempt was last answered, or a connection was last seen
	// open.
	LastAnswered metav1.Time `json:"lastAnswered,omitzero"`
	// LastUnanswered is the time of the last unanswered attempt.
	LastUnanswered metav1.Time `json:"lastUnanswered,omitzero"`
	// LastReset is the time of the last attempt that was reset.
	LastReset metav1.Time `json:"lastReset,omitzero"`
}

// ObservedPeer is the other end of a connection. Exactly one of service, workload, node,
// host and address is set.
type ObservedPeer struct {
	// Namespace is the namespace of the Service or workload.
	Namespace string `json:"namespace,omitempty"`
	// Service is the name of the Service whose cluster IP was addressed.
	Service string `json:"service,omitempty"`
	// Workload is the workload of a pod. As a destination, the pod was addressed
	// directly, through a headless Service, or through a Service that the network plugin
	// translates in the socket.
	Workload WorkloadReference `json:"workload,omitzero"`
	// Node is the name of a node. It also stands for the pods in that node's network.
	Node string `json:"node,omitempty"`
	// Host is the name that the workload resolved to get the address. Pods choose it.
	Host string `json:"host,omitempty"`
	// Address is an IP address about which nothing else is known.
	Address string `json:"address,omitempty"`
}

// ObservedBackend is a workload that served, or was chosen to serve, a connection.
type ObservedBackend struct {
	// Namespace is the namespace of the workload.
	Namespace string `json:"namespace"`
	// Workload is the workload of the pod.
	Workload WorkloadReference `json:"workload"`
	// Port is the port of the pod.
	Port int32 `json:"port"`
}

// Add adds the counts and times of another node's record of the same connection.
func (c *ObservedConnection) Add(other ObservedConnection) {
	keepLater := func(own *metav1.Time, theirs metav1.Time) {
		if theirs.After(own.Time) {
			*own = theirs
		}
	}

	c.Answered += other.Answered
	c.Unanswered += other.Unanswered
	c.Rejected += other.Rejected
	c.Reset += other.Reset
	c.Addresses = slices.Concat(c.Addresses, other.Addresses)
	c.Backends = slices.Concat(c.Backends, other.Backends)

	if other.LastSeen.After(c.LastSeen.Time) {
		c.CallerLacksLabels = other.CallerLacksLabels
	}

	keepLater(&c.LastSeen, other.LastSeen)
	keepLater(&c.LastAnswered, other.LastAnswered)
	keepLater(&c.LastUnanswered, other.LastUnanswered)
	keepLater(&c.LastReset, other.LastReset)
}

// IsInUse reports whether the connection has worked, as far as one can tell of one-way UDP.
func (c ObservedConnection) IsInUse() bool { return c.Answered > 0 || c.MayBeOneWay() }

// MayBeOneWay reports whether datagrams got neither a reply nor an error.
func (c ObservedConnection) MayBeOneWay() bool {
	return c.Protocol == corev1.ProtocolUDP && c.Unanswered > c.Rejected
}

// String returns a name that is safe to print, such as "shop/db" or "shop/Deployment/web".
func (p ObservedPeer) String() string {
	switch {
	case p.Service != "":
		return p.Namespace + "/" + p.Service
	case p.Workload.Name != "":
		return p.Namespace + "/" + p.Workload.Kind + "/" + p.Workload.Name
	case p.Node != "":
		return "Node/" + p.Node
	case p.Host != "" && len(validation.IsDNS1123Subdomain(p.Host)) > 0:
		return strconv.QuoteToASCII(p.Host)
	}
	return cmp.Or(p.Host, p.Address)
}
