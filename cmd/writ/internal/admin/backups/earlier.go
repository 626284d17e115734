package backups

import (
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/server"
)

// listEarlierBackupWarnings names the last backup before each saved claim was created. If a
// claim was deleted and created again, the latest backup of a directory has only its new data.
func (r *restorer) listEarlierBackupWarnings(volumes []server.BackupVolume) (warnings []string) {
	for _, saved := range volumes {
		if !isSelectable(saved) || saved.ClaimObject == nil {
			continue
		}
		if isRestoredCopy := readLineage(saved.Volume).id != ""; isRestoredCopy {
			continue
		}

		created := saved.ClaimObject.CreationTimestamp.UTC()
		predatesClaim := func(e entry) bool { return e.kind == kindFull && !e.readStartTime().After(created) }
		if i := slices.IndexFunc(r.older, predatesClaim); i >= 0 {
			const format = "%s was created at %s; if it took the place of a deleted claim, this backup has only its new data, so restore %s instead"
			warnings = append(warnings, fmt.Sprintf(format, describe(saved), created.Format(time.RFC3339), r.older[i].path))
		}
	}
	return warnings
}
