package admission

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

var daemonSetStrategy = strategy{
	kind:     api.DaemonSet,
	defaults: inSpec(defaultDaemonSet),
	validate: typed((*problems).validateDaemonSet),
	update: typedUpdate(func(p *problems, n, o *appsv1.DaemonSet) {
		p.fixed(".spec.selector", n.Spec.Selector, o.Spec.Selector)
	}),
	podSpec:  "spec.template.spec",
	reserved: (*problems).reservedTemplate,
	supported: `
spec.minReadySeconds
spec.revisionHistoryLimit
spec.selector.*
spec.template.metadata.*
spec.updateStrategy.rollingUpdate.maxSurge
spec.updateStrategy.rollingUpdate.maxUnavailable
spec.updateStrategy.type`,
}

func defaultDaemonSet(spec tree) {
	spec.init("revisionHistoryLimit", 10)
	s := spec.make("updateStrategy")
	s.fill("type", "RollingUpdate")
	if s["type"] == "RollingUpdate" {
		r := s.make("rollingUpdate")
		r.init("maxUnavailable", 1)
		r.init("maxSurge", 0)
	}
	defaultTemplate(spec)
}

func (p *problems) validateDaemonSet(d *appsv1.DaemonSet) {
	s := &d.Spec
	p.validateCount(".spec.revisionHistoryLimit", s.RevisionHistoryLimit)
	p.atLeast(".spec.minReadySeconds", int64(s.MinReadySeconds), 0)
	p.validateWorkloadSelector(".spec", s.Selector, s.Template.Labels)
	const at = ".spec.updateStrategy.rollingUpdate"
	switch r := s.UpdateStrategy.RollingUpdate; {
	case r == nil:
	case s.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType:
		p.warn(api.CodeInvalid, at, "remove it", "is ignored with type OnDelete")
	default:
		unavailable, surge := p.validateFraction(at+".maxUnavailable", r.MaxUnavailable), p.validateFraction(at+".maxSurge", r.MaxSurge)
		if unavailable == 0 && surge == 0 {
			p.invalid(at, "maxUnavailable and maxSurge are both 0: no pod could ever be replaced")
		}
		if unavailable > 0 && surge > 0 {
			p.add(api.CodeInvalid, at+".maxSurge", "set maxUnavailable to 0, or remove maxSurge", "one of maxSurge and maxUnavailable must be 0")
		}
	}
	p.validateTemplate(api.InTemplate, &s.Template, nil, corev1.RestartPolicyAlways)
}
