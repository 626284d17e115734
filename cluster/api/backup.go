package api

import "time"

// PathVolumes, followed by a PersistentVolume's name, returns its VolumeState for a
// GET. A PUT of one volume section restores its missing data.
const PathVolumes = "/writ/v1/volumes/"

// VolumeState is what a node knows of a volume's directory.
type VolumeState struct {
	Exists bool `json:"exists"`
	// Bytes is the disk space that it takes.
	Bytes int64 `json:"bytes"`
	// FreeBytes is what the node can store before it comes under disk pressure.
	FreeBytes int64 `json:"freeBytes"`
}

// BackupRecordName is the ConfigMap in kube-system where 'writ backup' keeps a
// BackupRecord, as JSON under BackupRecordKey.
const BackupRecordName, BackupRecordKey = "writ-backup", "record.json"

// BackupRecord has the times of the latest backups. A zero time means never.
type BackupRecord struct {
	// Objects is the latest backup of any kind, and Volumes the latest that has all volumes.
	Objects time.Time `json:"objects,omitzero"`
	Volumes time.Time `json:"volumes,omitzero"`
	// Failure is why the latest attempt failed or was incomplete.
	Failure string `json:"failure,omitempty"`
	// Next is when the next scheduled backup is due, if the latest was scheduled.
	Next time.Time `json:"next,omitzero"`
}
