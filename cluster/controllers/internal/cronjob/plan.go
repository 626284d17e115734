package cronjob

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/schedule"
)

const (
	// maxSleep bounds how long a timer is trusted: it stands still while the
	// machine sleeps, and the clock may be set.
	maxSleep = time.Minute
	// manualAnnotation is on Jobs that kubectl made from a CronJob. They count
	// in its history, but not as a run that another one has to wait for.
	manualAnnotation = "cronjob.kubernetes.io/instantiate"
)

// input is all that a plan depends on.
type input struct {
	cron *batchv1.CronJob
	jobs []job
	// since is when the time table was written, if that is known.
	since, now time.Time
}

// decision is what a CronJob needs now.
type decision struct {
	status batchv1.CronJobStatus
	// start is the Job that is due, or nil.
	start  *batchv1.Job
	delete []job
	events []event
	// again is when to look again though nothing has changed; 0 is never.
	again time.Duration
}

type event struct{ kind, reason, message string }

func (p *decision) tell(kind, reason, format string, args ...any) {
	p.events = append(p.events, event{kind, reason, fmt.Sprintf(format, args...)})
}

// plan decides from in alone.
func plan(in input) *decision {
	p := &decision{status: *in.cron.Status.DeepCopy()}
	active := p.review(in)
	p.delete = forgotten(in)
	if s := in.cron.Spec.Suspend; s != nil && *s {
		return p
	}
	table, err := schedule.Parse(in.cron.Spec.Schedule, zone(in.cron))
	if err != nil {
		p.tell(corev1.EventTypeWarning, "UnparseableSchedule", "unparseable schedule: %v", err)
		return p
	}
	if next := table.Next(in.now); !next.IsZero() {
		p.again = min(maxSleep, next.Sub(in.now))
	}
	due := table.Last(waitsSince(in), in.now)
	if due.IsZero() {
		return p
	}
	if len(active) > 0 {
		switch in.cron.Spec.ConcurrencyPolicy {
		case batchv1.ForbidConcurrent:
			// The end of the Job brings us back.
			p.tell(corev1.EventTypeNormal, "JobAlreadyActive", "Not starting job because prior execution is running and concurrency policy is Forbid")
			return p
		case batchv1.ReplaceConcurrent:
			p.delete = append(p.delete, active...)
			p.status.Active = nil
		}
	}
	p.status.LastScheduleTime = &metav1.Time{Time: due.UTC()}
	j := newJob(in.cron, due)
	if !slices.ContainsFunc(in.jobs, func(have job) bool { return have.Name == j.Name }) {
		p.start = j
		p.tell(corev1.EventTypeNormal, "SuccessfulCreate", "Created job %s", j.Name)
	}
	return p
}

// review brings the status up to date with the Jobs, and returns those that run.
func (p *decision) review(in input) (active []job) {
	p.status.Active = nil
	for _, j := range in.jobs {
		over := finished(j.Job)
		if over == "" {
			if j.Annotations[manualAnnotation] == "" {
				active = append(active, j)
				p.status.Active = append(p.status.Active, reference(j))
			}
			continue
		}
		if slices.ContainsFunc(in.cron.Status.Active, func(r corev1.ObjectReference) bool { return r.UID == j.UID }) {
			p.tell(corev1.EventTypeNormal, "SawCompletedJob", "Saw completed job: %s, condition: %s", j.Name, over)
		}
		if t := j.Status.CompletionTime; over == batchv1.JobComplete && t != nil && (p.status.LastSuccessfulTime == nil || t.After(p.status.LastSuccessfulTime.Time)) {
			p.status.LastSuccessfulTime = t.DeepCopy()
		}
	}
	return active
}

func reference(j job) corev1.ObjectReference {
	return corev1.ObjectReference{APIVersion: api.Job.APIVersion(), Kind: api.Job.Kind, Namespace: j.Namespace, Name: j.Name, UID: j.UID}
}

// waitsSince is the time after which a run may be due: the last one, or the
// beginning, but not before the deadline for what is late.
func waitsSince(in input) time.Time {
	t := in.cron.CreationTimestamp.Time
	if last := in.cron.Status.LastScheduleTime; last != nil {
		t = last.Time
	}
	if in.since.After(t) {
		t = in.since
	}
	if d := in.cron.Spec.StartingDeadlineSeconds; d != nil {
		// A run that is late by just the deadline is in time.
		if first := in.now.Add(-time.Duration(*d)*time.Second - time.Second); first.After(t) {
			t = first
		}
	}
	return t
}

// forgotten returns the Jobs that are over and beyond the limits of history.
func forgotten(in input) []job {
	var out []job
	for _, h := range []struct {
		over  batchv1.JobConditionType
		limit *int32
		usual int
	}{
		{batchv1.JobComplete, in.cron.Spec.SuccessfulJobsHistoryLimit, 3},
		{batchv1.JobFailed, in.cron.Spec.FailedJobsHistoryLimit, 1},
	} {
		keep := h.usual
		if h.limit != nil {
			keep = int(*h.limit)
		}
		list := slices.DeleteFunc(slices.Clone(in.jobs), func(j job) bool { return finished(j.Job) != h.over })
		slices.SortFunc(list, func(a, b job) int {
			return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
		})
		out = append(out, list[:max(0, len(list)-keep)]...)
	}
	return out
}

// finished returns the condition that says how the Job has ended, or "".
func finished(j *batchv1.Job) batchv1.JobConditionType {
	for _, c := range j.Status.Conditions {
		if (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed) && c.Status == corev1.ConditionTrue {
			return c.Type
		}
	}
	return ""
}

func zone(c *batchv1.CronJob) string {
	if c.Spec.TimeZone == nil {
		return ""
	}
	return *c.Spec.TimeZone
}

// newJob makes the Job of one time. Its name is as in Kubernetes: of the minute.
func newJob(c *batchv1.CronJob, due time.Time) *batchv1.Job {
	t := c.Spec.JobTemplate.DeepCopy()
	annotations := maps.Clone(t.Annotations)
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[batchv1.CronJobScheduledTimestampAnnotation] = due.Format(time.RFC3339)
	return &batchv1.Job{
		Name: fmt.Sprintf("%s-%d", c.Name, due.Unix()/60), Namespace: c.Namespace, Labels: t.Labels, Annotations: annotations,
		Spec: t.Spec,
	}
}
