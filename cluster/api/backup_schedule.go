package api

import "time"

// BackupSchedulePrefix begins the name of each ConfigMap in kube-system that holds a
// [BackupSchedule], as JSON under the key BackupRecordKey.
const BackupSchedulePrefix = "writ-backup-schedule-"

// BackupSchedule is the record of one 'writ backup --schedule'. Destination, Host and
// Volumes identify the schedule.
type BackupSchedule struct {
	// Destination is an absolute directory or an s3:// URL, with a final separator.
	Destination string `json:"destination"`
	// Host is the machine of a directory, or the endpoint of a bucket. It is empty for
	// Amazon S3.
	Host string `json:"host,omitempty"`
	// Volumes reports whether the backups include the volumes.
	Volumes bool `json:"volumes"`
	// Schedule is the cron schedule, in UTC.
	Schedule string `json:"schedule"`
	// Keep selects the backups that no pruning of the destination may delete.
	Keep BackupRetention `json:"keep,omitzero"`
	// LastSuccess is when the last complete backup was saved. A zero time means never.
	LastSuccess time.Time `json:"lastSuccess,omitzero"`
	// LastFile is the file name of that backup.
	LastFile string `json:"lastFile,omitempty"`
	// Due is the first scheduled time that has no complete backup yet.
	Due time.Time `json:"due"`
	// Failure is why the latest attempt failed.
	Failure string `json:"failure,omitempty"`
}

// BackupRetention selects the backups to keep. The zero value prunes nothing.
type BackupRetention struct {
	// Last is the number of newest backups to keep.
	Last int `json:"last,omitempty"`
	// Daily keeps the first backup of each of this many latest days that have a backup.
	Daily int `json:"daily,omitempty"`
	// Weekly does the same for weeks, which begin on Monday.
	Weekly int `json:"weekly,omitempty"`
	// Monthly does the same for months.
	Monthly int `json:"monthly,omitempty"`
}
