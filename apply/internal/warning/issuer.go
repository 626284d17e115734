package warning

import (
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// CheckIssuers warns of the Ingresses that lose their automatic certificates.
func CheckIssuers(changes []Change) (warnings []string) {
	for _, c := range changes {
		isUpdatedIngress := c.Action == Update && c.hasKind(api.Ingress)
		if !isUpdatedIngress || !requestsCertificates(c.Live) || requestsCertificates(c.Result) {
			continue
		}

		warnings = append(warnings, c.Key.String()+" loses its issuer, so its certificates are no longer renewed")
	}
	return warnings
}

func requestsCertificates(o object.Object) bool {
	if o.IsZero() {
		return false
	}

	ingress, err := api.Decode[networkingv1.Ingress](o)
	return err == nil && api.RequestsCertificates(ingress)
}
