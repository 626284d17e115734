package need

import (
	"cmp"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

const certManager = "cert-manager.io"

// checkIssuer requires the cert-manager issuer that an object asks for a certificate.
func checkIssuer(in Input, o Object) []Finding {
	k, isRequested := findIssuer(o)
	if !isRequested {
		return nil
	}

	const problem = "its certificate will not be issued"
	if served := in.Facts.Serves(certManager, "Certificate"); served.IsKnown() && !served.Value {
		return reportUnmet("install cert-manager, or name the Secret of a certificate of your own", "%s: the cluster has no cert-manager", problem)
	}
	if k.Name == "" || k.Group != certManager {
		return nil // cert-manager's default issuer, or an external one
	}

	issuer := in.Facts.Get(k)
	switch {
	case !issuer.IsKnown():
		return reportUnknown(issuer.Unknown, "", "its certificate will be issued")
	case issuer.Value.IsZero():
		return reportUnmet("create it, or name another issuer", "%s: %s %s does not exist", problem, k.Kind, k.Name)
	}

	if ready := findCondition(issuer.Value, "Ready"); ready.Text("status") == "False" {
		return reportUnmet("repair it", "%s: %s %s is not ready (%s)", problem, k.Kind, k.Name, ready.Text("message"))
	}
	return nil
}

// findIssuer returns the issuer of an Ingress, a Gateway or a Certificate.
func findIssuer(o Object) (k object.Key, isRequested bool) {
	switch {
	case o.Group() == certManager && o.Kind() == "Certificate":
		ref := reference.Node{Value: o.Tree()}.Get("spec.issuerRef")
		k = object.Key{Group: ref.Text("group"), Kind: ref.Text("kind"), Name: ref.Text("name")}
		isRequested = true
	case api.Ingress.Is(o.Object) || (o.Group() == reference.GatewayGroup && o.Kind() == "Gateway"):
		annotations := o.Meta().Annotations
		k = object.Key{Group: annotations[certManager+"/issuer-group"], Kind: annotations[certManager+"/issuer-kind"], Name: annotations[certManager+"/issuer"]}
		if name := annotations[certManager+"/cluster-issuer"]; name != "" {
			k = object.Key{Kind: "ClusterIssuer", Name: name}
		}
		isRequested = k.Name != "" || annotations["kubernetes.io/tls-acme"] == "true"
	}

	k.Group = cmp.Or(k.Group, certManager)
	k.Kind = cmp.Or(k.Kind, "Issuer")
	if k.Kind == "Issuer" {
		k.Namespace = o.Namespace()
	}
	return k, isRequested
}
