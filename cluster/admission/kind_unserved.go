package admission

import (
	"net/url"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// HintTargetKube is the hint for kinds that Kubernetes serves and Writ does not.
const HintTargetKube = "use --target kube to deploy it to a Kubernetes cluster"

// ipAddressStrategy has no version: it applies to all.
var ipAddressStrategy = strategy{kind: api.Kind{Group: "networking.k8s.io", Kind: "IPAddress"}, name: pathSegment}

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

func (p *problems) validateValidatingWebhooks(c *admissionv1.ValidatingWebhookConfiguration) {
	for i, w := range c.Webhooks {
		p.validateWebhook(api.IndexPath(".webhooks", i), w.Name, w.ClientConfig, w.Rules, w.SideEffects, w.TimeoutSeconds, w.AdmissionReviewVersions)
	}
}

func (p *problems) validateMutatingWebhooks(c *admissionv1.MutatingWebhookConfiguration) {
	for i, w := range c.Webhooks {
		p.validateWebhook(api.IndexPath(".webhooks", i), w.Name, w.ClientConfig, w.Rules, w.SideEffects, w.TimeoutSeconds, w.AdmissionReviewVersions)
	}
}

func (p *problems) validateWebhook(at, name string, c admissionv1.WebhookClientConfig, operations []admissionv1.RuleWithOperations,
	effects *admissionv1.SideEffectClass, timeout *int32, versions []string,
) {
	if strings.Count(name, ".") < 2 {
		p.add(api.CodeInvalid, at+".name", "write a name such as check.example.com", "must be a domain with at least three segments, got %q", name)
	}
	p.requireOne(at+".clientConfig", map[string]bool{"url": c.URL != nil, "service": c.Service != nil})
	if c.URL != nil {
		if u, err := url.Parse(*c.URL); err != nil || u.Scheme != "https" || u.Host == "" {
			p.add(api.CodeInvalid, at+".clientConfig.url", "begin it with https://", "%q is not an https URL", *c.URL)
		}
	}
	for i, o := range operations {
		path := api.IndexPath(at+".rules", i)
		for _, f := range []struct {
			name string
			n    int
		}{{"operations", len(o.Operations)}, {"apiGroups", len(o.APIGroups)}, {"apiVersions", len(o.APIVersions)}, {"resources", len(o.Resources)}} {
			if f.n == 0 {
				p.required(path+"."+f.name, "")
			}
		}
	}
	if effects != nil && *effects != admissionv1.SideEffectClassNone && *effects != admissionv1.SideEffectClassNoneOnDryRun {
		p.add(api.CodeUnsupported, at+".sideEffects", "use None or NoneOnDryRun", "%q is not allowed", *effects)
	}
	if timeout != nil && (*timeout < 1 || *timeout > 30) {
		p.invalid(at+".timeoutSeconds", "must be between 1 and 30, got %d", *timeout)
	}
	if versions != nil && len(versions) == 0 {
		p.required(at+".admissionReviewVersions", "use [v1]")
	}
}
