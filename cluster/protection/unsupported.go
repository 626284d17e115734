package protection

import (
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// AnnotationIgnore on an Ingress lists the annotations that its author knows Writ's cluster
// does not enforce, separated by commas.
const AnnotationIgnore = "writ.dev/ignore-annotations"

// controllerDomains are the domains, with their subdomains, of other controllers' annotations.
var controllerDomains = []string{
	"ingress.kubernetes.io", "nginx.org", "nginx.com", "haproxy.org", "haproxy-ingress.github.io", "router.openshift.io",
	"konghq.com", "apisix.apache.org", "projectcontour.io", "ingress.pomerium.io", "zalando.org", "ingress.cilium.io",
	"higress.io", "k8s.ngrok.com", "ingress.citrix.com", "virtual-server.f5.com", "ingress.bluemix.net",
	"ingress.cloud.ibm.com", "traefik.io", "traefik.containo.us", "networking.gke.io", "getambassador.io",
}

// restrictingWords appear in the names of annotations that restrict access, or that hold
// configuration which may. Names are compared without "-", "_" and ".".
var restrictingWords = append([]string{
	"auth", "jwt", "oidc", "satisfy", "mtls", "clientca", "clientcert", "verifyclient", "passthrough",
	"allowlist", "whitelist", "denylist", "blocklist", "blacklist", "sourcerange", "inboundcidrs", "securitygroup", "allowed",
	"waf", "modsecurity", "owasp", "appprotect", "ratelimit", "limitrps", "limitrpm", "limitreq", "limitconnections",
	"snippet", "middleware", "plugin", "filter", "predicate", "policy", "policies", "configbackend", "configfrontend",
	"tlsoptions", "conditions", "methods", "protocols",
}, httpsWords...)

// httpsWords are the restrictingWords that only demand HTTPS.
var httpsWords = []string{"sslredirect", "redirecttohttps", "httptohttps", "forcehttps"}

// harmlessWords appear in names that have one of restrictingWords, but restrict nothing.
var harmlessWords = []string{"cors", "proxyssl", "sslprotocols", "sslpolicy", "lbpolicy", "retry", "sessioncookie"}

// IsForeignAnnotation reports whether an annotation belongs to another ingress controller
// and has no effect on Writ's cluster.
func IsForeignAnnotation(key string) bool {
	domain, _, _ := strings.Cut(key, "/")
	isOfController := slices.ContainsFunc(controllerDomains, func(known string) bool {
		return domain == known || strings.HasSuffix(domain, "."+known)
	})
	return isOfController && !slices.Contains(supportedKeys, key)
}

func listUnsupported(in *networkingv1.Ingress) (problems []api.Problem) {
	for _, key := range slices.Sorted(maps.Keys(in.Annotations)) {
		if isIgnored(in, key) || !restrictsAccess(key, in.Annotations[key]) {
			continue
		}

		problems = append(problems, api.Problem{
			Code:    api.CodeUnsupported,
			Path:    formatPath(key),
			Message: "not supported by Writ: this annotation can restrict access, and would be ignored",
			Hint:    "use " + keyAuthType + " or " + keyAllow + "; to serve the Ingress without it, list it in the annotation " + AnnotationIgnore,
		})
	}
	return problems
}

func isIgnored(in *networkingv1.Ingress, key string) bool {
	return slices.Contains(api.SplitList(in.Annotations[AnnotationIgnore]), key)
}

func restrictsAccess(key, value string) bool {
	switch key {
	case "kubernetes.io/ingress.allow-http":
		return value == "false"
	case "alb.ingress.kubernetes.io/scheme":
		return value == "internal"
	case "appgw.ingress.kubernetes.io/use-private-ip":
		return value == "true"
	case "traefik.ingress.kubernetes.io/router.entrypoints":
		return !slices.Contains(api.SplitList(value), "web")
	}

	if isOff(value) || !IsForeignAnnotation(key) {
		return false
	}

	isInName := func(word string) bool { return strings.Contains(foldName(key), word) }
	return slices.ContainsFunc(restrictingWords, isInName) && !slices.ContainsFunc(harmlessWords, isInName)
}

func isOff(value string) bool {
	return slices.Contains([]string{"", "false", "off", "none"}, strings.ToLower(value))
}

// foldName returns the name of an annotation in the form of restrictingWords.
func foldName(key string) string {
	_, name, _ := strings.Cut(strings.ToLower(key), "/")
	return strings.NewReplacer("-", "", "_", "", ".", "").Replace(name)
}
