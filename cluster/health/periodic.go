package health

import (
	"slices"
	"time"

	"github.com/writ-dev/writ/internal/schedule"
)

const scheduleOverdue = "ScheduleOverdue"

// scheduleGrace is how long after its due time a run may still lack its success.
const scheduleGrace = 2 * time.Hour

// periodic is the state of work that repeats: a backup, a CronJob or a Workflow.
type periodic struct {
	// lastSuccess is zero if no success is known.
	lastSuccess time.Time
	// due is the first scheduled time that neither a success nor a run in progress
	// accounts for. It is zero if nothing is scheduled.
	due time.Time
	// failure describes a run that failed after lastSuccess.
	failure string
}

// assess is the one rule for all periodic work. It returns the causes of its two problems,
// each empty if the problem is absent.
func (p periodic) assess(now time.Time) (failed, overdue string) {
	if late := now.Sub(p.due); !p.due.IsZero() && late > scheduleGrace {
		history := "none has succeeded yet"
		if !p.lastSuccess.IsZero() {
			history = "the last success was " + formatDuration(now.Sub(p.lastSuccess)) + " ago"
		}
		overdue = "a run was due " + formatDuration(late) + " ago, and " + history
	}
	return p.failure, overdue
}

// findDue returns the first scheduled time after all of the given times.
func findDue(table *schedule.Schedule, accounted ...time.Time) time.Time {
	return table.Next(findLatest(accounted...))
}

func findLatest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
