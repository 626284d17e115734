package admission

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// Nothing runs a PodTemplate, so Writ's restrictions apply only to the pods made from it.
var podTemplateStrategy = strategy{
	kind:      api.PodTemplateKind,
	defaults:  defaultTemplate,
	validate:  typed(func(p *problems, t *corev1.PodTemplate) { p.validateTemplate(".template", &t.Template, nil) }),
	supported: allFields,
}
