package api

import "time"

// AccessReport is what a node's agent has counted since it started: the
// packets of every declared access, both directions together. It is served,
// not stored, as the subresource "access" of a Node.
type AccessReport struct {
	Node   string        `json:"node"`
	Access []AccessCount `json:"access"`
	// Dependencies has the traffic of the node's pods by Dependency UID. Unlike
	// Access, it includes pods that are gone. It is complete from Since on.
	Dependencies map[string]Traffic `json:"dependencies,omitempty"`
	Since        time.Time          `json:"since,omitzero"`
}

// Traffic is the use of a Dependency, both directions together.
type Traffic struct {
	// Packets are counted between pods, and Connections to external hosts and the API.
	Packets     uint64 `json:"packets"`
	Connections uint64 `json:"connections"`
	// Bytes includes the IP headers of Packets.
	Bytes uint64 `json:"bytes"`
	// LastUsed is when a node last saw the counts grow.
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

// AccessCount is the traffic of one granted access. Consumer is a workload in
// Namespace, such as "Deployment/web"; Target is "namespace/service:port".
// Packets are counted on the consumer's node.
type AccessCount struct {
	Namespace string `json:"namespace"`
	Consumer  string `json:"consumer"`
	Target    string `json:"target"`
	// Declared is false for a workload's implicit use of its own Services.
	Declared bool   `json:"declared"`
	Packets  uint64 `json:"packets"`
	Bytes    uint64 `json:"bytes"`
	// External access is relayed, so it counts Connections and payload Bytes
	// instead of packets. Its Target may be a FormatDestination.
	External    bool   `json:"external,omitempty"`
	Connections uint64 `json:"connections,omitempty"`
}
