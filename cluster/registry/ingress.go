package registry

import (
	"fmt"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/protection"
)

func (t *tx) carryIngress(tree, was map[string]any) {
	carryAnnotation(api.AnnotationDeniedHosts)(t, tree, was)

	// The control plane removes the status of certificates by omitting it.
	if !t.u.system() {
		carryAnnotation(api.AnnotationCertificates)(t, tree, was)
	}
}

// warnOfMissingPasswords lets a plan say that an Ingress would admit nobody.
func (t *tx) warnOfMissingPasswords(o, _ object.Object) error {
	in, err := api.Decode[networkingv1.Ingress](o)
	if err != nil {
		return nil // admission reports it
	}

	rules, _ := protection.Read(in)
	if rules.BasicAuth == nil || rules.BasicAuth.Secret == "" {
		return nil
	}
	if _, exists := t.get(api.Secret.Key(in.Namespace, rules.BasicAuth.Secret)); !exists {
		t.warnings = append(t.warnings, fmt.Sprintf("its auth-secret %s does not exist, so requests get 503; %s", rules.BasicAuth.Secret, protection.HintPasswords))
	}
	return nil
}

// FindHostOwner returns the namespace that owns an Ingress host, or "" if it is free.
func (c *Client) FindHostOwner(host string) string {
	t := c.begin()
	ingresses := indexByHost(t.snap.List(api.Ingress.Group, api.Ingress.Kind, ""))
	table := hostTable{t: t, before: ingresses, after: ingresses, claims: map[string]*hostClaim{}}

	if claim := table.find(host); claim != nil {
		return claim.Owner
	}
	return ""
}
