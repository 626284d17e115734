package admission

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
)

var replicationControllerStrategy = strategy{
	kind:     api.ReplicationController,
	defaults: defaultReplicationController,
	validate: typed((*problems).validateReplicationController),
	podSpec:  "spec.template.spec",
	reserved: (*problems).reservedTemplate,
	supported: `
spec.minReadySeconds
spec.replicas
spec.selector.*
spec.template.metadata.*`,
}

// defaultReplicationController takes labels and selector from the template.
func defaultReplicationController(t tree) {
	spec := t.make("spec")
	spec.init("replicas", 1)
	if labels := spec.sub("template").sub("metadata").sub("labels"); len(labels) > 0 {
		if len(spec.sub("selector")) == 0 {
			spec["selector"] = maps.Clone(map[string]any(labels))
		}
		if m := t.make("metadata"); len(m.sub("labels")) == 0 {
			m["labels"] = maps.Clone(map[string]any(labels))
		}
	}
	defaultTemplate(spec)
}

func (p *problems) validateReplicationController(r *corev1.ReplicationController) {
	p.validateCount(".spec.replicas", r.Spec.Replicas)
	p.atLeast(".spec.minReadySeconds", int64(r.Spec.MinReadySeconds), 0)
	if r.Spec.Template == nil {
		p.required(".spec.template", "add a pod template")
		return
	}
	p.validateWorkloadSelector(".spec", metav1.SetAsLabelSelector(r.Spec.Selector), r.Spec.Template.Labels)
	p.validateTemplate(api.InTemplate, r.Spec.Template, nil, corev1.RestartPolicyAlways)
	p.warnHostName(r.Name)
}
