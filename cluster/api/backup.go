package api

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// PathVolumes, followed by the name of a PersistentVolume, serves its [VolumeState]
// for a GET. A PUT of one volume section of a backup restores its missing data. A PUT
// to NAME/replace?keep=CLAIM replaces its data, and keeps the present data as a new claim.
const PathVolumes = "/writ/v1/volumes/"

// VolumeState describes the directory of a volume on its node.
type VolumeState struct {
	// Exists reports whether the directory exists.
	Exists bool `json:"exists"`
	// Bytes is the disk space that the directory uses.
	Bytes int64 `json:"bytes"`
	// FreeBytes is how much more the node can store before it comes under disk
	// pressure.
	FreeBytes int64 `json:"freeBytes"`
	// CanReplace is always true. Clients of protocol level 1 require it.
	CanReplace bool `json:"canReplace,omitempty"`
	// IsAwaited reports whether a running replacement may still move data to this volume.
	IsAwaited bool `json:"isAwaited,omitempty"`
}

// VolumeRecord is what a node remembers of one of its volumes, so that the claim can be
// named and created again if a restored cluster lacks it.
type VolumeRecord struct {
	// Namespace is that of the claim.
	Namespace string `json:"namespace"`
	// Claim is the name of the claim.
	Claim string `json:"claim"`
	// Labels are those of the claim when a pod last mounted it.
	Labels map[string]string `json:"labels,omitempty"`
	// Released reports whether the claim was deleted.
	Released bool `json:"released,omitempty"`
	// Size is the capacity of the volume.
	Size resource.Quantity `json:"size"`
	// StorageClass is the class of the volume.
	StorageClass string `json:"storageClass,omitempty"`
	// ReclaimPolicy is that of the volume.
	ReclaimPolicy corev1.PersistentVolumeReclaimPolicy `json:"reclaimPolicy,omitempty"`
	// AccessModes are those of the volume.
	AccessModes []corev1.PersistentVolumeAccessMode `json:"accessModes,omitempty"`
}

// BackupRecordName is the name of the ConfigMap in kube-system in which 'writ backup'
// stores a [BackupRecord], as JSON under the key BackupRecordKey.
const BackupRecordName, BackupRecordKey = "writ-backup", "record.json"

// BackupRecord holds the times of the latest backups. A zero time means never.
type BackupRecord struct {
	// Objects is the time of the latest backup of any kind.
	Objects time.Time `json:"objects,omitzero"`
	// Volumes is the time of the latest backup that includes all volumes.
	Volumes time.Time `json:"volumes,omitzero"`
	// Failure is why the latest manual backup, or the latest attempt of a schedule, failed
	// or was incomplete.
	Failure string `json:"failure,omitempty"`
	// Next is when the next scheduled backup is due, of all schedules.
	Next time.Time `json:"next,omitzero"`
}

// AnnotationOrigin on a restored Namespace is the UID that it first had, so that its
// provisioned instances keep their generated values. Only an administrator may set it.
const AnnotationOrigin = "writ.dev/origin-uid"

// ManagerProvisioner is the field manager of the objects of provisioned instances.
const ManagerProvisioner = "writ-provisioner"

// RecordSuccess notes a backup that was created at a time.
func (r *BackupRecord) RecordSuccess(created time.Time, hasAllVolumes bool) {
	r.Objects = created
	if hasAllVolumes {
		r.Volumes = created
	}
}
