package admission

import (
	"fmt"
	"math"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var jobStrategy = strategy{
	kind:     api.Job,
	name:     limitLength(validation.DNS1123LabelMaxLength, validation.IsDNS1123Subdomain), // it becomes a label value
	defaults: inSpec(defaultJob),
	validate: typed((*problems).validateJob),
	update:   typedUpdate((*problems).validateJobUpdate),
	podSpec:  "spec.template.spec",
	reserved: (*problems).reservedTemplate,
	supported: `
spec.activeDeadlineSeconds
spec.backoffLimit
spec.backoffLimitPerIndex
spec.completionMode
spec.completions
spec.managedBy = kubernetes.io/job-controller
spec.maxFailedIndexes
spec.parallelism
spec.podFailurePolicy.rules[].action
spec.podFailurePolicy.rules[].onExitCodes.*
spec.podFailurePolicy.rules[].onPodConditions[].*
spec.podReplacementPolicy
spec.selector.*
spec.successPolicy.*
spec.suspend
spec.template.metadata.*
spec.ttlSecondsAfterFinished`,
}

func defaultJob(spec tree) {
	if !spec.has("completions") && !spec.has("parallelism") {
		spec.init("completions", 1)
	}
	spec.init("parallelism", 1)
	if spec.has("backoffLimitPerIndex") {
		spec.init("backoffLimit", math.MaxInt32)
	}
	spec.init("backoffLimit", 6)
	spec.init("completionMode", "NonIndexed")
	spec.init("suspend", false)
	if !spec.has("podFailurePolicy") {
		spec.init("podReplacementPolicy", "TerminatingOrFailed")
	} else if len(spec.sub("podFailurePolicy").list("rules")) > 0 { // An empty policy has always been stored without one.
		spec.init("podReplacementPolicy", "Failed")
	}
	defaultJobTemplate(spec)
}

// defaultJobTemplate sets the defaults that a CronJob's template gets, too.
func defaultJobTemplate(spec tree) {
	for _, rule := range spec.sub("podFailurePolicy").list("rules") {
		for _, pattern := range rule.list("onPodConditions") {
			pattern.fill("status", "True")
		}
	}
	defaultTemplate(spec)
}

func (p *problems) validateJob(j *batchv1.Job) {
	s := &j.Spec
	generated := j.UID != "" && deref(s.Selector).MatchLabels[batchv1.ControllerUidLabel] == string(j.UID)
	if generated || deref(s.ManualSelector) {
		p.validateWorkloadSelector(".spec", s.Selector, s.Template.Labels)
	} else if s.Selector != nil {
		p.add(api.CodeImmutable, ".spec.selector", "remove it; Kubernetes generates the selector", "requires manualSelector: true")
	}
	if isIndexedJob(s) && deref(s.Completions) > 0 && j.Name != "" {
		if hostname := fmt.Sprintf("%s-%d", j.Name, *s.Completions-1); len(validation.IsDNS1123Label(hostname)) > 0 {
			p.add(api.CodeInvalid, ".metadata.name", "use a shorter name without dots", "the hostname %q of the last index is not a DNS label", hostname)
		}
	}
	p.validateJobSpec(".spec", s)
}

func (p *problems) validateJobSpec(at string, s *batchv1.JobSpec) {
	for _, n := range []struct {
		name string
		v    *int32
	}{
		{"parallelism", s.Parallelism}, {"completions", s.Completions}, {"backoffLimit", s.BackoffLimit},
		{"ttlSecondsAfterFinished", s.TTLSecondsAfterFinished}, {"backoffLimitPerIndex", s.BackoffLimitPerIndex}, {"maxFailedIndexes", s.MaxFailedIndexes},
	} {
		p.validateCount(at+"."+n.name, n.v)
	}
	if d := s.ActiveDeadlineSeconds; d != nil {
		p.atLeast(at+".activeDeadlineSeconds", *d, 0)
	}
	rejectEmpty(p, at+".completionMode", s.CompletionMode)
	rejectEmpty(p, at+".podReplacementPolicy", s.PodReplacementPolicy)
	p.validateIndexing(at, s)
	p.validateTemplate(at+".template", &s.Template, nil, corev1.RestartPolicyOnFailure, corev1.RestartPolicyNever)
	if s.PodFailurePolicy != nil {
		p.validateFailurePolicy(at, s)
	}
}

func (p *problems) validateJobUpdate(job, old *batchv1.Job) {
	n, o := &job.Spec, &old.Spec
	p.fixed(".spec.selector", n.Selector, o.Selector)
	p.fixed(".spec.template", n.Template, o.Template)
	if !isIndexedJob(n) {
		p.fixed(".spec.completions", n.Completions, o.Completions)
	} else if c := deref(n.Completions); c != deref(o.Completions) && c != deref(n.Parallelism) {
		p.add(api.CodeImmutable, ".spec.completions", recreate, "can be changed only together with parallelism, to the same value")
	}
	p.fixed(".spec.completionMode", n.CompletionMode, o.CompletionMode)
	p.fixed(".spec.backoffLimitPerIndex", n.BackoffLimitPerIndex, o.BackoffLimitPerIndex)
	p.fixed(".spec.podFailurePolicy", n.PodFailurePolicy, o.PodFailurePolicy)
	p.fixed(".spec.successPolicy", n.SuccessPolicy, o.SuccessPolicy)
	p.fixed(".spec.managedBy", n.ManagedBy, o.ManagedBy)
}
