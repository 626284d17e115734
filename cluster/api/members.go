package api

import (
	"net"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Routes and headers of a cluster's servers.
const (
	// PathMembers serves a ClusterStatus for a GET, even without a quorum. The
	// parameter digest=true adds state digests. DELETE on PathMembers/ID removes a
	// server.
	PathMembers = "/writ/v1/members"
	// PathServerTokens creates a ServerToken for a POST that holds its expiry time.
	PathServerTokens = "/writ/v1/server-tokens"
	// PathServerJoin serves the cluster's keys to the holder of a ServerToken.
	PathServerJoin = "/writ/v1/server-join"
	// PathBackup serves a backup of the cluster for a GET.
	PathBackup = "/writ/v1/backup"
	// HeaderServers lists the URLs of all servers, separated by commas, in every
	// response of a cluster that has several.
	HeaderServers = "Writ-Servers"
	// ExtensionServers names the extension of a kubeconfig cluster entry that lists
	// the URLs of all servers under "urls".
	ExtensionServers = "writ.dev/servers"
)

// The roles of a member.
const (
	RoleLeader   = "leader"
	RoleVoter    = "voter"
	RoleNonVoter = "non-voter"
)

// ClusterStatus describes the servers of a cluster, as seen by one of them.
type ClusterStatus struct {
	// Leader is the ID of the leader, or empty if there is none.
	Leader string `json:"leader"`
	// Members describes each server.
	Members []MemberStatus `json:"members"`
	// CAExpires is when the cluster's certificate authority expires.
	CAExpires time.Time `json:"caExpires"`
	// Received is the responding server's time when it received the request.
	Received time.Time `json:"received,omitzero"`
	// Answered is the responding server's time when it responded.
	Answered time.Time `json:"answered,omitzero"`
}

// MemberStatus describes one server. If the server did not respond, Error is set and
// the fields after it are zero.
type MemberStatus struct {
	// ID identifies the member.
	ID string `json:"id"`
	// Address is the member's host:port.
	Address string `json:"address"`
	// Role is RoleLeader, RoleVoter or RoleNonVoter.
	Role string `json:"role"`
	// Error is why the member did not respond.
	Error string `json:"error,omitempty"`

	// Version is the version of Writ that the member runs.
	Version string `json:"version,omitempty"`
	// Term is the member's Raft term.
	Term uint64 `json:"term"`
	// Revision is the revision of the member's state.
	Revision uint64 `json:"revision"`
	// Lag is the number of revisions by which the member is behind the newest.
	Lag uint64 `json:"lag"`
	// Digest is the SHA-256 digest of the member's whole state at Revision, if it was
	// requested.
	Digest string `json:"digest,omitempty"`
	// CertificateExpires is when the member's certificate expires.
	CertificateExpires time.Time `json:"certificateExpires,omitzero"`
	// EncryptionKey is the ID of the key with which the member's data was last fully
	// encrypted.
	EncryptionKey string `json:"encryptionKey,omitempty"`

	// ExternalCertificateExpires is when the serving certificate from another CA
	// expires, if there is one.
	ExternalCertificateExpires time.Time `json:"externalCertificateExpires,omitzero"`
	// Disk is the file system of the member's data.
	Disk *DiskSpace `json:"disk,omitempty"`
	// Time is the time on the member's clock.
	Time time.Time `json:"time,omitzero"`
	// Clock is the offset of that clock from the responding server's.
	Clock *ClockOffset `json:"clock,omitempty"`
	// Features declares the member's protocol level, as a name of the form protocol-N among others.
	Features string `json:"features,omitempty"`
}

// GetProtocol returns the member's protocol level.
func (m MemberStatus) GetProtocol() int { return ReadProtocol(SplitList(m.Features)) }

// RunsOn reports whether the member's host is the name or an address of a node.
func (m MemberStatus) RunsOn(node *corev1.Node) bool {
	host, _, _ := net.SplitHostPort(m.Address)
	shortName, _, _ := strings.Cut(host, ".")
	if strings.EqualFold(host, node.Name) || (net.ParseIP(host) == nil && strings.EqualFold(shortName, node.Name)) {
		return true
	}
	return slices.ContainsFunc(node.Status.Addresses, func(a corev1.NodeAddress) bool { return strings.EqualFold(a.Address, host) })
}

// ServerToken is a token with which servers can join the cluster.
type ServerToken struct {
	// Token is the secret value. It is empty in a request.
	Token string `json:"token,omitempty"`
	// Expires is when the token expires.
	Expires time.Time `json:"expires"`
}

// HintMovedServers is the remedy for servers and agents that cannot find the servers.
const HintMovedServers = "if the servers have new addresses, restart every server and agent with --servers IP,IP,IP or $WRIT_SERVERS; see docs/servers.md"

// MessageLeaderLost is the message of a 503 for a request whose outcome is unknown.
const MessageLeaderLost = "the leader was lost during the request, which may or may not have been applied"
