package hold

import (
	"cmp"
	"context"
	"fmt"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/internal/schedule"
)

// skipSchedules records the times up to now as handled, so that no controller catches up
// on one. It describes the schedules that would have started a run.
func skipSchedules(ctx context.Context, c api.Client, w *health.WorkloadFacts, now time.Time) (skipped []string, _ error) {
	for _, cron := range w.CronJobs {
		due := findCronJobDue(cron, now)
		if due.IsZero() {
			continue
		}

		cron = cron.DeepCopy()
		cron.Status.LastScheduleTime = &metav1.Time{Time: due.UTC()}
		if err := write(ctx, c.UpdateStatus, api.CronJob, cron); err != nil {
			return nil, fmt.Errorf("skip the schedule of CronJob %s/%s: %w", cron.Namespace, cron.Name, err)
		}

		if isSuspended := cron.Spec.Suspend != nil && *cron.Spec.Suspend; !isSuspended {
			command := fmt.Sprintf("kubectl create job NAME --from cronjob/%s -n %s", cron.Name, cron.Namespace)
			skipped = append(skipped, describeSkip("CronJob "+cron.Namespace+"/"+cron.Name, due, command))
		}
	}

	for _, flow := range w.Workflows {
		if flow.Status.ScheduledUntil == nil { // its schedule counts from when the controller sees it
			continue
		}
		due := findDue(flow.Spec.Schedule, flow.Spec.TimeZone, flow.Status.ScheduledUntil.Time, now)
		if due.IsZero() {
			continue
		}

		next := *flow
		next.Status.ScheduledUntil = &metav1.Time{Time: due.UTC()}
		if err := write(ctx, c.UpdateStatus, api.WorkflowKind, &next); err != nil {
			return nil, fmt.Errorf("skip the schedule of Workflow %s/%s: %w", flow.Namespace, flow.Name, err)
		}

		command := fmt.Sprintf("writ run %s -n %s", flow.Name, flow.Namespace)
		skipped = append(skipped, describeSkip("Workflow "+flow.Namespace+"/"+flow.Name, due, command))
	}
	return skipped, nil
}

func findCronJobDue(cron *batchv1.CronJob, now time.Time) time.Time {
	since := cmp.Or(cron.Status.LastScheduleTime, &cron.CreationTimestamp)
	zone := cmp.Or(cron.Spec.TimeZone, new(string))
	return findDue(cron.Spec.Schedule, *zone, since.Time, now)
}

// findDue returns the latest scheduled time in an interval, or zero.
func findDue(text, zone string, since, now time.Time) time.Time {
	table, err := schedule.Parse(text, zone)
	if err != nil { // such a schedule starts nothing
		return time.Time{}
	}
	return table.Last(since, now)
}

func describeSkip(subject string, due time.Time, command string) string {
	return fmt.Sprintf("%s, last due at %s; if it did not run then, run '%s'", subject, due.UTC().Format(time.RFC3339), command)
}
