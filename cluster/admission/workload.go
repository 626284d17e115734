package admission

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
)

// validateTemplate checks a pod template. claims are the volumes that the workload
// adds; allowed are the restart policies that make sense.
func (p *problems) validateTemplate(at string, t *corev1.PodTemplateSpec, claims []string, allowed ...corev1.RestartPolicy) {
	p.validateLabels(at+".metadata.labels", t.Labels)
	p.validateAnnotations(at+".metadata.annotations", t.Annotations)
	newPodRules(p, &t.Spec, claims).validatePodSpec(at + ".spec")
	p.forbidIf(t.Spec.ActiveDeadlineSeconds != nil && slices.Contains(allowed, corev1.RestartPolicyAlways), at+".spec.activeDeadlineSeconds", "for pods that always restart")
	policy := t.Spec.RestartPolicy
	// After defaulting, the policy is empty only if the template is missing.
	if len(allowed) == 0 || policy == "" || slices.Contains(allowed, policy) {
		return
	}
	var words []string
	for _, a := range allowed {
		words = append(words, string(a))
	}
	p.add(api.CodeUnsupported, at+".spec.restartPolicy", "use "+phrase.JoinOr(words), "%q is not allowed here", policy)
}

func (p *problems) validateWorkloadSelector(at string, s *metav1.LabelSelector, template map[string]string) {
	if s == nil || len(s.MatchLabels) == 0 && len(s.MatchExpressions) == 0 {
		p.add(api.CodeRequired, at+".selector", "select the template's labels", "must not be an empty selector")
		return
	}
	sel, ok := p.validateLabelSelector(at+".selector", s)
	if ok && !sel.Matches(labels.Set(template)) {
		p.add(api.CodeInvalid, at+".template.metadata.labels", "give the template the labels that "+at+".selector selects",
			"the selector %q does not match the template's labels", sel)
	}
}

// validateRollingUpdate checks the numbers of a rolling update.
func (p *problems) validateRollingUpdate(at string, unavailable, surge *intstr.IntOrString) {
	u, s := p.validateFraction(at+".maxUnavailable", unavailable), p.validateIntOrPercent(at+".maxSurge", surge)
	if u == 0 && s == 0 {
		p.invalid(at, "maxUnavailable and maxSurge are both 0: no pod could ever be replaced")
	}
}

// validateFraction is validateIntOrPercent for what cannot be more than all.
func (p *problems) validateFraction(at string, v *intstr.IntOrString) int {
	n := p.validateIntOrPercent(at, v)
	if n > 100 && v.Type == intstr.String {
		p.invalid(at, "must be at most 100%%, got %s", v.StrVal)
	}
	return n
}

// validateIntOrPercent returns the number, of things or of percent; -1 if it is
// wrong or absent.
func (p *problems) validateIntOrPercent(at string, v *intstr.IntOrString) int {
	if v == nil {
		return -1
	}
	if v.Type == intstr.Int {
		p.atLeast(at, int64(v.IntVal), 0)
		return v.IntValue()
	}
	n, err := strconv.Atoi(strings.TrimSuffix(v.StrVal, "%"))
	if err != nil || len(validation.IsValidPercent(v.StrVal)) > 0 {
		p.add(api.CodeInvalid, at, "write a number, or a percentage such as 25%", "%q is not a number or percentage", v.StrVal)
		return -1
	}
	return n
}
