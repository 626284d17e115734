package admission

import (
	"slices"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var policyBindingStrategy = strategy{
	kind:            api.PolicyBinding,
	plainFinalizers: true,
	defaults:        inSpec(func(spec tree) { defaultMatch(spec.sub("matchResources")) }),
	validate:        typed((*problems).validatePolicyBinding),
	supported:       allFields,
}

func (p *problems) validatePolicyBinding(b *admissionv1.ValidatingAdmissionPolicyBinding) {
	if b.Spec.PolicyName == "" {
		p.required(".spec.policyName", "")
	} else {
		p.check(".spec.policyName", b.Spec.PolicyName, validation.IsDNS1123Subdomain(b.Spec.PolicyName))
	}
	if m := b.Spec.MatchResources; m != nil {
		p.validateMatchResources(".spec.matchResources", m)
	}
	if ref := b.Spec.ParamRef; ref != nil {
		if (ref.Name == "") == (ref.Selector == nil) {
			p.invalid(".spec.paramRef", "exactly one of name or selector must be specified")
		}
		if ref.ParameterNotFoundAction == nil {
			p.required(".spec.paramRef.parameterNotFoundAction", "use Deny or Allow")
		}
	}
	actions := b.Spec.ValidationActions
	if len(actions) == 0 {
		p.required(".spec.validationActions", "use Deny, Warn or Audit")
	}
	for i, a := range actions {
		if slices.Contains(actions[:i], a) {
			p.duplicate(api.IndexPath(".spec.validationActions", i), a)
		}
	}
	if slices.Contains(actions, admissionv1.Deny) && slices.Contains(actions, admissionv1.Warn) {
		p.add(api.CodeInvalid, ".spec.validationActions", "remove Warn: Deny reports the same message", "must not contain both Deny and Warn")
	}
}
