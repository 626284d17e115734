package backups

import (
	"context"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/server"
)

// A marker is a small file beside a backup. Its name is the backup's name with one of these
// suffixes, so that a listing tells which backups are verified, and which of them lack volumes.
const completeSuffix, incompleteSuffix = ".verified-complete", ".verified-incomplete"

var markerSuffixes = []string{completeSuffix, incompleteSuffix}

const (
	// markerText is for a person who opens a marker. Writ reads only the name.
	markerText = "Writ has read back and verified the backup of this name. Keep the two files together.\n"
	// markerMetadata is the user metadata of an object that is unverified without a marker.
	markerMetadata = "writ-marker"
)

// chooseMarker returns the path of the marker that a verified backup deserves.
func (r saveRequest) chooseMarker(info server.BackupInfo) string {
	if r.isIncomplete(info) {
		return info.File + incompleteSuffix
	}
	return info.File + completeSuffix
}

// cutMarkerSuffix returns the name of a marker's backup. It returns any other name unchanged.
func cutMarkerSuffix(name string) (backup string, isMarker bool) {
	for _, suffix := range markerSuffixes {
		if backup, ok := strings.CutSuffix(name, suffix); ok && fileName.MatchString(backup) {
			return backup, true
		}
	}
	return name, false
}

func isMarker(name string) bool {
	_, ok := cutMarkerSuffix(name)
	return ok
}

// classify returns the backups among a directory's names with their true kinds, the newest first.
func (d directory) classify(ctx context.Context, names []string) ([]entry, error) {
	exists := map[string]bool{}
	for _, name := range names {
		exists[d.store.join(d.path, name)] = true
	}

	entries := d.parseNames(names)
	hasMarkers := map[string]bool{} // by cluster
	for i, e := range slices.Backward(entries) {
		switch {
		case exists[e.path+incompleteSuffix]:
			entries[i].kind = kindIncomplete
			hasMarkers[e.cluster] = true
		case exists[e.path+completeSuffix]:
			hasMarkers[e.cluster] = true
		default:
			needsMarker, err := d.store.needsMarker(ctx, e.path, hasMarkers[e.cluster])
			if err != nil {
				return nil, err
			}
			if needsMarker {
				entries[i].kind = kindUnverified
			}
		}
	}
	return entries, nil
}
