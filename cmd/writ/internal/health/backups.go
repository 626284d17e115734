package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
)

const (
	// maxBackupAge allows for a weekly schedule.
	maxBackupAge = 8 * day
	// backupGrace is how long a scheduled backup may take.
	backupGrace  = 2 * time.Hour
	backupRemedy = "run 'writ backup DIR --volumes --key-file FILE', with --schedule @daily to repeat it"
)

func checkBackups(r *Report, f Facts) {
	b := f.Backup
	if b == nil {
		return
	}
	add := func(code, cause, remedy string) { r.addProblem(Backups, code, "backup", cause, remedy) }
	if b.Failure != "" {
		add("BackupFailed", "the last attempt failed: "+b.Failure, "fix that, and run 'writ backup' again")
	}
	if late := f.Now.Sub(b.Next); !b.Next.IsZero() && late > backupGrace {
		add("BackupOverdue", "the scheduled one was due "+formatDuration(late)+" ago", "read the log of 'writ backup --schedule', and start it again")
	}
	switch age := f.Now.Sub(b.Objects); {
	case b.Objects.IsZero():
		add("NoBackup", "none is recorded", backupRemedy)
		return
	case age > maxBackupAge:
		add("BackupOld", "the last one is "+formatDuration(age)+" old", backupRemedy)
	case age < -backupGrace:
		r.addUnchecked(Backups, "age of the last backup", "its time is in the future; check the clocks, and run 'writ backup' again")
	}
	bound := 0
	for _, v := range f.Volumes {
		if v.Status.Phase == corev1.VolumeBound {
			bound++
		}
	}
	if age := f.Now.Sub(b.Volumes); bound > 0 && age > maxBackupAge {
		last := "no backup has volumes"
		if !b.Volumes.IsZero() {
			last = "the last backup with volumes is " + formatDuration(age) + " old"
		}
		add("VolumesNotBackedUp", fmt.Sprintf("the cluster has %s, and %s", formatCount(bound, "bound volume"), last), backupRemedy)
	}
}

func checkVolumes(r *Report, f Facts) {
	for _, v := range f.Volumes {
		add := func(code, cause, remedy string) { r.addProblem(Volumes, code, volume.Describe(v), cause, remedy) }
		annotate := func(change string) string { return "'kubectl annotate pv " + v.Name + " " + change + "'" }
		if target := volume.MoveTarget(v); target != "" {
			add("VolumeMoving", "it is moving to node "+target+", and its pods are stopped", "wait, or cancel the move with "+annotate(volume.MoveAnnotation+"-"))
		} else if cause := v.Annotations[volume.MoveErrorAnnotation]; cause != "" {
			add("VolumeMoveFailed", "its last move failed: "+cause,
				"fix that and repeat it with "+annotate(volume.MoveAnnotation+"=NODE")+", or dismiss this with "+annotate(volume.MoveErrorAnnotation+"-"))
		} else if stale := volume.ListStale(v); len(stale) > 0 {
			add("VolumeStaleCopies", "an outdated copy may take space on node "+strings.Join(stale, ", "), "start the agent there, and the server deletes the copy")
		}
		node := volume.NodeName(v)
		if v.Annotations[volume.StateAnnotation] == volume.StateCreated && !volume.ShouldDelete(v) && slices.ContainsFunc(f.Agents, func(a api.NodeHealth) bool {
			return a.Name == node && a.Volumes != nil && !slices.Contains(a.Volumes, v.Name)
		}) {
			add("VolumeDataMissing", "its data is missing on node "+node, "run 'writ restore BACKUP --key-file FILE --volumes', or repeat the restore that was interrupted")
		}
		if node != "" && f.Nodes != nil && !slices.ContainsFunc(f.Nodes, func(n *corev1.Node) bool { return n.Name == node }) {
			add("VolumeNodeMissing", "its node "+node+" is not in the cluster", "join that machine again under the same name, or restore the volume: see 'writ restore --help'")
		}
	}
}
