package admission

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

var deploymentStrategy = strategy{
	kind:     api.Deployment,
	defaults: inSpec(defaultDeployment),
	validate: typed((*problems).validateDeployment),
	update: typedUpdate(func(p *problems, n, o *appsv1.Deployment) {
		p.fixed(".spec.selector", n.Spec.Selector, o.Spec.Selector)
	}),
	podSpec:  "spec.template.spec",
	reserved: (*problems).reservedTemplate,
	supported: `
spec.minReadySeconds
spec.paused
spec.progressDeadlineSeconds
spec.replicas
spec.revisionHistoryLimit
spec.selector.*
spec.strategy.rollingUpdate.maxSurge
spec.strategy.rollingUpdate.maxUnavailable
spec.strategy.type
spec.template.metadata.*`,
}

func defaultDeployment(spec tree) {
	spec.init("replicas", 1)
	spec.init("revisionHistoryLimit", 10)
	spec.init("progressDeadlineSeconds", 600)
	s := spec.make("strategy")
	s.fill("type", "RollingUpdate")
	if s["type"] == "RollingUpdate" {
		r := s.make("rollingUpdate")
		r.init("maxUnavailable", "25%")
		r.init("maxSurge", "25%")
	}
	defaultTemplate(spec)
}

func (p *problems) validateDeployment(d *appsv1.Deployment) {
	s := &d.Spec
	p.validateCount(".spec.replicas", s.Replicas)
	p.validateCount(".spec.revisionHistoryLimit", s.RevisionHistoryLimit)
	p.atLeast(".spec.minReadySeconds", int64(s.MinReadySeconds), 0)
	if x := s.ProgressDeadlineSeconds; x != nil && *x <= s.MinReadySeconds {
		p.invalid(".spec.progressDeadlineSeconds", "must be greater than minReadySeconds %d, got %d", s.MinReadySeconds, *x)
	}
	p.warnHostName(d.Name)
	p.validateWorkloadSelector(".spec", s.Selector, s.Template.Labels)
	switch u := s.Strategy.RollingUpdate; {
	case u == nil:
	case s.Strategy.Type == appsv1.RecreateDeploymentStrategyType:
		p.add(api.CodeImmutable, ".spec.strategy.rollingUpdate", "remove it", "must not be set with type Recreate")
	default:
		p.validateRollingUpdate(".spec.strategy.rollingUpdate", u.MaxUnavailable, u.MaxSurge)
	}
	p.validateTemplate(".spec.template", &s.Template, nil, corev1.RestartPolicyAlways)
}
