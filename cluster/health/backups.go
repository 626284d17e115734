package health

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/backuprecord"
	"github.com/writ-dev/writ/internal/phrase"
)

const (
	// maxBackupAge allows for a weekly schedule.
	maxBackupAge = 8 * day
	backupRemedy = "run 'writ backup DIR --volumes --key-file FILE', with --schedule @daily to repeat it"
)

func checkBackups(r *Report, f Facts) {
	b := f.Backup
	if b == nil {
		return
	}
	checkBackupSchedules(r, f)

	add := func(code, cause, remedy string) { r.report(code, subject{text: "backup"}, cause, remedy) }
	switch age := f.Now.Sub(b.Objects); {
	case b.Objects.IsZero():
		add("NoBackup", "none is recorded", backupRemedy)
		return
	case age > maxBackupAge:
		add("BackupOld", "the last one is "+formatDuration(age)+" old", backupRemedy)
	case age < -scheduleGrace:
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
		add("VolumesNotBackedUp", fmt.Sprintf("the cluster has %s, and %s", phrase.Count(bound, "bound volume"), last), backupRemedy)
	}
}

// checkBackupSchedules reports each schedule, and the failure of a manual backup.
func checkBackupSchedules(r *Report, f Facts) {
	const restart = "read the log of 'writ backup --schedule', and start it again"
	report := func(about string, state periodic, repair, retire string) {
		failed, overdue := state.assess(f.Now)
		if failed != "" {
			r.report("BackupFailed", subject{text: about}, "the last attempt failed: "+failed, repair+retire)
		}
		if overdue != "" {
			r.report("BackupOverdue", subject{text: about}, overdue, restart+retire)
		}
	}
	suggestRetiring := func(id string) string {
		return "; if the schedule has ended for good, run 'writ backup --retire " + id + "'"
	}

	for _, s := range f.BackupSchedules {
		state := periodic{lastSuccess: s.LastSuccess, due: s.Due, failure: s.Failure}
		report(backuprecord.Describe(s), state, "correct the cause, then restart 'writ backup --schedule' or wait for its next attempt", suggestRetiring(backuprecord.ID(s)))
	}

	if f.Backup.Failure != "" {
		report("backup", periodic{failure: f.Backup.Failure}, "correct the cause, and run 'writ backup' again", "")
	}
}
