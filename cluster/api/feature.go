package api

// PathFeatures serves the leader's [FeatureSupport] for a GET by any authenticated user.
const PathFeatures = "/writ/v1/features"

// CodeUpgradeNeeded is the Problem code for a feature that a server or an agent lacks.
const CodeUpgradeNeeded = "UpgradeNeeded"

// FeatureSupport says which features of package cluster/feature a cluster can enforce.
type FeatureSupport struct {
	// Features has an entry for each feature that the leader has, by name. It is empty
	// if the leader is release 558b6727 or older.
	Features map[string]FeatureGap `json:"features,omitempty"`
}

// FeatureGap lists the members that keep a cluster from accepting a feature. The zero
// value means that the cluster accepts it.
type FeatureGap struct {
	// Servers has the addresses of the servers that lack the feature.
	Servers []string `json:"servers,omitempty"`
	// UnknownServers has the addresses of the unreachable servers that have never
	// reported their features.
	UnknownServers []string `json:"unknownServers,omitempty"`
	// Nodes has the names of the nodes whose agents need the feature and lack it.
	Nodes []string `json:"nodes,omitempty"`
}
