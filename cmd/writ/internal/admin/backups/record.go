package backups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/backuprecord"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/s3"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// result is the outcome of one attempt.
type result struct {
	// info has a file name if a backup was saved, also an incomplete one.
	info server.BackupInfo
	// isComplete reports whether the backup has all that was asked for. The pruning may
	// still have failed.
	isComplete bool
	err        error
}

func (r result) describeFailure() string {
	if r.err == nil {
		return ""
	}
	return fmt.Sprintf("%.2000s", r.err)
}

// recordSuccess enters a saved backup into the summary.
func (r result) recordSuccess(records *backuprecord.Records) {
	if r.info.File != "" {
		records.Summary.RecordSuccess(r.info.Created, r.info.HasVolumes && !slices.ContainsFunc(r.info.Volumes, isOmitted))
	}
	if r.err == nil {
		records.Summary.Failure = ""
	}
}

// recordManual never changes the record of a schedule.
func (j *job) recordManual(ctx context.Context, outcome result) error {
	return backuprecord.Update(ctx, j.client, func(records *backuprecord.Records) error {
		outcome.recordSuccess(records)
		if outcome.err != nil {
			records.Summary.Failure = outcome.describeFailure()
		}
		return nil
	})
}

// identify returns the record of a schedule with the job's options, which has not run yet.
func (j *job) identify() (api.BackupSchedule, error) {
	record := api.BackupSchedule{Volumes: j.Volumes, Schedule: j.Schedule, Keep: j.Keep}
	if j.target.bucket != "" {
		record.Destination = j.target.path
		record.Host = s3.ReadEndpointHost(os.Getenv)
		return record, nil
	}

	dir, err := filepath.Abs(j.target.path)
	if err != nil {
		return record, err
	}
	if dir, err = filepath.EvalSymlinks(dir); err != nil {
		return record, err
	}

	separator := string(filepath.Separator)
	record.Destination = strings.TrimSuffix(dir, separator) + separator
	record.Host, err = os.Hostname()
	return record, err
}

// readRetention adds to the job's retention what the schedules of its destination keep.
func (j *job) readRetention(ctx context.Context) (api.BackupRetention, error) {
	keep := j.Keep
	records, err := backuprecord.Read(ctx, j.client)
	if records == nil {
		return keep, err
	}
	if records.HasDamagedSchedule {
		return keep, fmt.Errorf("it is unknown which backups a schedule keeps, so none was deleted: %w", err)
	}

	for _, s := range records.Schedules {
		isOwn := j.schedule != nil && backuprecord.ID(s) == backuprecord.ID(j.identity)
		if isOwn || s.Destination != j.identity.Destination || s.Volumes != j.Volumes {
			continue
		}

		if merged := mergeRetention(keep, s.Keep); merged != keep {
			j.ui.Step("note", "the --keep flags of the schedule %s apply too", backuprecord.ID(s))
			keep = merged
		}
	}
	return keep, nil
}

// Retire forgets a schedule, so that its failure and its due time are no longer problems.
// It deletes no backup.
func Retire(ctx context.Context, ui *terminal.Printer, c api.Client, id string) error {
	var description string
	err := backuprecord.Update(ctx, c, func(records *backuprecord.Records) error {
		s, isKnown := records.Find(id)
		if !isKnown {
			return explainUnknownSchedule(records, id)
		}

		description = backuprecord.Describe(s)
		records.Remove(id)
		return nil
	})
	if err != nil {
		return explainForbidden(err)
	}

	ui.Step("retired", "the scheduled %s; its backups stay, and it returns if its process still runs", terminal.Sanitize(description))
	return nil
}

func explainUnknownSchedule(records *backuprecord.Records, id string) error {
	var choices []string
	for _, s := range records.Schedules {
		choices = append(choices, backuprecord.ID(s)+"  "+terminal.Sanitize(backuprecord.Describe(s)))
	}
	if len(choices) == 0 {
		return errors.New("the cluster has no backup schedule")
	}
	return fmt.Errorf("no backup schedule has the ID %q; choose one of:\n  %s", id, strings.Join(choices, "\n  "))
}
