package registry

import "github.com/writ-dev/writ/cluster/api"

func (t *tx) carryIngress(tree, was map[string]any) {
	carryAnnotation(api.AnnotationDeniedHosts)(t, tree, was)

	// The control plane removes the status of certificates by omitting it.
	if !t.u.system() {
		carryAnnotation(api.AnnotationCertificates)(t, tree, was)
	}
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
