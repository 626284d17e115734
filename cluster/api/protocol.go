package api

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/internal/phrase"
)

// Protocol is the level of this version's servers, agents and clients. A release raises it if
// the members of the previous release would drop, ignore or reject something that it writes.
// A cluster admits members of this level and of the one before.
const Protocol = 2

// PathProtocol serves the leader's [ProtocolReport] for a GET by any authenticated user.
const PathProtocol = "/writ/v1/features"

// CodeUpgradeNeeded is the code of a refusal because a server or an agent is below [Protocol].
const CodeUpgradeNeeded = "UpgradeNeeded"

// levelPrefix and a number declare a member's level.
const levelPrefix = "protocol-"

// level1Features are what members of level 1 declare instead of a level, and what they and
// their clients expect of every other member.
var level1Features = []string{
	"all-external-ports", "any-public-host", "any-service-port", "blueprint-placeholders", "class-tools",
	"class-versions", "dependency-variables", "edition-2027", "ingress-protection", "logins",
	"protect-availability", "release-renames", "service-instances", "stable-address", "tasks",
}

// DeclareProtocol returns the names by which a member of this version reports its level.
func DeclareProtocol() []string {
	return slices.Sorted(slices.Values(append([]string{levelPrefix + strconv.Itoa(Protocol)}, level1Features...)))
}

// ReadProtocol returns the level that a member has declared. It is 0 for one that declares nothing.
func ReadProtocol(declared []string) int {
	for _, name := range declared {
		if level, ok := strings.CutPrefix(name, levelPrefix); ok {
			number, _ := strconv.Atoi(level) // 0 if it is malformed
			return number
		}
	}
	return min(len(declared), 1)
}

// ReadAgentProtocol returns the level of a node's agent. A node without an agent holds nothing
// back, so it counts as current.
func ReadAgentProtocol(node *corev1.Node) int {
	if node.Status.NodeInfo.KubeletVersion == "" {
		return Protocol
	}
	return ReadProtocol(node.Status.DeclaredFeatures)
}

// CheckMember refuses a server or an agent that is more than one level behind.
func CheckMember(name string, level int) error {
	if level >= Protocol-1 {
		return nil
	}
	return fmt.Errorf("%s has protocol level %d, and this cluster needs at least %d; restart it with the servers' release of Writ", name, level, Protocol-1)
}

// ProtocolReport has the protocol levels of a cluster's members.
type ProtocolReport struct {
	// Leader is the level of the leading server. It is 0 if that is below level 2.
	Leader int `json:"leader"`
	// Servers has the level of each server by its address. One that has never answered has 0.
	Servers map[string]int `json:"servers"`
	// Nodes has the level of each node's agent.
	Nodes map[string]int `json:"nodes"`
	// Features is for clients of level 1.
	Features map[string]struct{} `json:"features"`
}

// NewProtocolReport returns the report of a leader of this version, without nodes.
func NewProtocolReport(servers map[string]int) *ProtocolReport {
	r := &ProtocolReport{Leader: Protocol, Servers: servers, Nodes: map[string]int{}, Features: map[string]struct{}{}}
	for _, name := range level1Features {
		r.Features[name] = struct{}{}
	}
	return r
}

// Check returns an error that names the members below [Protocol], with the remedy.
func (r *ProtocolReport) Check() error {
	if r.Leader < Protocol {
		return errors.New("the leading server runs an older release; upgrade the servers and agents first, or use their release of writ")
	}
	if names := listOutdated(r.Servers); names != "" {
		return fmt.Errorf("these servers run an older release, or have not answered: %s; upgrade each, or run 'writ server remove' for one that is lost", names)
	}
	if names := listOutdated(r.Nodes); names != "" {
		return fmt.Errorf("these nodes run an older agent: %s; upgrade each, or run 'writ drain NODE --lost' for one that is lost", names)
	}
	return nil
}

func listOutdated(levels map[string]int) string {
	const maxNamed = 5

	var names []string
	for name, level := range levels {
		if level < Protocol {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return phrase.JoinFirst(names, maxNamed)
}
