package need

import (
	"cmp"
	"slices"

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

// checkTLSSecrets requires the certificates of an Ingress that asks no issuer for them.
func checkTLSSecrets(in Input, o Object) (findings []Finding) {
	if _, isRequested := findIssuer(o); isRequested || !api.Ingress.Is(o.Object) || findRouter(in, o).Value.ListenKey != "" {
		return nil
	}

	for _, name := range (reference.Node{Value: o.Tree()}).Texts("spec.tls.secretName") {
		if name == "" || in.makesSecret(o.Namespace(), name) {
			continue
		}

		if secret := in.Facts.Get(api.Secret.Key(o.Namespace(), name)); !secret.IsKnown() {
			findings = append(findings, reportUnknown(secret.Unknown, "", "its certificate exists")...)
		} else if secret.Value.IsZero() {
			findings = append(findings, reportUnmet("create it, or name an issuer", "it has no certificate until Secret %s exists", name)...)
		}
	}
	return findings
}

// makesSecret reports whether an object of the release, such as a Certificate, leads to a Secret.
func (in Input) makesSecret(namespace, name string) bool {
	return slices.ContainsFunc(in.Objects, func(o Object) bool {
		isMaker := o.Namespace() == namespace && reference.IsSecretMaker(o.Key())
		return isMaker && slices.Contains(reference.ListMadeSecrets(o.Key(), reference.Node{Value: o.Tree()}), name)
	})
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
