package api

import (
	"net/netip"
	"time"
)

// PathNodeHealth serves a [NodeHealth] for each node, for a GET by an administrator.
const PathNodeHealth = "/writ/v1/node-health"

// PathHealth runs the cluster's health checks for a GET by an administrator, and serves
// a Report of package cluster/health.
const PathHealth = "/writ/v1/health"

// NodeHealth is the health report of a node's agent. If Error is set, the
// fields after it are zero.
type NodeHealth struct {
	// Name is the name of the node.
	Name string `json:"name"`
	// Error is why the report could not be read.
	Error string `json:"error,omitempty"`

	// Time is the time on the node's clock.
	Time time.Time `json:"time,omitzero"`
	// Clock is the offset of that clock from the leader's.
	Clock *ClockOffset `json:"clock,omitempty"`
	// CertificateExpires is when the node's certificate expires.
	CertificateExpires time.Time `json:"certificateExpires,omitzero"`
	// Disk is the file system of the agent's directory.
	Disk DiskSpace `json:"disk,omitzero"`
	// VolumeDisk is the file system of the persistent volumes.
	VolumeDisk DiskSpace `json:"volumeDisk,omitzero"`
	// Volumes are the names in the node's volume directory, or nil if it cannot be
	// read.
	Volumes []string `json:"volumes,omitzero"`
	// VolumeRecords has what the node remembers of those volumes, by name.
	VolumeRecords map[string]VolumeRecord `json:"volumeRecords,omitempty"`
	// BackupPauses has the current or latest backup pause of those volumes, by name. A
	// volume whose latest backup needed no pause has no entry.
	BackupPauses map[string]BackupPause `json:"backupPauses,omitempty"`
	// RuntimeError is why the container runtime did not respond.
	RuntimeError string `json:"runtimeError,omitempty"`
	// Tunnels has the result of a probe of each other node, by name.
	Tunnels map[string]TunnelProbe `json:"tunnels,omitzero"`
	// Ports are the ports on which the node serves Ingresses.
	Ports []PublishedPort `json:"ports,omitzero"`
}

// BackupPause is a time for which a backup has paused the pods of a volume.
type BackupPause struct {
	// Millis is its length so far, in milliseconds.
	Millis int64 `json:"millis"`
	// Ongoing reports whether the pods are still paused.
	Ongoing bool `json:"ongoing,omitempty"`
	// Cause is what determines its length.
	Cause PauseCause `json:"cause"`
}

// PauseCause says what a node does during a [BackupPause].
type PauseCause string

const (
	// PauseChanges means that the node adds the latest changes to its local copy.
	PauseChanges PauseCause = "Changes"
	// PauseFileSystem means that the node makes its whole local copy, because the file
	// system does not show which files have changed.
	PauseFileSystem PauseCause = "FileSystem"
	// PauseNoRoom means that the node sends the volume, because a local copy does not fit.
	PauseNoRoom PauseCause = "NoRoom"
	// PauseNoCopy is like PauseNoRoom, for any other failure of the local copy.
	PauseNoCopy PauseCause = "NoCopy"
)

const (
	// ProbeHost is the host name for which a node's ingress answers 204 by itself.
	ProbeHost = "probe.writ.invalid"
	// AnnotationSkipPortRequests, set to "true" on a Node, keeps the leader from requesting
	// its published ports.
	AnnotationSkipPortRequests = "writ.dev/skip-port-requests"
)

// PublishedPort is the HTTP or HTTPS port of a node.
type PublishedPort struct {
	// Scheme is http or https.
	Scheme string `json:"scheme"`
	// Address is the IP address and the port that clients use.
	Address string `json:"address"`
	// ProxyProtocol lists the clients that must begin with the PROXY protocol.
	ProxyProtocol []netip.Prefix `json:"proxyProtocol,omitempty"`
	// OpenError is why the agent cannot open the port.
	OpenError string `json:"openError,omitempty"`
	// Requested reports whether the leader has sent a request to the port.
	Requested bool `json:"requested,omitempty"`
	// RequestError is why that request failed.
	RequestError string `json:"requestError,omitempty"`
}

// TunnelProbe is the result of a round trip through the tunnel to another node. The
// zero value is a success.
type TunnelProbe struct {
	// Error is why the node could not send a probe.
	Error string `json:"error,omitempty"`
	// Unusable is why the two nodes cannot have a tunnel.
	Unusable string `json:"unusable,omitempty"`
	// Unanswered is set if no packet came back.
	Unanswered bool `json:"unanswered,omitempty"`
	// LostBytes is the size of the pods' largest packets, if only small ones came back.
	LostBytes int `json:"lostBytes,omitempty"`
}

// DiskSpace describes the file system of a directory.
type DiskSpace struct {
	// Path is the directory.
	Path string `json:"path"`
	// Error is why the file system could not be measured.
	Error string `json:"error,omitempty"`
	// FreeBytes is the available space.
	FreeBytes int64 `json:"freeBytes"`
	// TotalBytes is the size of the file system. Only agents report it.
	TotalBytes int64 `json:"totalBytes,omitempty"`
	// MinFreeBytes is the threshold below which a server rejects writes, or a node has
	// disk pressure.
	MinFreeBytes int64 `json:"minFreeBytes"`
	// LowOnInodes reports whether the file system is running out of inodes.
	LowOnInodes bool `json:"lowOnInodes,omitempty"`
}

// IsFull reports whether the free space is below the minimum.
func (d DiskSpace) IsFull() bool { return d.FreeBytes < d.MinFreeBytes }

// IsLow reports whether the free space is below twice the minimum or below 512 MiB. It
// returns false if Error is set.
func (d DiskSpace) IsLow() bool {
	return d.Error == "" && d.FreeBytes < max(2*d.MinFreeBytes, 512<<20)
}

// ClockOffset is how far one clock is ahead of another. Because a measurement takes a
// round trip, the offset is known only within bounds.
type ClockOffset struct {
	// MinSeconds is the lower bound of the offset.
	MinSeconds float64 `json:"minSeconds"`
	// MaxSeconds is the upper bound of the offset.
	MaxSeconds float64 `json:"maxSeconds"`
}

// MeasureClock returns the offset of a remote clock that showed remote at some
// moment between the local times start and end.
func MeasureClock(start, remote, end time.Time) *ClockOffset {
	return &ClockOffset{MinSeconds: remote.Sub(end).Seconds(), MaxSeconds: remote.Sub(start).Seconds()}
}
