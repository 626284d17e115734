package api

import "time"

// PathNodeHealth answers an administrator's GET with a NodeHealth for each node.
const PathNodeHealth = "/writ/v1/node-health"

// NodeHealth is what an agent reports when it is asked. If Error or Outdated is
// set, the fields after them are zero.
type NodeHealth struct {
	Name  string `json:"name"`
	Error string `json:"error,omitempty"`
	// Outdated marks an agent from before this report.
	Outdated bool `json:"outdated,omitempty"`

	// Time is its clock, and Clock compares that with the leader's.
	Time               time.Time    `json:"time,omitzero"`
	Clock              *ClockOffset `json:"clock,omitempty"`
	CertificateExpires time.Time    `json:"certificateExpires,omitzero"`
	// Disk holds the agent's directory, and VolumeDisk the persistent volumes.
	Disk       DiskSpace `json:"disk,omitzero"`
	VolumeDisk DiskSpace `json:"volumeDisk,omitzero"`
	// Volumes are the names in its volume directory, or nil if that cannot be read.
	Volumes []string `json:"volumes,omitzero"`
	// RuntimeError is why the container runtime did not answer.
	RuntimeError string `json:"runtimeError,omitempty"`
}

// DiskSpace describes the file system of a directory.
type DiskSpace struct {
	Path string `json:"path"`
	// Error is why it could not be measured.
	Error     string `json:"error,omitempty"`
	FreeBytes int64  `json:"freeBytes"`
	// TotalBytes is reported by agents only.
	TotalBytes int64 `json:"totalBytes,omitempty"`
	// MinFreeBytes is where a server refuses writes, or a node has disk pressure.
	MinFreeBytes int64 `json:"minFreeBytes"`
	LowOnInodes  bool  `json:"lowOnInodes,omitempty"`
}

// IsFull reports whether the free space is below the minimum.
func (d DiskSpace) IsFull() bool { return d.FreeBytes < d.MinFreeBytes }

// IsLow reports whether the free space is below twice the minimum, or 512 MiB.
func (d DiskSpace) IsLow() bool {
	return d.Error == "" && d.FreeBytes < max(2*d.MinFreeBytes, 512<<20)
}

// ClockOffset is how far one clock is ahead of another. The round trip of the
// measurement leaves the true value between two bounds.
type ClockOffset struct {
	MinSeconds float64 `json:"minSeconds"`
	MaxSeconds float64 `json:"maxSeconds"`
}

// MeasureClock returns the offset of a remote clock that showed remote at some
// moment between the local times start and end.
func MeasureClock(start, remote, end time.Time) *ClockOffset {
	return &ClockOffset{MinSeconds: remote.Sub(end).Seconds(), MaxSeconds: remote.Sub(start).Seconds()}
}
