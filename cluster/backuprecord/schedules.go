package backuprecord

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// The summary's Next and Failure mirror the schedules, for scripts and for servers of
// earlier releases. A schedule that runs an earlier release has only these two fields.

// UnnamedID stands for the ID of a schedule that an earlier release has recorded.
const UnnamedID = "unnamed"

// ID returns the short name of a schedule, which depends only on its identity.
func ID(s api.BackupSchedule) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %t", s.Destination, s.Host, s.Volumes))
	return fmt.Sprintf("%x", sum[:4])
}

// Describe names a schedule by its content and its destination.
func Describe(s api.BackupSchedule) string {
	text := "backup of objects to " + s.Destination
	if s.Volumes {
		text = "backup to " + s.Destination
	}
	if s.Host != "" {
		text += " on " + s.Host
	}
	return text
}

// Find returns the schedule with an ID.
func (r *Records) Find(id string) (_ api.BackupSchedule, ok bool) {
	i := slices.IndexFunc(r.Schedules, func(s api.BackupSchedule) bool { return ID(s) == id })
	if i < 0 {
		return api.BackupSchedule{}, false
	}
	return r.Schedules[i], true
}

// HasUnnamedSchedule reports whether the summary's due time and failure are the only
// record of a schedule, because an earlier release ran it.
func (r *Records) HasUnnamedSchedule() bool {
	return len(r.Schedules) == 0 && !r.Summary.Next.IsZero()
}

// HasUnnamedFailure reports whether the summary has a failure that no schedule has.
func (r *Records) HasUnnamedFailure() bool {
	isMirrored := slices.ContainsFunc(r.Schedules, func(s api.BackupSchedule) bool { return s.Failure == r.Summary.Failure })
	return r.Summary.Failure != "" && !isMirrored
}

// Put adds a schedule, or replaces its record.
func (r *Records) Put(schedule api.BackupSchedule) {
	r.Remove(ID(schedule))

	keepsFailure := r.HasUnnamedFailure()
	r.Schedules = append(r.Schedules, schedule)
	r.mirrorSchedules(keepsFailure)
}

// Remove forgets the schedule with an ID, and any unnamed schedule.
func (r *Records) Remove(id string) {
	keepsFailure := r.HasUnnamedFailure() && !r.HasUnnamedSchedule()
	r.Schedules = slices.DeleteFunc(r.Schedules, func(s api.BackupSchedule) bool { return ID(s) == id })
	r.mirrorSchedules(keepsFailure)
}

// ClearFailure ends the failure of a manual backup. The failures of schedules stay.
func (r *Records) ClearFailure() {
	if !r.HasUnnamedSchedule() {
		r.mirrorSchedules(false)
	}
}

func (r *Records) mirrorSchedules(keepsFailure bool) {
	r.Summary.Next = time.Time{}
	if !keepsFailure {
		r.Summary.Failure = ""
	}

	for _, s := range r.Schedules {
		if r.Summary.Next.IsZero() || s.Due.Before(r.Summary.Next) {
			r.Summary.Next = s.Due
		}
		if r.Summary.Failure == "" {
			r.Summary.Failure = s.Failure
		}
	}
}
