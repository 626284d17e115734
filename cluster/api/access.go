package api

import "time"

// AccessReport holds the traffic that a node's agent has counted for each declared
// access since it started, in both directions together. It is served as the "access"
// subresource of a Node, and is not stored.
type AccessReport struct {
	// Node is the name of the node.
	Node string `json:"node"`
	// Access holds the counts of each granted access.
	Access []AccessCount `json:"access"`
	// Dependencies holds the traffic of the node's pods by Dependency UID. Unlike
	// Access, it includes pods that no longer exist. A Dependency on [AnyPort] also has
	// an entry for each port that it has used, such as "UID:8123/TCP".
	Dependencies map[string]Traffic `json:"dependencies,omitempty"`
	// Since is the time from which Dependencies is complete.
	Since time.Time `json:"since,omitzero"`
	// Incomplete is why the node cannot count all traffic now, if it cannot.
	Incomplete string `json:"incomplete,omitempty"`
}

// Traffic is the traffic of a Dependency, in both directions together.
type Traffic struct {
	// Packets counts the packets between pods.
	Packets uint64 `json:"packets"`
	// Connections counts the connections to external hosts and the API server.
	Connections uint64 `json:"connections"`
	// Bytes counts the bytes, including the IP headers of Packets.
	Bytes uint64 `json:"bytes"`
	// LastUsed is when a node last saw the counts increase.
	LastUsed time.Time `json:"lastUsed,omitzero"`
}

// Add returns the sum of the counts, with the later LastUsed.
func (t Traffic) Add(other Traffic) Traffic {
	t.Packets += other.Packets
	t.Connections += other.Connections
	t.Bytes += other.Bytes
	if other.LastUsed.After(t.LastUsed) {
		t.LastUsed = other.LastUsed
	}
	return t
}

// OtherHosts is the Target of the [AccessCount] for the hosts that a node had no room
// to count separately.
const OtherHosts = "other hosts"

// AccessCount is the traffic of one granted access, as counted on the consumer's node.
type AccessCount struct {
	// Namespace is the namespace of the consumer.
	Namespace string `json:"namespace"`
	// Consumer is a workload in Namespace, such as "Deployment/web".
	Consumer string `json:"consumer"`
	// Target is "namespace/service:port". For external access it may be a result of
	// FormatDestination.
	Target string `json:"target"`
	// Via is set if Target is a host or an address that was reached through a Dependency
	// on any public host. It is the Target of the count that includes this one, such as
	// "*:443".
	Via string `json:"via,omitempty"`
	// Declared is false for a workload's implicit use of its own Services, and if Via is set.
	Declared bool `json:"declared"`
	// Packets counts the packets, unless External is set.
	Packets uint64 `json:"packets"`
	// Bytes counts the bytes of those packets, or the payload if External is set.
	Bytes uint64 `json:"bytes"`
	// External marks access that is relayed, and so is counted in connections instead
	// of packets.
	External bool `json:"external,omitempty"`
	// Connections counts the connections if External is set.
	Connections uint64 `json:"connections,omitempty"`
}
