package health

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/internal/schedule"
)

// listingDelay is how long a new Job may be absent from a list that was read beside its CronJob.
const listingDelay = 10 * time.Second

// cronRuns is what the status and the remaining Jobs of a CronJob say about its runs.
type cronRuns struct {
	lastSuccess, lastScheduled time.Time
	// runningSince is the start of the oldest run in progress, or zero.
	runningSince time.Time
}

// addSchedules compares each CronJob's last success with its schedule. It follows addJobs,
// whose failures name their cause.
func (s workloadSet) addSchedules(f *WorkloadFacts, now time.Time) {
	jobs := map[workloadKey][]*batchv1.Job{}
	for _, j := range f.Jobs {
		if owner := metav1.GetControllerOfNoCopy(j); owner != nil {
			key := workloadKey{j.Namespace, owner.Kind, owner.Name}
			jobs[key] = append(jobs[key], j)
		}
	}

	for _, c := range f.CronJobs {
		table, err := schedule.Parse(c.Spec.Schedule, *cmp.Or(c.Spec.TimeZone, new(string)))
		if err != nil || !isScheduled(c) || c.DeletionTimestamp != nil {
			continue
		}

		key := workloadKey{c.Namespace, "CronJob", c.Name}
		runs := readCronRuns(c, jobs[key], now)
		failed, overdue := describeCronJob(c, table, runs).assess(now)

		w := s.get(key)
		switch {
		case w.failure.code != "":
		case failed != "": // Only --since reads the logs of a deleted Job.
			w.failure = fault{"JobFailed", failed, suggestCronRetry(c.Namespace, c.Name, "cronjob/"+c.Name+" --since 7d")}
		case overdue != "" && !runs.runningSince.IsZero():
			w.failure = fault{scheduleOverdue, overdue, SuggestDescribe("cronjob", c.Namespace, c.Name) + ", and delete the Job that has not ended; activeDeadlineSeconds limits a run"}
		case overdue != "":
			w.failure = fault{scheduleOverdue, overdue, suggestCronRetry(c.Namespace, c.Name, "cronjob/"+c.Name)}
		}
	}
}

func readCronRuns(c *batchv1.CronJob, jobs []*batchv1.Job, now time.Time) cronRuns {
	runs := cronRuns{
		lastSuccess:   cmp.Or(c.Status.LastSuccessfulTime, new(metav1.Time)).Time,
		lastScheduled: cmp.Or(c.Status.LastScheduleTime, new(metav1.Time)).Time,
	}

	for _, j := range jobs {
		started := j.CreationTimestamp.Time
		isManual := j.Annotations["cronjob.kubernetes.io/instantiate"] != ""
		switch {
		case hasJobCondition(j, batchv1.JobComplete):
			runs.lastSuccess = findLatest(runs.lastSuccess, cmp.Or(j.Status.CompletionTime, &j.CreationTimestamp).Time)
		case hasJobCondition(j, batchv1.JobFailed) || isManual:
		case runs.runningSince.IsZero() || started.Before(runs.runningSince):
			runs.runningSince = started
		}
	}

	mayBeUnlisted := len(c.Status.Active) > 0 || now.Sub(runs.lastScheduled) < listingDelay
	if runs.runningSince.IsZero() && mayBeUnlisted {
		runs.runningSince = runs.lastScheduled
	}
	return runs
}

func hasJobCondition(j *batchv1.Job, wanted batchv1.JobConditionType) bool {
	for _, c := range j.Status.Conditions {
		if c.Type == wanted && c.Status == corev1.ConditionTrue {
			return true
		}
	}
	return false
}

// describeCronJob needs no failed Job, which a history limit or a TTL may have deleted.
func describeCronJob(c *batchv1.CronJob, table *schedule.Schedule, runs cronRuns) periodic {
	state := periodic{lastSuccess: runs.lastSuccess}

	// The times before an edit may not have been part of the schedule.
	edited := findLastEdit(&c.ObjectMeta)
	firstOpen := findDue(table, runs.lastSuccess, edited)

	var unsuccessful time.Time
	if runs.runningSince.IsZero() {
		state.due = firstOpen
		if runs.lastScheduled.After(runs.lastSuccess) {
			unsuccessful = runs.lastScheduled
		}
	} else {
		state.due = findDue(table, runs.lastSuccess, runs.runningSince)
		if second := table.Next(firstOpen); !firstOpen.IsZero() && !second.IsZero() && !second.After(runs.runningSince) {
			unsuccessful = firstOpen
		}
	}

	if !unsuccessful.IsZero() {
		state.failure = "the run that was due at " + unsuccessful.UTC().Format(time.RFC3339) + " did not succeed, and has no Job that says why"
	}
	if !state.due.IsZero() && hasUnknownZone(c, table, runs.lastScheduled) {
		state.due = findDue(table, findLatest(runs.lastSuccess, runs.lastScheduled, edited).Add(maxZoneOffset)).Add(maxZoneOffset)
	}
	return state
}

// maxZoneOffset is the largest difference between a time zone and UTC.
const maxZoneOffset = 14 * time.Hour

// hasUnknownZone reports whether the last run does not fit the schedule in UTC. Without a
// timeZone, Kubernetes uses the zone of its controller's machine.
func hasUnknownZone(c *batchv1.CronJob, table *schedule.Schedule, lastScheduled time.Time) bool {
	if c.Spec.TimeZone != nil || lastScheduled.IsZero() || strings.HasPrefix(c.Spec.Schedule, "@every") {
		return false
	}
	return !table.Next(lastScheduled.Add(-time.Second)).Equal(lastScheduled)
}

// findLastEdit returns when an object was created or last changed, apart from its status.
func findLastEdit(m *metav1.ObjectMeta) time.Time {
	edited := m.CreationTimestamp.Time
	for _, entry := range m.ManagedFields {
		if entry.Subresource == "" && entry.Time != nil {
			edited = findLatest(edited, entry.Time.Time)
		}
	}
	return edited
}

// suggestCronRetry takes the arguments of 'writ logs' in logs.
func suggestCronRetry(namespace, name, logs string) string {
	return fmt.Sprintf("read 'writ logs %s -n %s', then run 'kubectl create job NAME --from cronjob/%s -n %[2]s' or wait for the next run", logs, namespace, name)
}
