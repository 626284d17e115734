package feature

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// earlierReleases precede 558b6727. The version of a build from Git ends with its commit.
var earlierReleases = []string{"-fb19399", "-3e4a7dc", "-9bdf54c"}

// Server is what a server last reported.
type Server struct {
	Address string
	// Features is the result of [ReadServer].
	Features []string
	// IsUnknown says that the server has never reported.
	IsUnknown bool
}

// ReadServer returns the names of the features of a server that has answered. Only its
// version tells release 9bdf54c from 558b6727, so a build without one counts as the latter.
func ReadServer(status api.MemberStatus) []string {
	if status.Features != "" {
		return api.SplitList(status.Features)
	}

	isInVersion := func(commit string) bool { return strings.Contains(status.Version, commit) }
	if status.Disk == nil || slices.ContainsFunc(earlierReleases, isInVersion) {
		return nil
	}

	var names []string
	for _, f := range table {
		if f.predatesReports {
			names = append(names, f.Name)
		}
	}
	return names
}

// IsMissingOn reports whether the agent of a node needs the feature and lacks it. Every
// agent replaces its Node's status when it starts, so a downgrade withdraws the features.
func (f Feature) IsMissingOn(node *corev1.Node) bool {
	status := &node.Status
	hasAgent := status.NodeInfo.KubeletVersion != ""
	if !f.NeedsAgents || !hasAgent {
		return false
	}
	if len(status.DeclaredFeatures) > 0 {
		return !slices.Contains(status.DeclaredFeatures, f.Name)
	}

	// Release 558b6727 was the first to reserve memory, which also identifies a build without a version.
	reservesMemory := status.Allocatable.Memory().Cmp(*status.Capacity.Memory()) < 0
	is558b6727 := reservesMemory || strings.Contains(status.NodeInfo.KubeletVersion, "-558b6727")
	return !f.predatesReports || !is558b6727
}

// Summarize returns what a cluster supports whose leader has this version.
func Summarize(servers []Server, nodes []*corev1.Node) *api.FeatureSupport {
	support := &api.FeatureSupport{Features: make(map[string]api.FeatureGap, len(table))}
	for _, f := range table {
		var gap api.FeatureGap
		for _, server := range servers {
			if server.IsUnknown {
				gap.UnknownServers = append(gap.UnknownServers, server.Address)
			} else if !slices.Contains(server.Features, f.Name) {
				gap.Servers = append(gap.Servers, server.Address)
			}
		}

		for _, node := range nodes {
			if f.IsMissingOn(node) {
				gap.Nodes = append(gap.Nodes, node.Name)
			}
		}
		support.Features[f.Name] = gap
	}
	return support
}
