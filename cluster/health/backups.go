package health

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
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
	add := func(code, cause, remedy string) { r.report(code, subject{text: "backup"}, cause, remedy) }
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
		r.AddUnchecked(Backups, "age of the last backup", "its time is in the future; check the clocks, and run 'writ backup' again")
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
		add("VolumesNotBackedUp", fmt.Sprintf("the cluster has %s, and %s", FormatCount(bound, "bound volume"), last), backupRemedy)
	}
}
