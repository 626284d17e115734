package backups

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

var timeInName = regexp.MustCompile(`(\d{8}T\d{6}Z)\.\w+\.backup$`)

// readStartTime returns when a backup began, by the clock of the machine that saved it.
func (e entry) readStartTime() time.Time {
	started, _ := time.Parse(timeLayout, timeInName.FindStringSubmatch(e.path)[1]) // An impossible date is the oldest.
	return started
}

// retentionRule keeps the first backup of each of the latest periods that have a backup. A
// later backup therefore never displaces an earlier backup of its period, and an outage
// expires nothing.
type retentionRule struct {
	periods    int
	namePeriod func(entry) string
}

func listRules(keep api.BackupRetention) []retentionRule {
	return []retentionRule{
		{keep.Last, func(e entry) string { return e.path }},
		{keep.Daily, func(e entry) string { return e.readStartTime().Format(time.DateOnly) }},
		{keep.Weekly, func(e entry) string { return fmt.Sprint(e.readStartTime().ISOWeek()) }},
		{keep.Monthly, func(e entry) string { return e.readStartTime().Format("2006-01") }},
	}
}

// selectKept takes backups of one kind, the newest first. isFilled reports whether every
// rule has found as many periods as it keeps.
func selectKept(entries []entry, keep api.BackupRetention) (kept map[string]bool, isFilled bool) {
	kept = map[string]bool{}
	isFilled = true
	for _, rule := range listRules(keep) {
		firsts := map[string]string{}
		for _, e := range entries {
			if period := rule.namePeriod(e); firsts[period] != "" || len(firsts) < rule.periods {
				firsts[period] = e.path
			}
		}

		for _, path := range firsts {
			kept[path] = true
		}
		isFilled = isFilled && len(firsts) == rule.periods
	}
	return kept, isFilled
}

// mergeRetention returns the retention that keeps all that a or b keeps.
func mergeRetention(a, b api.BackupRetention) api.BackupRetention {
	return api.BackupRetention{
		Last: max(a.Last, b.Last), Daily: max(a.Daily, b.Daily), Weekly: max(a.Weekly, b.Weekly), Monthly: max(a.Monthly, b.Monthly),
	}
}

// prune deletes the backups of the same kind as saved that the retention does not keep. It
// never deletes saved.
func (d directory) prune(ctx context.Context, saved string, keep api.BackupRetention) (deleted []string, _ error) {
	expired, err := d.listExpired(ctx, saved, keep)
	if err != nil {
		return nil, fmt.Errorf("no older backup was deleted: %w", err)
	}

	// The oldest go first, because a locked bucket refuses to delete the newer backups.
	slices.SortStableFunc(expired, func(a, b entry) int { return a.number - b.number })
	for _, e := range expired {
		if err := d.store.remove(ctx, e.path); err != nil {
			return deleted, err
		}
		deleted = append(deleted, e.path)
	}
	return deleted, nil
}

// listExpired also returns the incomplete backups that are older than every full backup of
// a filled retention.
func (d directory) listExpired(ctx context.Context, saved string, keep api.BackupRetention) ([]entry, error) {
	entries, err := d.list(ctx)
	if err != nil {
		return nil, err
	}
	position := slices.IndexFunc(entries, func(e entry) bool { return e.path == saved })
	if position < 0 { // Without the new backup in the listing, nothing shows that an older one is redundant.
		return nil, nil
	}

	kind := entries[position].kind
	candidates, err := d.filterBackups(ctx, entries, kind)
	if err != nil {
		return nil, err
	}
	kept, isFilled := selectKept(candidates, keep)
	kept[saved] = true

	expired := slices.DeleteFunc(candidates, func(e entry) bool { return kept[e.path] })
	if kind != kindFull || !isFilled {
		return expired, nil
	}

	oldestKept := position
	for i, e := range entries {
		if kept[e.path] {
			oldestKept = i
		}
	}
	superseded, err := d.filterBackups(ctx, entries[oldestKept:], kindIncomplete)
	return append(expired, superseded...), err
}

// filterBackups returns the entries of a kind, without the files that have only the name of a backup.
func (d directory) filterBackups(ctx context.Context, entries []entry, kind string) (backups []entry, _ error) {
	for _, e := range entries {
		if e.kind != kind {
			continue
		}

		isBackup, err := d.store.isBackup(ctx, e.path)
		if err != nil {
			return nil, err
		}
		if isBackup {
			backups = append(backups, e)
		}
	}
	return backups, nil
}
