package admission

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/expression"
	"github.com/writ-dev/writ/cluster/policy"
)

var admissionPolicyStrategy = strategy{
	kind:            api.AdmissionPolicy,
	plainFinalizers: true,
	defaults: inSpec(func(spec tree) {
		spec.fill("failurePolicy", "Fail")
		defaultMatch(spec.sub("matchConstraints"))
	}),
	validate:  typed((*problems).validateAdmissionPolicy),
	supported: allFields,
	// Kubernetes may have CEL functions that Writ lacks, so only Writ compiles.
	restrict: typed(func(p *problems, v *admissionv1.ValidatingAdmissionPolicy) {
		_, found := policy.Compile(v)
		p.list = append(p.list, found...)
	}),
}

func defaultMatch(m tree) {
	if m == nil {
		return
	}
	m.fill("matchPolicy", "Equivalent")
	m.make("namespaceSelector")
	m.make("objectSelector")
	for _, list := range []string{"resourceRules", "excludeResourceRules"} {
		for _, r := range m.list(list) {
			r.fill("scope", "*")
		}
	}
}

func (p *problems) validateAdmissionPolicy(v *admissionv1.ValidatingAdmissionPolicy) {
	const at = ".spec.matchConstraints"
	if v.Spec.MatchConstraints == nil {
		p.required(at, "list the resources in resourceRules")
	} else {
		p.validateMatchResources(at, v.Spec.MatchConstraints)
		if len(v.Spec.MatchConstraints.ResourceRules) == 0 {
			p.required(at+".resourceRules", "")
		}
	}
	if len(v.Spec.Validations) == 0 && len(v.Spec.AuditAnnotations) == 0 {
		p.add(api.CodeRequired, ".spec.validations", "", "validations or auditAnnotations must contain at least one item")
	}
	if k := v.Spec.ParamKind; k != nil {
		if k.Kind == "" {
			p.required(".spec.paramKind.kind", "")
		}
		if k.APIVersion == "" {
			p.required(".spec.paramKind.apiVersion", "")
		}
	}
	p.validatePolicyExpressions(&v.Spec)
}

func (p *problems) validateMatchResources(at string, m *admissionv1.MatchResources) {
	for _, x := range []struct {
		name string
		list []admissionv1.NamedRuleWithOperations
	}{{"resourceRules", m.ResourceRules}, {"excludeResourceRules", m.ExcludeResourceRules}} {
		for i, r := range x.list {
			here := api.IndexPath(at+"."+x.name, i)
			listed(p, here+".operations", r.Operations)
			listed(p, here+".apiGroups", r.APIGroups)
			listed(p, here+".apiVersions", r.APIVersions)
			if len(r.Resources) == 0 {
				p.required(here+".resources", "")
			}
		}
	}
}

// listed checks a list that must name something: either "*" or others.
func listed[T ~string](p *problems, at string, list []T) {
	if len(list) == 0 {
		p.required(at, `use "*" for all`)
	}
	if len(list) > 1 && slices.Contains(list, "*") {
		p.add(api.CodeInvalid, at, "remove the others", "if '*' is present, must not specify others")
	}
}

// validatePolicyExpressions checks the syntax of the policy's expressions.
func (p *problems) validatePolicyExpressions(s *admissionv1.ValidatingAdmissionPolicySpec) {
	for i, v := range s.Validations {
		at := api.IndexPath(".spec.validations", i)
		p.validateExpression(at+".expression", v.Expression)
		if v.MessageExpression != "" {
			p.validateExpression(at+".messageExpression", v.MessageExpression)
		}
	}
	for i, v := range s.Variables {
		p.validateExpression(api.IndexPath(".spec.variables", i)+".expression", v.Expression)
	}
	for i, v := range s.MatchConditions {
		p.validateExpression(api.IndexPath(".spec.matchConditions", i)+".expression", v.Expression)
	}
	for i, v := range s.AuditAnnotations {
		p.validateExpression(api.IndexPath(".spec.auditAnnotations", i)+".valueExpression", v.ValueExpression)
	}
}

func (p *problems) validateExpression(at, text string) {
	if strings.TrimSpace(text) == "" {
		p.required(at, "")
		return
	}
	err := expression.Parse(text)
	if list, ok := errors.AsType[expression.Errors](err); ok {
		p.invalid(at, "%s: %s", fmt.Sprintf("line %d, column %d of the expression", list[0].Line, list[0].Column), list[0].Message)
	}
}
