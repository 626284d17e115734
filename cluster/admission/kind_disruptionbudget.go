package admission

import (
	policyv1 "k8s.io/api/policy/v1"

	"github.com/writ-dev/writ/cluster/api"
)

var disruptionBudgetStrategy = strategy{
	kind:            api.DisruptionBudget,
	name:            pathSegment,
	plainFinalizers: true,
	validate:        typed((*problems).validateDisruptionBudget),
	supported:       allFields,
}

func (p *problems) validateDisruptionBudget(b *policyv1.PodDisruptionBudget) {
	s := &b.Spec
	if s.MinAvailable != nil && s.MaxUnavailable != nil {
		p.add(api.CodeInvalid, ".spec", "remove one", "minAvailable and maxUnavailable cannot be both set")
	}
	p.validateFraction(".spec.minAvailable", s.MinAvailable)
	p.validateFraction(".spec.maxUnavailable", s.MaxUnavailable)
	p.validateLabelSelector(".spec.selector", s.Selector)
}
