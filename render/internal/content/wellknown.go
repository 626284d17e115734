package content

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/internal/typo"
)

// knownKeys has well-known domains of labels, annotations and API groups, each with some of
// its keys. Only a near miss is reported, so the lists need not be complete.
var knownKeys = map[string][]string{
	"app.kubernetes.io":                {"component", "instance", "managed-by", "name", "part-of", "version"},
	"argocd.argoproj.io":               {"compare-options", "hook", "hook-delete-policy", "manifest-generate-paths", "secret-type", "sync-options", "sync-wave"},
	"argoproj.io":                      nil,
	"cert-manager.io":                  {"cluster-issuer", "common-name", "inject-ca-from", "issuer"},
	"external-dns.alpha.kubernetes.io": {"cloudflare-proxied", "hostname", "target"},
	"external-secrets.io":              nil,
	"gateway.networking.k8s.io":        nil,
	"helm.sh":                          {"chart", "hook", "hook-delete-policy", "hook-weight", "resource-policy"},
	"helm.toolkit.fluxcd.io":           nil,
	"kubernetes.io":                    {"arch", "hostname", "ingress.class", "metadata.name", "service-account.name", "tls-acme"},
	"kustomize.toolkit.fluxcd.io":      {"force", "prune", "reconcile", "substitute"},
	"metallb.universe.tf":              {"address-pool", "allow-shared-ip", "loadBalancerIPs"},
	"monitoring.coreos.com":            nil,
	"networking.k8s.io":                nil,
	"nginx.ingress.kubernetes.io": {
		"auth-response-headers", "auth-signin", "auth-url", "backend-protocol", "configuration-snippet", "force-ssl-redirect", "proxy-body-size",
		"proxy-read-timeout", "proxy-send-timeout", "rewrite-target", "server-snippet", "ssl-passthrough", "ssl-redirect", "whitelist-source-range",
	},
	"node-role.kubernetes.io":       nil,
	"node.kubernetes.io":            {"instance-type", "not-ready", "unreachable", "unschedulable"},
	"nvidia.com":                    nil,
	"openshift.io":                  {"cluster-monitoring", "display-name", "requester"},
	"pod-security.kubernetes.io":    {"audit", "enforce", "enforce-version", "warn"},
	"prometheus.io":                 {"path", "port", "scheme", "scrape"},
	"rbac.authorization.k8s.io":     {"aggregate-to-admin", "aggregate-to-edit", "aggregate-to-view"},
	"reloader.stakater.com":         {"auto", "match", "search"},
	"source.toolkit.fluxcd.io":      nil,
	"storageclass.kubernetes.io":    {"is-default-class"},
	"toolkit.fluxcd.io":             nil,
	"topology.kubernetes.io":        {"region", "zone"},
	"traefik.ingress.kubernetes.io": {"router.entrypoints", "router.middlewares", "router.tls"},
	"traefik.io":                    nil,

	// These exist too, and are near misses of others.
	"avp.kubernetes.io":           nil,
	"apps.kubernetes.io":          {"pod-index"},
	"gateway.networking.x-k8s.io": nil,
}

var securityLevels = []string{"baseline", "privileged", "restricted"}

// knownValues has all values of some labels.
var knownValues = map[string][]string{
	"kubernetes.io/arch":                 {"386", "amd64", "arm", "arm64", "loong64", "ppc64", "ppc64le", "riscv64", "s390x"},
	"kubernetes.io/os":                   {"linux", "windows"},
	"pod-security.kubernetes.io/audit":   securityLevels,
	"pod-security.kubernetes.io/enforce": securityLevels,
	"pod-security.kubernetes.io/warn":    securityLevels,
}

var knownDomains = slices.Sorted(maps.Keys(knownKeys))

var knownRegistries = []string{"docker.io", "ghcr.io", "gcr.io", "lscr.io", "mcr.microsoft.com", "public.ecr.aws", "quay.io", "registry.k8s.io", "icr.io", "ocir.io"}

var knownSites = []string{"github.com", "gitlab.com", "kubernetes.default.svc", "raw.githubusercontent.com", "acme-v02.api.letsencrypt.org"}

// findKnownDomain returns the correction of a domain or of its parent, or "".
func findKnownDomain(domain string) string {
	if _, known := knownKeys[domain]; known {
		return ""
	}
	for rest := domain; strings.Contains(rest, "."); _, rest, _ = strings.Cut(rest, ".") {
		if near := typo.Find(rest, knownDomains); near != "" {
			return strings.TrimSuffix(domain, rest) + near
		}
	}
	return ""
}

// findKnownKey returns the correction of a key such as kubernetes.io/os, or "".
func findKnownKey(key string) string {
	domain, name, ok := strings.Cut(key, "/")
	if !ok {
		return ""
	}
	if near := findKnownDomain(domain); near != "" {
		return near + "/" + name
	}
	if domain == "apps.kubernetes.io" && slices.Contains(knownKeys["app.kubernetes.io"], name) {
		return "app.kubernetes.io/" + name
	}
	if near := typo.Find(name, knownKeys[domain]); near != "" {
		return domain + "/" + near
	}
	return ""
}

// findKnownSite returns the correction of the host of an image or URL, or "".
func findKnownSite(text string) (host, near string) {
	if _, rest, isURL := strings.Cut(text, "://"); isURL {
		text = rest
	}
	host, _, _ = strings.Cut(strings.ToLower(text), "/")
	return host, cmp.Or(typo.Find(host, knownRegistries), typo.Find(host, knownSites))
}
