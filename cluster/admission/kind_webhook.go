package admission

import (
	"net/url"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var validatingWebhookStrategy = strategy{
	kind:            api.Kind{Group: admissionv1.GroupName, Version: "v1", Kind: "ValidatingWebhookConfiguration"},
	plainFinalizers: true,
	validate:        typed((*problems).validateValidatingWebhooks),
}

var mutatingWebhookStrategy = strategy{
	kind:            api.Kind{Group: admissionv1.GroupName, Version: "v1", Kind: "MutatingWebhookConfiguration"},
	plainFinalizers: true,
	validate:        typed((*problems).validateMutatingWebhooks),
}

const maxMatchConditions = 64

func (p *problems) validateValidatingWebhooks(c *admissionv1.ValidatingWebhookConfiguration) {
	for i, w := range c.Webhooks {
		p.validateWebhook(api.IndexPath(".webhooks", i), w)
	}
}

func (p *problems) validateMutatingWebhooks(c *admissionv1.MutatingWebhookConfiguration) {
	for i, w := range c.Webhooks {
		p.validateWebhook(api.IndexPath(".webhooks", i), admissionv1.ValidatingWebhook{
			Name:                    w.Name,
			ClientConfig:            w.ClientConfig,
			Rules:                   w.Rules,
			NamespaceSelector:       w.NamespaceSelector,
			ObjectSelector:          w.ObjectSelector,
			SideEffects:             w.SideEffects,
			TimeoutSeconds:          w.TimeoutSeconds,
			AdmissionReviewVersions: w.AdmissionReviewVersions,
			MatchConditions:         w.MatchConditions,
		})
	}
}

func (p *problems) validateWebhook(at string, w admissionv1.ValidatingWebhook) {
	if strings.Count(w.Name, ".") < 2 {
		p.add(api.CodeInvalid, at+".name", "write a name such as check.example.com", "must be a domain with at least three segments, got %q", w.Name)
	} else {
		p.check(at+".name", w.Name, validation.IsDNS1123Subdomain(w.Name))
	}
	p.validateWebhookClient(at+".clientConfig", w.ClientConfig)
	p.validateReviewVersions(at+".admissionReviewVersions", w.AdmissionReviewVersions)
	p.validateWebhookMatch(at, w)

	if e := w.SideEffects; e != nil && *e != admissionv1.SideEffectClassNone && *e != admissionv1.SideEffectClassNoneOnDryRun {
		p.add(api.CodeUnsupported, at+".sideEffects", "use None or NoneOnDryRun", "%q is not allowed", *e)
	}
	if t := w.TimeoutSeconds; t != nil && (*t < 1 || *t > 30) {
		p.invalid(at+".timeoutSeconds", "must be between 1 and 30, got %d", *t)
	}
}

func (p *problems) validateWebhookMatch(at string, w admissionv1.ValidatingWebhook) {
	for i, rule := range w.Rules {
		here := api.IndexPath(at+".rules", i)
		listed(p, here+".operations", rule.Operations)
		listed(p, here+".apiGroups", rule.APIGroups)
		listed(p, here+".apiVersions", rule.APIVersions)
		if empty := slices.Index(rule.APIVersions, ""); empty >= 0 {
			p.required(api.IndexPath(here+".apiVersions", empty), "")
		}
		p.validateWebhookResources(here+".resources", rule.Resources)
	}

	if w.NamespaceSelector != nil {
		p.validateLabelSelector(at+".namespaceSelector", w.NamespaceSelector)
	}
	if w.ObjectSelector != nil {
		p.validateLabelSelector(at+".objectSelector", w.ObjectSelector)
	}

	if len(w.MatchConditions) > maxMatchConditions {
		p.invalid(at+".matchConditions", "must have at most %d items", maxMatchConditions)
	}
	for i, condition := range w.MatchConditions {
		here := api.IndexPath(at+".matchConditions", i)
		p.requireName(here+".name", condition.Name, content.IsLabelKey)
		p.validateExpression(here+".expression", condition.Expression)
	}
}

// validateWebhookResources rejects what a wildcard covers. As in Kubernetes, the order matters.
func (p *problems) validateWebhookResources(at string, resources []string) {
	if len(resources) == 0 {
		p.required(at, "")
	}

	lastPlain := "*"
	for i, item := range resources {
		resource, subresource, isSubresource := strings.Cut(item, "/")
		switch {
		case item == "":
			p.required(api.IndexPath(at, i), "")
		case !isSubresource:
			lastPlain = item
		case slices.Contains(resources[:i], resource+"/*"), slices.Contains(resources[:i], "*/"+subresource):
			p.add(api.CodeInvalid, api.IndexPath(at, i), "remove it", "an earlier wildcard covers %q", item)
		}
	}

	overlapsAll := len(resources) > 1 && slices.Contains(resources, "*/*")
	overlapsPlain := lastPlain != "*" && slices.Contains(resources, "*")
	if overlapsAll || overlapsPlain {
		p.add(api.CodeInvalid, at, "remove them", "must not list resources that its wildcard covers")
	}
}

func (p *problems) validateWebhookClient(at string, c admissionv1.WebhookClientConfig) {
	p.requireOne(at, map[string]bool{"url": c.URL != nil, "service": c.Service != nil})
	if c.URL != nil {
		p.validateWebhookURL(at+".url", *c.URL)
	}
	if c.Service == nil {
		return
	}

	p.requireValue(at+".service.name", c.Service.Name)
	p.requireValue(at+".service.namespace", c.Service.Namespace)
	if c.Service.Port != nil {
		p.portNumber(at+".service.port", int64(*c.Service.Port))
	}
	if c.Service.Path != nil {
		p.validateWebhookPath(at+".service.path", *c.Service.Path)
	}
}

func (p *problems) validateWebhookURL(at, text string) {
	switch u, err := url.Parse(text); {
	case err == nil && u.User != nil:
		p.add(api.CodeInvalid, at, "remove the part before the @", "must not have a user or password")
	case err != nil || u.Scheme != "https" || u.Host == "":
		p.add(api.CodeInvalid, at, "begin it with https://", "%q is not an https URL", text)
	case u.RawQuery != "":
		p.add(api.CodeInvalid, at, "remove the ? and what follows", "must not have a query")
	case u.Fragment != "":
		p.add(api.CodeInvalid, at, "remove the # and what follows", "must not have a fragment")
	}
}

func (p *problems) validateWebhookPath(at, text string) {
	if text == "" || text == "/" {
		return
	}
	if text[0] != '/' {
		p.add(api.CodeInvalid, at, api.DidYouMean("/"+text), "must start with a slash")
		return
	}
	for segment := range strings.SplitSeq(strings.TrimSuffix(text[1:], "/"), "/") {
		p.check(at, segment, validation.IsDNS1123Subdomain(segment))
	}
}

func (p *problems) validateReviewVersions(at string, versions []string) {
	switch {
	case versions == nil: // the schema requires it
	case len(versions) == 0:
		p.required(at, "use [v1]")
	case !slices.Contains(versions, "v1") && !slices.Contains(versions, "v1beta1"):
		p.add(api.CodeInvalid, at, "use [v1]", "must include v1 or v1beta1")
	}

	for i, version := range versions {
		if slices.Contains(versions[:i], version) {
			p.duplicate(api.IndexPath(at, i), version)
		}
		p.check(api.IndexPath(at, i), version, validation.IsDNS1035Label(version))
	}
}
