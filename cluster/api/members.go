package api

import "time"

// Routes and headers of a cluster's servers.
const (
	// PathMembers answers GET with a ClusterStatus, also without a quorum, and with
	// digests for ?digest=true. DELETE on PathMembers/ID removes a server.
	PathMembers = "/writ/v1/members"
	// PathServerTokens answers the POST of a ServerToken's expiry with the token.
	PathServerTokens = "/writ/v1/server-tokens"
	// PathServerJoin gives the holder of such a token the cluster's keys.
	PathServerJoin = "/writ/v1/server-join"
	// PathBackup answers GET with a backup of the cluster.
	PathBackup = "/writ/v1/backup"
	// HeaderServers lists the URLs of all servers, separated by commas, in every
	// response of a cluster that has several.
	HeaderServers = "Writ-Servers"
	// ExtensionServers is the extension of a kubeconfig's cluster that lists them as "urls".
	ExtensionServers = "writ.dev/servers"
)

// The roles of a member.
const (
	RoleLeader   = "leader"
	RoleVoter    = "voter"
	RoleNonVoter = "non-voter"
)

// ClusterStatus is the servers as one of them sees them.
type ClusterStatus struct {
	// Leader is a member's ID, or empty.
	Leader  string         `json:"leader"`
	Members []MemberStatus `json:"members"`
	// CAExpires is when the cluster's certificate authority expires.
	CAExpires time.Time `json:"caExpires"`
	// Received and Answered are this server's clock at both ends of the request.
	Received time.Time `json:"received,omitzero"`
	Answered time.Time `json:"answered,omitzero"`
}

// MemberStatus describes a server. If it did not answer, Error says why and the
// fields after it are zero.
type MemberStatus struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	Role    string `json:"role"`
	Error   string `json:"error,omitempty"`

	Version string `json:"version,omitempty"`
	Term    uint64 `json:"term"`
	// Revision is that of its state, and Lag how far it is behind the newest.
	Revision uint64 `json:"revision"`
	Lag      uint64 `json:"lag"`
	// Digest is the SHA-256 of its whole state at Revision.
	Digest             string    `json:"digest,omitempty"`
	CertificateExpires time.Time `json:"certificateExpires,omitzero"`
	// EncryptionKey is the ID of the key that its data was last fully encrypted with.
	EncryptionKey string `json:"encryptionKey,omitempty"`

	// Older servers neither report nor pass on the following fields.

	// ExternalCertificateExpires is for the certificate from another CA, if there is one.
	ExternalCertificateExpires time.Time  `json:"externalCertificateExpires,omitzero"`
	Disk                       *DiskSpace `json:"disk,omitempty"`
	// Time is its clock, and Clock compares that with the answering server's.
	Time  time.Time    `json:"time,omitzero"`
	Clock *ClockOffset `json:"clock,omitempty"`
}

// ServerToken lets servers join.
type ServerToken struct {
	Token   string    `json:"token,omitempty"`
	Expires time.Time `json:"expires"`
}

// HintMovedServers is the remedy for servers and agents that cannot find the servers.
const HintMovedServers = "if the servers have new addresses, restart every server and agent with --servers IP,IP,IP or $WRIT_SERVERS; see docs/servers.md"

// MessageLeaderLost is the message of a 503 for a request whose outcome is unknown.
const MessageLeaderLost = "the leader was lost during the request, which may or may not have been applied"
