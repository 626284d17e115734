package protection

import (
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
)

// knownControllers has the controllers whose annotations Writ knows. Every controller also
// reads the annotations of its own domain.
var knownControllers = []struct {
	// name is a part of the spec.controller of an IngressClass.
	name    string
	domains []string
}{
	{"ingress-nginx", []string{"nginx.ingress.kubernetes.io"}},
	{"approuting.kubernetes.azure.com/", []string{"nginx.ingress.kubernetes.io"}},
	{"traefik.io/", []string{"traefik.ingress.kubernetes.io"}},
	{"nginx.org/", []string{"nginx.com"}},
	{"ingress.k8s.aws/alb", []string{"alb.ingress.kubernetes.io"}},
	{"azure/application-gateway", []string{"appgw.ingress.kubernetes.io"}},
	{"haproxy.org/", []string{"ingress.kubernetes.io"}},
	{"haproxy-ingress.github.io/", []string{"ingress.kubernetes.io"}},
	{"konghq.com/", []string{"konghq.com"}},
	{"projectcontour.io/", nil},
	{"cilium.io/", nil},
	{"istio.io/", nil},
	{"openshift.io/", nil},
	{"apisix.apache.org/", nil},
}

// IsKnownController reports whether Writ knows which annotations a controller ignores.
func IsKnownController(controller string) bool {
	for _, known := range knownControllers {
		if strings.Contains(controller, known.name) {
			return true
		}
	}
	return false
}

// ReadsAnnotation reports whether a controller, named as in its IngressClass or
// GatewayClass, is known to act on an annotation.
func ReadsAnnotation(controller, key string) bool {
	domain, _, _ := strings.Cut(key, "/")
	ownDomain, _, _ := strings.Cut(controller, "/")
	if domain == ownDomain || strings.HasSuffix(domain, "."+ownDomain) {
		return true
	}

	for _, known := range knownControllers {
		if strings.Contains(controller, known.name) && slices.Contains(known.domains, domain) {
			return true
		}
	}
	return false
}

// IsEmulatedByTraefik reports whether Traefik 3.7 acts on a restriction of ingress-nginx when
// it serves that controller's class.
func IsEmulatedByTraefik(key string) bool {
	emulated := []string{keyAllow, keyLegacyAllow, keyAuthType, nginx + "auth-url", nginx + "auth-signin", nginx + "auth-response-headers"}
	return slices.Contains(emulated, key)
}

// ListRestrictions returns the annotations of a route that restrict who may reach it, and
// the annotations that only demand HTTPS. It omits what AnnotationIgnore lists.
func ListRestrictions(annotations map[string]string) (access, https []string) {
	ignored := api.SplitList(annotations[AnnotationIgnore])
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		value := annotations[key]
		isSupported := slices.Contains(supportedKeys, key)
		switch {
		case slices.Contains(ignored, key) || (!isSupported && !restrictsAccess(key, value)):
		case demandsHTTPS(key, value):
			https = append(https, key)
		case key == keyRedirect || key == keyForceHTTPS: // it is off
		case !isSupported || slices.Contains(ListRestrictingKeys(), key):
			access = append(access, key)
		}
	}
	return access, https
}

// HasUnusedPasswords reports whether a route names passwords, but not the type of
// authentication that makes ingress-nginx ask for them.
func HasUnusedPasswords(annotations map[string]string) bool {
	isIgnored := slices.Contains(api.SplitList(annotations[AnnotationIgnore]), keyAuthSecret)
	return annotations[keyAuthSecret] != "" && annotations[keyAuthType] == "" && !isIgnored
}

func demandsHTTPS(key, value string) bool {
	switch key {
	case "kubernetes.io/ingress.allow-http":
		return true
	case "traefik.ingress.kubernetes.io/router.entrypoints":
		return value == "websecure"
	}

	isInName := func(word string) bool { return strings.Contains(foldName(key), word) }
	return !isOff(value) && slices.ContainsFunc(httpsWords, isInName)
}
