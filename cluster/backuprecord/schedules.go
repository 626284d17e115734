package backuprecord

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// unnamedID is the ID of a schedule whose destination is unknown.
const unnamedID = "unnamed"

// ID returns the short name of a schedule, which depends only on its identity.
func ID(s api.BackupSchedule) string {
	if s.Destination == "" {
		return unnamedID
	}

	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %t", s.Destination, s.Host, s.Volumes))
	return fmt.Sprintf("%x", sum[:4])
}

// Describe names a schedule by its content and its destination.
func Describe(s api.BackupSchedule) string {
	if s.Destination == "" {
		return "backup"
	}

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

// Put adds a schedule, or replaces its record. It also replaces a schedule whose destination
// is unknown.
func (r *Records) Put(schedule api.BackupSchedule) {
	r.Remove(unnamedID)
	r.Remove(ID(schedule))
	r.Schedules = append(r.Schedules, schedule)
}

// FindPrevious returns the record that Put would replace.
func (r *Records) FindPrevious(schedule api.BackupSchedule) (_ api.BackupSchedule, isOwn bool) {
	previous, isOwn := r.Find(ID(schedule))
	if unnamed, ok := r.Find(unnamedID); ok {
		previous.Failure = unnamed.Failure
	}
	return previous, isOwn
}

// Remove forgets the schedule with an ID.
func (r *Records) Remove(id string) {
	r.Schedules = slices.DeleteFunc(r.Schedules, func(s api.BackupSchedule) bool { return ID(s) == id })
}

// Summarize returns the summary with the earliest due time and a failure of the schedules.
func (r *Records) Summarize() *api.BackupRecord {
	summary := r.Summary
	for _, s := range r.Schedules {
		if summary.Next.IsZero() || s.Due.Before(summary.Next) {
			summary.Next = s.Due
		}
		summary.Failure = cmp.Or(summary.Failure, s.Failure)
	}
	return &summary
}

// upgrade converts the records of earlier releases, which stored the result of Summarize.
// Before schedules had records of their own, that was all that was known of one.
func (r *Records) upgrade() {
	if len(r.Schedules) == 0 && !r.Summary.Next.IsZero() {
		r.Schedules = []api.BackupSchedule{{LastSuccess: r.Summary.Objects, Due: r.Summary.Next, Failure: r.Summary.Failure}}
	}
	if slices.ContainsFunc(r.Schedules, func(s api.BackupSchedule) bool { return s.Failure == r.Summary.Failure }) {
		r.Summary.Failure = ""
	}
	r.Summary.Next = time.Time{}
}
