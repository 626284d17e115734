package admission

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var namespaceStrategy = strategy{
	kind: api.Namespace,
	name: validation.IsDNS1123Label,
	defaults: func(t tree) {
		if name, _ := t.sub("metadata")["name"].(string); name != "" {
			t.sub("metadata").make("labels").init(corev1.LabelMetadataName, name)
		}
	},
	validate: typed(func(p *problems, n *corev1.Namespace) {
		var names []string
		for _, f := range n.Spec.Finalizers {
			names = append(names, string(f))
		}
		p.validateFinalizers(".spec.finalizers", names, false)
	}),
	restrict: typed(func(p *problems, n *corev1.Namespace) {
		p.oneOf(api.FieldPath(".metadata.labels", api.LabelAccessMode), n.Labels[api.LabelAccessMode], api.ModeEnforce, api.ModeObserve)
	}),
	supported: `
spec.finalizers[]`,
}
