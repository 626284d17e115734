package protection

import (
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// AnnotationIgnore on an Ingress lists the annotations that its author knows may have no
// effect, separated by commas.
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
var restrictingWords = slices.Concat(callerWords, httpsWords, []string{
	"satisfy", "passthrough", "securitygroup", "allowed", "waf", "modsecurity", "owasp", "appprotect",
	"ratelimit", "limitrps", "limitrpm", "limitreq", "limitconnections", "snippet", "plugin", "filter", "predicate",
	"policy", "policies", "configbackend", "configfrontend", "tlsoptions", "conditions", "methods", "protocols",
})

// callerWords are the restrictingWords that say who may send requests. A Middleware of Traefik may do so.
var callerWords = []string{
	"auth", "jwt", "oidc", "mtls", "clientca", "clientcert", "verifyclient", "middleware",
	"allowlist", "whitelist", "denylist", "blocklist", "blacklist", "sourcerange", "inboundcidrs",
}

// routingWords appear in the names of annotations that change where a request goes, or what the backend gets.
var routingWords = []string{
	"rewrite", "regex", "strippath", "forwardedprefix", "pathmatcher", "approot", "redirect", "actions", "canary", "mirror",
	"serveralias", "vhost", "defaultbackend", "httperrors", "affinity", "hashby", "backendprotocol", "sslservices", "grpcservices",
}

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
	d := ReadDemands(in.Annotations)
	for _, key := range slices.Concat(d.Access, d.HTTPS, d.Routing) {
		if slices.Contains(supportedKeys, key) {
			continue
		}

		effect, remedy := "can restrict access", "use "+keyAuthType+" or "+keyAllow
		if slices.Contains(d.Routing, key) {
			effect, remedy = "changes routing", "let the app accept the requests as they are"
		}
		problems = append(problems, api.Problem{
			Code:    api.CodeUnsupported,
			Path:    formatPath(key),
			Message: "not supported by Writ: this annotation " + effect + ", and would be ignored",
			Hint:    remedy + "; to serve the Ingress without it, list it in the annotation " + AnnotationIgnore,
		})
	}
	return problems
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

	return hasWord(key, restrictingWords) && !hasWord(key, harmlessWords)
}

func changesRouting(key, value string) bool {
	isPlainHTTP := strings.EqualFold(value, "http") || strings.EqualFold(value, "http1")
	return IsForeignAnnotation(key) && hasWord(key, routingWords) && !isOff(value) && !isPlainHTTP
}

func isOff(value string) bool {
	return slices.Contains([]string{"", "false", "off", "none"}, strings.ToLower(value))
}

// hasWord reports whether the name of an annotation has one of the words.
func hasWord(key string, words []string) bool {
	_, name, _ := strings.Cut(strings.ToLower(key), "/")
	name = strings.NewReplacer("-", "", "_", "", ".", "").Replace(name)
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(name, word) })
}
