package admission

import (
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/schedule"
)

var cronJobStrategy = strategy{
	kind:     api.CronJob,
	name:     limitLength(maxCronJobName, validation.IsDNS1123Subdomain),
	defaults: inSpec(defaultCronJob),
	validate: typed((*problems).validateCronJob),
	warnings: warnCronJob,
	podSpec:  "spec.jobTemplate.spec.template.spec",
	reserved: (*problems).reservedTemplate,
	supported: `
spec.concurrencyPolicy
spec.failedJobsHistoryLimit
spec.jobTemplate.metadata.*
spec.schedule
spec.startingDeadlineSeconds
spec.successfulJobsHistoryLimit
spec.suspend
spec.timeZone` + strings.ReplaceAll(jobStrategy.supported, "\n", "\nspec.jobTemplate."),
}

// maxCronJobName leaves room for what the names of its Jobs end in.
const maxCronJobName = 52

// defaultCronJob leaves the Job's own defaults to each Job.
func defaultCronJob(spec tree) {
	spec.fill("concurrencyPolicy", "Allow")
	spec.init("suspend", false)
	spec.init("successfulJobsHistoryLimit", 3)
	spec.init("failedJobsHistoryLimit", 1)
	defaultJobTemplate(spec.sub("jobTemplate").sub("spec"))
}

func (p *problems) validateCronJob(c *batchv1.CronJob) {
	s := &c.Spec
	p.warnHostName(c.Name)
	if s.Schedule == "" {
		p.required(".spec.schedule", schedule.Form)
	} else if err := schedule.Check(s.Schedule); err != nil {
		p.add(api.CodeInvalid, ".spec.schedule", schedule.Form, "%v", err)
	}
	if z := s.TimeZone; z != nil {
		if _, err := schedule.Zone(*z); err != nil || *z == "" {
			p.add(api.CodeInvalid, ".spec.timeZone", "use a name such as Europe/Berlin or Etc/UTC", "unknown time zone %q", *z)
		}
	}
	if d := s.StartingDeadlineSeconds; d != nil {
		p.atLeast(".spec.startingDeadlineSeconds", *d, 0)
	}
	p.validateCount(".spec.successfulJobsHistoryLimit", s.SuccessfulJobsHistoryLimit)
	p.validateCount(".spec.failedJobsHistoryLimit", s.FailedJobsHistoryLimit)
	p.validateLabels(".spec.jobTemplate.metadata.labels", s.JobTemplate.Labels)
	p.validateAnnotations(".spec.jobTemplate.metadata.annotations", s.JobTemplate.Annotations)
	if s.JobTemplate.Spec.Selector != nil {
		p.add(api.CodeInvalid, ".spec.jobTemplate.spec.selector", "remove it", "the selector is generated for each Job")
	}
	p.validateJobSpec(".spec.jobTemplate.spec", &s.JobTemplate.Spec)
}

// warnCronJob accepts an impossible date as the placeholder of a suspended CronJob.
func warnCronJob(w *warnings, o object.Object) {
	if decoded, err := api.Decode[batchv1.CronJob](o); err == nil && !deref(decoded.Spec.Suspend) {
		w.warnImpossibleSchedule(decoded.Spec.Schedule)
	}
}
