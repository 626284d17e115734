package backups

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
	"uuid"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/volume"
)

// lineage is the value of volume.SourceAnnotation, "CLAIM at TIME from ID@REVISION as ID". It says
// where a volume's data comes from. Until the data has arrived, and for the restores of earlier
// releases, it ends after the claim or the time.
type lineage struct {
	claim string
	// saved and revision identify the backup. Only the revision orders the backups of one second.
	saved    time.Time
	revision uint64
	// parent is the ID of the data that was saved, and id is the ID of the restored copy.
	parent, id string
}

func readLineage(v *corev1.PersistentVolume) (l lineage) {
	var saved, revision string
	rest := v.Annotations[volume.SourceAnnotation]
	rest, l.id, _ = strings.Cut(rest, " as ")
	rest, revision, _ = strings.Cut(rest, "@")
	rest, l.parent, _ = strings.Cut(rest, " from ")
	l.claim, saved, _ = strings.Cut(rest, " at ")

	// A missing value matches no backup.
	l.saved, _ = time.Parse(time.RFC3339, saved)
	l.revision, _ = strconv.ParseUint(revision, 10, 64)
	return l
}

// findDataID identifies the history of a volume's data. Each restore begins another history.
func findDataID(v *corev1.PersistentVolume) string {
	return cmp.Or(readLineage(v).id, string(v.UID))
}

// continuesBackup reports whether the data of v is known to descend from the saved data.
// A restore of an older backup does not: it lacks what was written between the two backups.
func continuesBackup(v *corev1.PersistentVolume, saved server.BackupVolume, backup server.BackupInfo) bool {
	source := readLineage(v)
	switch {
	case findDataID(v) == findDataID(saved.Volume):
		return true
	case source.parent == "":
		return source.claim == saved.Claim && source.saved.Equal(backup.Created)
	}
	return source.parent == findDataID(saved.Volume) && source.revision >= backup.Revision
}

// hasReceived reports whether the last restore to v brought the saved data of this backup.
func hasReceived(v *corev1.PersistentVolume, saved server.BackupVolume, backup server.BackupInfo) bool {
	source := readLineage(v)
	return source.parent == findDataID(saved.Volume) && source.revision == backup.Revision
}

// isMeantFor reports whether v is the saved volume, or a restore has prepared it for the data of
// the saved claim, of this backup or another.
func isMeantFor(v *corev1.PersistentVolume, saved server.BackupVolume) bool {
	return v.UID == saved.Volume.UID || (saved.Claim != "" && readLineage(v).claim == saved.Claim)
}

// formatSource returns the lineage of a new volume, whose data can come only from a restore.
func (r *restorer) formatSource(saved server.BackupVolume) string {
	return saved.Claim + " at " + r.result.Created.Format(time.RFC3339)
}

// recordLineage notes on a volume that it has received the saved data.
func (r *restorer) recordLineage(ctx context.Context, name string, saved server.BackupVolume) error {
	source := fmt.Sprintf("%s from %s@%d as %s", r.formatSource(saved), findDataID(saved.Volume), r.result.Revision, uuid.NewV4())
	return r.annotate(ctx, api.PersistentVolume.Key("", name), volume.SourceAnnotation, source)
}
