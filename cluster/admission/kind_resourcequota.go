package admission

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
)

var resourceQuotaStrategy = strategy{
	kind:     api.ResourceQuota,
	validate: typed((*problems).validateResourceQuota),
	update: typedUpdate(func(p *problems, n, o *corev1.ResourceQuota) {
		p.fixed(".spec.scopes", n.Spec.Scopes, o.Spec.Scopes)
		p.fixed(".spec.scopeSelector", n.Spec.ScopeSelector, o.Spec.ScopeSelector)
	}),
	supported: allFields,
	restrict: typed(func(p *problems, q *corev1.ResourceQuota) {
		for _, key := range sortedKeys(q.Spec.Hard) {
			if _, resource, _ := strings.Cut(string(key), volume.QuotaClassInfix); resource == "requests.storage" || resource == "persistentvolumeclaims" {
				continue
			}
			if name := string(key); strings.Contains(name, "/") && !strings.HasPrefix(name, "count/") && !strings.HasPrefix(name, "requests.") {
				p.add(api.CodeUnsupported, api.FieldPath(".spec.hard", name), "remove it", "not supported by Writ yet: a quota on %s", name)
			}
		}
	}),
}

// computed are the resources of pods that a quota may limit, counts the rest that
// it knows by name.
var (
	computed = []string{"cpu", "memory", "ephemeral-storage", "requests.cpu", "requests.memory", "requests.ephemeral-storage", "limits.cpu", "limits.memory", "limits.ephemeral-storage"}
	counts   = []string{
		"pods", "services", "services.nodeports", "services.loadbalancers", "configmaps", "secrets", "resourcequotas", "replicationcontrollers",
		"persistentvolumeclaims", "requests.storage",
	}
)

func (p *problems) validateResourceQuota(q *corev1.ResourceQuota) {
	for _, name := range sortedKeys(q.Spec.Hard) {
		at := api.FieldPath(".spec.hard", string(name))
		p.validateQuotaResource(at, string(name))
		p.validateWholeQuantity(at, string(name), q.Spec.Hard[name])
	}
	scopes := slices.Clone(q.Spec.Scopes)
	for i, s := range q.Spec.Scopes {
		p.validateQuotaScope(api.IndexPath(".spec.scopes", i), s, q.Spec.Hard)
	}
	if q.Spec.ScopeSelector == nil {
		p.validateScopesTogether(scopes)
		return
	}
	for i, r := range q.Spec.ScopeSelector.MatchExpressions {
		at := api.IndexPath(".spec.scopeSelector.matchExpressions", i)
		scopes = append(scopes, r.ScopeName)
		p.validateQuotaScope(at+".scopeName", r.ScopeName, q.Spec.Hard)
		many := r.Operator == corev1.ScopeSelectorOpIn || r.Operator == corev1.ScopeSelectorOpNotIn
		switch {
		case r.ScopeName != corev1.ResourceQuotaScopePriorityClass && r.ScopeName != corev1.ResourceQuotaScopeVolumeAttributesClass && r.Operator != corev1.ScopeSelectorOpExists:
			p.add(api.CodeInvalid, at+".operator", "use Exists", "scope %s supports only the operator Exists", r.ScopeName)
		case many && len(r.Values) == 0:
			p.required(at+".values", "list the class names")
		case !many && len(r.Values) > 0:
			p.add(api.CodeInvalid, at+".values", "remove them", "operator %s takes no values", r.Operator)
		}
	}
	p.validateScopesTogether(scopes)
}

func (p *problems) validateQuotaResource(at, name string) {
	if rest, ok := strings.CutPrefix(name, "count/"); ok {
		p.check(at, name, validation.IsDNS1123Subdomain(rest))
		return
	}
	plain := strings.TrimPrefix(name, "requests.")
	if strings.HasPrefix(plain, corev1.ResourceHugePagesPrefix) || strings.Contains(plain, "/") {
		p.check(at, name, content.IsLabelKey(name))
		return
	}
	known := slices.Concat(computed, counts)
	if slices.Contains(known, name) {
		return
	}
	hint := "use " + strings.Join(known, ", ") + " or count/RESOURCE.GROUP"
	if near := api.Nearest(name, known); near != "" {
		hint = api.DidYouMean(near)
	}
	p.add(api.CodeInvalid, at, hint, "%q must be a standard resource for quotas", name)
}

// validateWholeQuantity checks that an amount is not negative, and that things are
// counted in whole numbers.
func (p *problems) validateWholeQuantity(at, name string, q resource.Quantity) {
	switch {
	case q.Sign() < 0:
		p.invalid(at, "must be greater than or equal to 0, got %s", q.String())
	case (slices.Contains(counts, name) || strings.HasPrefix(name, "count/")) && q.MilliValue()%1000 != 0:
		p.invalid(at, "must be an integer, got %s", q.String())
	}
}

func (p *problems) validateQuotaScope(at string, s corev1.ResourceQuotaScope, hard corev1.ResourceList) {
	for _, name := range sortedKeys(hard) {
		ok := name == corev1.ResourcePods || name == "count/pods"
		if s != corev1.ResourceQuotaScopeBestEffort {
			ok = ok || slices.Contains(computed, string(name)) || strings.HasPrefix(string(name), "requests.") && name != corev1.ResourceRequestsStorage
		}
		if !ok && !strings.Contains(string(name), "/") && s != corev1.ResourceQuotaScopeVolumeAttributesClass {
			p.add(api.CodeInvalid, at, "move it to a separate ResourceQuota", "unsupported scope applied to resource: %s does not limit %s", s, name)
			return
		}
	}
}

func (p *problems) validateScopesTogether(scopes []corev1.ResourceQuotaScope) {
	for _, pair := range [][2]corev1.ResourceQuotaScope{
		{corev1.ResourceQuotaScopeBestEffort, corev1.ResourceQuotaScopeNotBestEffort},
		{corev1.ResourceQuotaScopeTerminating, corev1.ResourceQuotaScopeNotTerminating},
	} {
		if slices.Contains(scopes, pair[0]) && slices.Contains(scopes, pair[1]) {
			p.invalid(".spec.scopes", "conflicting scopes: no pod is both %s and %s", pair[0], pair[1])
		}
	}
}
