package need

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/protection"
)

// Traefik can serve the class of ingress-nginx, and nothing in that class says so. It skips an
// annotation that it does not know or cannot resolve, where ingress-nginx refuses every request.

// checkNginxOnTraefik requires that such an Ingress is protected by either of the two.
func checkNginxOnTraefik(in Input, o Object) []Finding {
	ingress, keys := readNginxIngress(in, o)
	if ingress == nil || !in.Facts.MayHaveTraefik() {
		return nil
	}

	const consequence = "so Traefik, which may serve its class, would serve everyone"
	_, problems := protection.Read(ingress)
	for _, problem := range problems {
		if problem.Code == api.CodeInvalid {
			return []Finding{{Path: problem.Path, Problem: "an annotation is invalid (" + problem.Message + "), " + consequence, Fix: problem.Hint}}
		}
	}
	if findings := checkPasswordSecret(in, ingress, keys, consequence); len(findings) > 0 {
		return findings
	}

	skipped := slices.DeleteFunc(keys, protection.IsEmulatedByTraefik)
	if len(skipped) == 0 {
		return nil
	}
	fix := "use an allow list, a password or a Middleware of Traefik; if ingress-nginx itself serves the Ingress, " + hintIgnore
	return reportUnknown("Traefik may serve its class, and may ignore that", fix, "its controller enforces %s", strings.Join(skipped, ", "))
}

// checkPasswords requires the Secret of an Ingress that only ingress-nginx may serve.
func checkPasswords(in Input, o Object) []Finding {
	ingress, keys := readNginxIngress(in, o)
	if ingress == nil || in.Facts.MayHaveTraefik() {
		return nil
	}
	return checkPasswordSecret(in, ingress, keys, "so nobody can log in")
}

// readNginxIngress returns an Ingress that a class of ingress-nginx serves, and its annotations
// that restrict access. It returns nil if there are none.
func readNginxIngress(in Input, o Object) (*networkingv1.Ingress, []string) {
	if !api.Ingress.Is(o.Object) {
		return nil, nil
	}

	keys := readDemands(o.Object).Access
	if len(keys) == 0 || !strings.Contains(findRouter(in, o).Value.Name, "ingress-nginx") {
		return nil, nil
	}

	ingress, _ := api.Decode[networkingv1.Ingress](o.Object) // the server has validated it
	return ingress, keys
}

func checkPasswordSecret(in Input, ingress *networkingv1.Ingress, keys []string, consequence string) []Finding {
	rules, _ := protection.Read(ingress)
	isChecked := slices.ContainsFunc(keys, func(key string) bool { return strings.HasSuffix(key, "/auth-type") })
	if !isChecked || rules.BasicAuth == nil || rules.BasicAuth.Secret == "" {
		return nil
	}

	name := rules.BasicAuth.Secret
	stored := in.Facts.Get(api.Secret.Key(ingress.Namespace, name))
	if !stored.IsKnown() {
		return reportUnknown(stored.Unknown, "", "its passwords exist")
	}
	if stored.Value.IsZero() {
		return reportUnmet("create it first, or add it to the project", "its Secret %s does not exist, %s", name, consequence)
	}

	secret, err := api.Decode[corev1.Secret](stored.Value)
	if err == nil && (len(secret.Data["auth"]) > 0 || (rules.BasicAuth.IsMap && len(secret.Data) > 0)) {
		return nil
	}
	return reportUnmet(protection.HintPasswords, "its Secret %s has no passwords, %s", name, consequence)
}
