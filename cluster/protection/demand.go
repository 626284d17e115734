package protection

import (
	"maps"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
)

// Demands are the annotations of a route that a controller must not ignore, whichever
// controller they are written for.
type Demands struct {
	// Access restricts the requests that are served. Callers is the part that says by whom.
	Access, Callers []string
	// HTTPS only rules out plain HTTP.
	HTTPS []string
	// Routing changes where a request goes, or what the backend gets.
	Routing []string
}

// ReadDemands omits what AnnotationIgnore lists.
func ReadDemands(annotations map[string]string) (d Demands) {
	ignored := api.SplitList(annotations[AnnotationIgnore])
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		value := annotations[key]
		isSupported := slices.Contains(supportedKeys, key)
		switch {
		case slices.Contains(ignored, key):
		case !isSupported && !restrictsAccess(key, value):
			if changesRouting(key, value) {
				d.Routing = append(d.Routing, key)
			}
		case demandsHTTPS(key, value):
			d.HTTPS = append(d.HTTPS, key)
		case key == keyRedirect || key == keyForceHTTPS: // it is off
		case !isSupported || slices.Contains(ListRestrictingKeys(), key):
			d.Access = append(d.Access, key)
			if hasWord(key, callerWords) {
				d.Callers = append(d.Callers, key)
			}
		}
	}
	return d
}

// IsEmulatedByTraefik reports whether Traefik 3.7 acts on a restriction of ingress-nginx when
// it serves that controller's class.
func IsEmulatedByTraefik(key string) bool {
	emulated := []string{keyAllow, keyLegacyAllow, keyAuthType, nginx + "auth-url", nginx + "auth-signin", nginx + "auth-response-headers"}
	return slices.Contains(emulated, key)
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
	return !isOff(value) && hasWord(key, httpsWords)
}
