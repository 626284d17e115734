package health

import (
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
)

// maxBackupPause is how long a backup may pause a volume's pods.
const maxBackupPause = 10 * time.Second

// checkPauses reports each volume whose current or latest backup pause is long.
func checkPauses(r *Report, f Facts) {
	agents := indexAgents(f)
	for _, v := range f.Volumes {
		if volume.ShouldDelete(v) {
			continue
		}

		about := subject{text: volume.Describe(v)}
		agent := agents[volume.NodeName(v)]
		if !hasReported(agent) { // listed with its node
			r.markUnknown(about, "BackupPauseLong")
			continue
		}

		pause := agent.BackupPauses[v.Name]
		length := time.Duration(pause.Millis) * time.Millisecond
		if length <= maxBackupPause {
			continue
		}

		problem := "its last backup paused its pods for "
		if pause.Ongoing {
			problem = "a backup has been pausing its pods for "
		}
		reason, remedy := explainPause(pause.Cause, agent)
		r.report("BackupPauseLong", about, problem+formatDuration(length)+reason, remedy)
	}
}

func explainPause(cause api.PauseCause, agent *api.NodeHealth) (reason, remedy string) {
	const declareDump = "declare a dump with WRIT_DUMP_COMMAND and WRIT_DUMP_PATH, and back up again"

	switch cause {
	case api.PauseNoRoom:
		return ", because node " + agent.Name + " has no room for a local copy",
			"free as much space as the volume takes on the file system of " + agent.VolumeDisk.Path + ", or " + declareDump
	case api.PauseNoCopy:
		return ", because node " + agent.Name + " cannot make a local copy; 'writ backup' prints why", declareDump
	case api.PauseFileSystem:
		return ", because its file system does not show which files have changed",
			"keep " + agent.VolumeDisk.Path + " on ext4, XFS or Btrfs, or " + declareDump
	case api.PauseChanges:
		return ", because it has large files that keep changing, or very many files", declareDump
	}
	return "", declareDump
}
