package admission

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

var replicaSetStrategy = strategy{
	kind: api.ReplicaSet,
	defaults: inSpec(func(spec tree) {
		spec.init("replicas", 1)
		defaultTemplate(spec)
	}),
	validate: typed((*problems).validateReplicaSet),
	update: typedUpdate(func(p *problems, n, o *appsv1.ReplicaSet) {
		p.fixed(".spec.selector", n.Spec.Selector, o.Spec.Selector)
	}),
	podSpec:  "spec.template.spec",
	reserved: (*problems).reservedTemplate,
	supported: `
spec.minReadySeconds
spec.replicas
spec.selector.*
spec.template.metadata.*`,
}

func (p *problems) validateReplicaSet(s *appsv1.ReplicaSet) {
	p.validateCount(".spec.replicas", s.Spec.Replicas)
	p.atLeast(".spec.minReadySeconds", int64(s.Spec.MinReadySeconds), 0)
	p.warnHostName(s.Name)
	p.validateWorkloadSelector(".spec", s.Spec.Selector, s.Spec.Template.Labels)
	p.validateTemplate(".spec.template", &s.Spec.Template, nil, corev1.RestartPolicyAlways)
}
