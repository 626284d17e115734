package backups

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// listEarlierBackupWarnings names the last backup before each saved claim was created. If a
// claim was deleted and created again, the latest backup of a directory has only its new data.
func (r *restorer) listEarlierBackupWarnings(ctx context.Context, forecasts []forecast) (warnings []string) {
	if len(forecasts) == 0 {
		return nil
	}
	earlier, err := r.listEarlierBackups(ctx)
	if err != nil {
		return []string{fmt.Sprintf("it is unknown whether older backups have other data of these claims: %v", err)}
	}

	for _, f := range forecasts {
		isRestoredCopy := readLineage(f.saved.Volume).id != ""
		if isRestoredCopy || f.saved.ClaimObject == nil {
			continue
		}

		created := f.saved.ClaimObject.CreationTimestamp.UTC()
		if i := slices.IndexFunc(earlier, func(e entry) bool { return !e.readStartTime().After(created) }); i >= 0 {
			const format = "%s was created at %s; if it took the place of a deleted claim, this backup has only its new data, so restore %s instead"
			warnings = append(warnings, fmt.Sprintf(format, describe(f.saved), created.Format(time.RFC3339), earlier[i].path))
		}
	}
	return warnings
}

// listEarlierBackups returns the full backups before the backup that the restore has chosen,
// the newest first. It returns none if the user has named a file.
func (r *restorer) listEarlierBackups(ctx context.Context) ([]entry, error) {
	from, err := parseLocation(r.o.Path)
	if err != nil || !from.isDir {
		return nil, err
	}
	store, err := from.openStorage(r.ui)
	if err != nil {
		return nil, err
	}

	entries, err := directory{store: store, path: from.path}.list(ctx)
	chosen := slices.IndexFunc(entries, func(e entry) bool { return e.path == r.result.File })
	return slices.DeleteFunc(entries[chosen+1:], func(e entry) bool { return e.kind != kindFull }), err
}
