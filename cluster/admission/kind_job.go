package admission

import (
	"slices"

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
	update: typedUpdate(func(p *problems, n, o *batchv1.Job) {
		p.fixed(".spec.selector", n.Spec.Selector, o.Spec.Selector)
		p.fixed(".spec.template", n.Spec.Template, o.Spec.Template)
		p.fixed(".spec.completions", n.Spec.Completions, o.Spec.Completions)
		p.fixed(".spec.completionMode", n.Spec.CompletionMode, o.Spec.CompletionMode)
	}),
	podSpec:  "spec.template.spec",
	reserved: (*problems).reservedTemplate,
	supported: `
spec.activeDeadlineSeconds
spec.backoffLimit
spec.completionMode = NonIndexed
spec.completions
spec.parallelism
spec.podReplacementPolicy = TerminatingOrFailed
spec.selector.*
spec.suspend
spec.template.metadata.*
spec.ttlSecondsAfterFinished`,
}

func defaultJob(spec tree) {
	if !spec.has("completions") && !spec.has("parallelism") {
		spec.init("completions", 1)
	}
	spec.init("parallelism", 1)
	if !spec.has("backoffLimitPerIndex") {
		spec.init("backoffLimit", 6)
	}
	spec.init("completionMode", "NonIndexed")
	spec.init("suspend", false)
	if !spec.has("podFailurePolicy") {
		spec.init("podReplacementPolicy", "TerminatingOrFailed")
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
	indexed := s.CompletionMode != nil && *s.CompletionMode == batchv1.IndexedCompletion
	switch {
	case indexed && s.Completions == nil:
		p.add(api.CodeRequired, at+".completions", "", "is required with completionMode Indexed")
	case !indexed && s.BackoffLimitPerIndex != nil:
		p.add(api.CodeInvalid, at+".backoffLimitPerIndex", "use completionMode: Indexed", "requires completionMode Indexed")
	}
	p.validateTemplate(at+".template", &s.Template, nil, corev1.RestartPolicyOnFailure, corev1.RestartPolicyNever)
	if s.MaxFailedIndexes != nil && s.BackoffLimitPerIndex == nil {
		p.add(api.CodeRequired, at+".backoffLimitPerIndex", "", "is required with maxFailedIndexes")
	}
	if x := s.PodFailurePolicy; x != nil {
		p.validateFailurePolicy(at+".podFailurePolicy", x, &s.Template.Spec)
	}
}

func (p *problems) validateFailurePolicy(at string, failure *batchv1.PodFailurePolicy, pod *corev1.PodSpec) {
	if pod.RestartPolicy != corev1.RestartPolicyNever {
		p.add(api.CodeInvalid, at, "use restartPolicy: Never", "requires restartPolicy Never")
	}
	for i, rule := range failure.Rules {
		path := api.IndexPath(at+".rules", i)
		p.requireOne(path, map[string]bool{"onExitCodes": rule.OnExitCodes != nil, "onPodConditions": len(rule.OnPodConditions) > 0})
		if rule.OnExitCodes == nil || rule.OnExitCodes.ContainerName == nil {
			continue
		}
		name := *rule.OnExitCodes.ContainerName
		if !slices.ContainsFunc(slices.Concat(pod.InitContainers, pod.Containers), func(c corev1.Container) bool { return c.Name == name }) {
			p.add(api.CodeNotFound, path+".onExitCodes.containerName", "", "the pod has no container named %q", name)
		}
	}
}
