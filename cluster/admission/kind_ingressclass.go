package admission

import (
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var ingressClassStrategy = strategy{
	kind:     api.IngressClass,
	defaults: inSpec(func(spec tree) { spec.sub("parameters").init("scope", "Cluster") }),
	validate: typed((*problems).validateIngressClass),
	update: typedUpdate(func(p *problems, n, o *networkingv1.IngressClass) {
		p.fixed(".spec.controller", n.Spec.Controller, o.Spec.Controller)
	}),
	supported: allFields,
}

func (p *problems) validateIngressClass(c *networkingv1.IngressClass) {
	s := &c.Spec
	if ref := s.Parameters; ref != nil {
		const at = ".spec.parameters"
		p.requireName(at+".kind", ref.Kind, pathSegment)
		p.requireName(at+".name", ref.Name, pathSegment)
		p.requireEnum(at+".scope", deref(ref.Scope), "Cluster", "Namespace")
		if deref(ref.Scope) == "Namespace" {
			p.requireName(at+".namespace", deref(ref.Namespace), validation.IsDNS1123Label)
		} else {
			p.forbidIf(ref.Namespace != nil, at+".namespace", "with scope Cluster")
		}
	}
	if len(validation.IsDomainPrefixedPath(nil, s.Controller)) > 0 {
		p.add(api.CodeInvalid, ".spec.controller", "use a domain-prefixed path, such as example.com/ingress", "invalid controller name %q", s.Controller)
	}
}
