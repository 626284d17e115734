package backups

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/backuprecord"
	"github.com/writ-dev/writ/internal/sleep"
)

const (
	// firstRetryDelay is the time until a failed step is first repeated. It doubles.
	firstRetryDelay = time.Minute
	// maxRetryDelay keeps a weekly schedule from waiting for days after a repair.
	maxRetryDelay = 6 * time.Hour
	// clockCheck is how soon a schedule notices that the clock has jumped.
	clockCheck = 10 * time.Second
	// storeTimeout bounds a write of the record, which an interrupt does not cancel.
	storeTimeout = 10 * time.Second
)

// scheduler makes the backups of one schedule. All that a restart needs is in the cluster's
// record and in the destination.
type scheduler struct {
	*job
	// record is nil until it has been loaded.
	record *api.BackupSchedule
	// replaced are the IDs of earlier records of this schedule.
	replaced []string
	// unrecorded is the latest result, until the cluster has it.
	unrecorded *result
	isRecorded bool
	// nextAttempt is the due time, or the time of a retry.
	nextAttempt time.Time
	retryDelay  time.Duration
}

// run returns only when ctx ends or the user lacks the rights.
func (s *scheduler) run(ctx context.Context) error {
	for {
		wakeTime, err := s.step(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case apierrors.IsForbidden(err):
			return explainForbidden(err)
		case err != nil:
			s.ui.Warnf("%v", err)
		}

		s.ui.Step("next", "%s", wakeTime.UTC().Format(time.RFC3339))
		if !awaitTime(ctx, wakeTime) {
			return nil
		}
		if wakeTime.Equal(s.nextAttempt) && s.now().Before(wakeTime) { // The clock was set back.
			s.nextAttempt = s.now()
		}
	}
}

// step makes a backup if one is due, and returns when to call step again.
func (s *scheduler) step(ctx context.Context) (wakeTime time.Time, _ error) {
	if s.record == nil {
		if err := s.load(ctx); err != nil {
			return s.now().Add(firstRetryDelay), fmt.Errorf("read the record of this schedule: %w", err)
		}
		// A schedule that never ends its first backup must be overdue too.
		_ = s.store(ctx) // The second call repeats and reports a failure.
	}

	var outcome result
	if !s.now().Before(s.nextAttempt) {
		outcome = s.backUp(ctx)
		if outcome.isComplete || ctx.Err() == nil {
			s.advance(outcome)
		}
	}

	storeErr := s.store(ctx)
	err := s.reportResult(outcome)
	if storeErr == nil {
		return s.nextAttempt, err
	}

	err = errors.Join(err, fmt.Errorf("'writ status' does not show this schedule's state yet: %w", storeErr))
	return findEarlier(s.nextAttempt, s.now().Add(firstRetryDelay)), err
}

func findEarlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// advance enters the result of an attempt, and chooses the time of the next attempt.
func (s *scheduler) advance(outcome result) {
	now := s.now()
	s.unrecorded = &outcome
	s.isRecorded = false
	s.record.Failure = outcome.describeFailure()
	s.nextAttempt = s.schedule.Next(now)

	if outcome.isComplete {
		s.record.LastSuccess = now.UTC().Truncate(time.Second)
		s.record.LastFile = filepath.Base(outcome.info.File)
		s.record.Due = s.nextAttempt.UTC()
		s.retryDelay = 0
	} else {
		s.retryDelay = min(max(2*s.retryDelay, firstRetryDelay), maxRetryDelay)
		s.nextAttempt = findEarlier(s.nextAttempt, now.Add(s.retryDelay))
	}
}

// store writes the record if it has changed.
func (s *scheduler) store(ctx context.Context) error {
	if s.isRecorded {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()

	err := backuprecord.Update(ctx, s.client, func(records *backuprecord.Records) error {
		for _, id := range s.replaced {
			records.Remove(id)
		}
		records.Put(*s.record)

		if s.unrecorded != nil {
			s.unrecorded.recordSuccess(records)
		}
		return nil
	})
	if err == nil {
		s.isRecorded = true
		s.replaced = nil
		s.unrecorded = nil
	}
	return err
}

// load continues the schedule where its last process ended. Only the first schedule of a
// cluster begins with a backup whatever its destination has.
func (s *scheduler) load(ctx context.Context) error {
	records, err := backuprecord.Read(ctx, s.client)
	if records == nil {
		return err
	}
	if err != nil {
		s.ui.Warnf("%v", err)
	}

	var saved []entry
	dir, listErr := s.openDirectory(ctx)
	if listErr == nil {
		saved, listErr = s.listSaved(ctx, dir)
	}

	record := s.identity
	previous, isKnown := records.FindPrevious(record)
	record.LastSuccess = previous.LastSuccess
	record.LastFile = previous.LastFile
	record.Failure = previous.Failure

	// A backup by hand in the destination does not show that a failing schedule works again.
	trustsDestination := listErr == nil && record.Failure == "" && len(records.Schedules) > 0
	if trustsDestination && !s.isCurrent(record, saved) {
		adoptNewest(&record, saved)
	}

	if containsFile(saved, record.LastFile) && dir.store.newSource(ctx, dir.store.join(dir.path, record.LastFile), s.KeyFile).NeedsOtherKeyFile() {
		s.ui.Warnf("the key file does not open the last backup, %s, so a new backup is due; restore the earlier backups with the key file that they had, if any", record.LastFile)
		record.LastSuccess = time.Time{}
		record.LastFile = ""
	}

	now := s.now().UTC().Truncate(time.Second)
	record.Due = now
	if !record.LastSuccess.IsZero() {
		record.Due = s.schedule.Next(findEarlier(record.LastSuccess, now)).UTC()
	}

	// A run that is owed stays owed, also if the schedule has changed.
	isOwed := isKnown && previous.Due.Before(now) && record.LastSuccess.Equal(previous.LastSuccess)
	if isOwed {
		record.Due = findEarlier(record.Due, previous.Due)
	}

	s.record = &record
	s.nextAttempt = record.Due
	s.replaced = s.listReplaced(records, saved)
	if record.Due.After(now) {
		s.ui.Step("note", "no backup is due; the last one is %s", record.LastFile)
	}
	return nil
}

// isCurrent reports whether the schedule's last backup still exists, and no later one is due.
func (s *scheduler) isCurrent(record api.BackupSchedule, saved []entry) bool {
	return containsFile(saved, record.LastFile) && s.schedule.Next(record.LastSuccess).After(s.now())
}

func containsFile(entries []entry, name string) bool {
	return slices.ContainsFunc(entries, func(e entry) bool { return filepath.Base(e.path) == name })
}

// listSaved returns the complete backups of the schedule's kind, the newest first.
func (s *scheduler) listSaved(ctx context.Context, dir directory) ([]entry, error) {
	entries, err := dir.list(ctx)
	if err != nil {
		return nil, err
	}

	if s.Volumes {
		return dir.filterBackups(ctx, entries, kindFull)
	}
	return dir.filterBackups(ctx, entries, kindObjects)
}

// adoptNewest corrects a record by what the destination has: a backup whose process was
// killed before it could record it, or no backup at all on a new disk.
func adoptNewest(record *api.BackupSchedule, saved []entry) {
	if len(saved) == 0 {
		record.LastSuccess = time.Time{}
		record.LastFile = ""
		return
	}

	if newest := filepath.Base(saved[0].path); newest != record.LastFile {
		record.LastSuccess = saved[0].readStartTime()
		record.LastFile = newest
	}
}

// listReplaced finds the records that this schedule made under another host name, or with a
// wrong endpoint. It notes the other schedules that are failing, since a corrected
// destination is a new schedule.
func (s *scheduler) listReplaced(records *backuprecord.Records, saved []entry) (ids []string) {
	for _, other := range records.Schedules {
		id := backuprecord.ID(other)
		if id == backuprecord.ID(s.identity) {
			continue
		}

		hasSamePath := other.Destination == s.identity.Destination && other.Volumes == s.Volumes
		wroteHere := containsFile(saved, other.LastFile)
		neverReachedBucket := s.target.bucket != "" && other.LastSuccess.IsZero() && other.Failure != ""
		switch {
		case hasSamePath && (wroteHere || neverReachedBucket):
			ids = append(ids, id)
		case other.Failure != "":
			s.ui.Step("note", "the scheduled %s is failing; if this schedule replaces it, run 'writ backup --retire %s'", backuprecord.Describe(other), id)
		}
	}
	return ids
}

// awaitTime returns true when the clock reaches a time or that much time has passed,
// so that neither a jump of the clock nor a suspended machine delays a backup.
func awaitTime(ctx context.Context, t time.Time) bool {
	t = t.Round(0)
	ctx, cancel := context.WithTimeout(ctx, time.Until(t))
	defer cancel()

	for time.Now().Before(t) && ctx.Err() == nil {
		sleep.For(ctx, clockCheck)
	}
	return !errors.Is(ctx.Err(), context.Canceled)
}
