// Package protection reads the annotations that restrict access to an Ingress. Writ's
// cluster enforces those of ingress-nginx for passwords, source ranges and HTTPS. Any other
// restriction or change of routing is a problem, so that admission, the health checks, the plan and the nodes
// agree on what is enforced.
package protection

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	nginx = "nginx.ingress.kubernetes.io/"

	keyAllow       = nginx + "allowlist-source-range"
	keyLegacyAllow = nginx + "whitelist-source-range"
	keyDeny        = nginx + "denylist-source-range"
	keyAuthType    = nginx + "auth-type"
	keyAuthSecret  = nginx + "auth-secret"
	keySecretType  = nginx + "auth-secret-type"
	keyRealm       = nginx + "auth-realm"
	keySatisfy     = nginx + "satisfy"
	keyRedirect    = nginx + "ssl-redirect"
	keyForceHTTPS  = nginx + "force-ssl-redirect"
)

var supportedKeys = []string{keyAllow, keyLegacyAllow, keyDeny, keyAuthType, keyAuthSecret, keySecretType, keyRealm, keySatisfy, keyRedirect, keyForceHTTPS}

// ListRestrictingKeys returns the annotations that turn a protection on.
func ListRestrictingKeys() []string {
	return []string{keyAllow, keyLegacyAllow, keyDeny, keyAuthType, keyRedirect, keyForceHTTPS}
}

// Redirect says when HTTP is redirected to HTTPS.
type Redirect int

// The values of Rules.Redirect.
const (
	// RedirectIfTLS redirects the hosts that have a certificate.
	RedirectIfTLS Redirect = iota
	RedirectNever
	RedirectAlways
)

// Rules are the protections of one Ingress. The zero value admits everyone.
type Rules struct {
	// HasAllowList admits only the clients in Allow, which may be empty.
	HasAllowList bool
	Allow, Deny  []netip.Prefix
	// BasicAuth is nil unless clients need a password.
	BasicAuth *BasicAuth
	// SatisfyAny lets either the source or the password admit a client.
	SatisfyAny bool
	Redirect   Redirect
}

// BasicAuth names the users of an Ingress.
type BasicAuth struct {
	// Secret is in the namespace of the Ingress. If it is empty, nobody is admitted.
	Secret string
	// IsMap says that each key of the Secret is a user. Otherwise the key "auth" is an
	// htpasswd file.
	IsMap bool
	Realm string
}

// LimitsSources reports whether a client's address matters.
func (r Rules) LimitsSources() bool { return r.HasAllowList || len(r.Deny) > 0 }

// AdmitsSource reports whether the ranges admit a client. An unknown one is the zero address.
func (r Rules) AdmitsSource(client netip.Addr) bool {
	if !client.IsValid() {
		return !r.LimitsSources()
	}

	isAllowed := !r.HasAllowList || Contains(r.Allow, client)
	return isAllowed && !Contains(r.Deny, client)
}

// Read returns the protections of an Ingress, and the annotations and paths that are invalid
// or not enforced. An invalid value never admits more clients than its valid parts.
func Read(in *networkingv1.Ingress) (Rules, []api.Problem) {
	r := reader{in: in}

	var rules Rules
	allowKey := r.findAllowKey()
	_, rules.HasAllowList = in.Annotations[allowKey]
	rules.Allow = r.readRanges(allowKey)
	rules.Deny = r.readRanges(keyDeny)
	rules.BasicAuth = r.readBasicAuth()
	rules.SatisfyAny = r.readChoice(keySatisfy, "all", "any") == "any"
	rules.Redirect = r.readRedirect()

	return rules, slices.Concat(r.problems, listUnsupported(in), listPatterns(in))
}

type reader struct {
	in       *networkingv1.Ingress
	problems []api.Problem
}

func (r *reader) reject(key, message, hint string) {
	r.problems = append(r.problems, api.Problem{Code: api.CodeInvalid, Path: formatPath(key), Message: message, Hint: hint})
}

func formatPath(key string) string { return api.FieldPath(".metadata.annotations", key) }

func (r *reader) findAllowKey() string {
	current, hasCurrent := r.in.Annotations[keyAllow]
	if !hasCurrent {
		return keyLegacyAllow
	}

	if legacy, hasLegacy := r.in.Annotations[keyLegacyAllow]; hasLegacy && legacy != current {
		r.reject(keyLegacyAllow, "differs from "+keyAllow+", which replaces it", "keep one")
	}
	return keyAllow
}

func (r *reader) readRanges(key string) []netip.Prefix {
	text, isSet := r.in.Annotations[key]
	if !isSet {
		return nil
	}

	ranges, err := ParseRanges(text)
	if err != nil {
		r.reject(key, err.Error(), "list addresses or ranges with commas, such as 192.0.2.0/24,2001:db8::1")
	}
	return ranges
}

// readChoice returns the value of an annotation, or "" if it is none of the choices.
func (r *reader) readChoice(key string, choices ...string) string {
	value, isSet := r.in.Annotations[key]
	if slices.Contains(choices, value) {
		return value
	}

	if isSet {
		r.reject(key, fmt.Sprintf("%q is not supported by Writ", value), "use "+strings.Join(choices, " or "))
	}
	return ""
}

func (r *reader) readBasicAuth() *BasicAuth {
	annotations := r.in.Annotations
	_, hasType := annotations[keyAuthType]
	secret, hasSecret := annotations[keyAuthSecret]
	if hasSecret && !hasType {
		r.reject(keyAuthSecret, "has no effect without "+keyAuthType, "set that annotation to basic")
	}
	if r.readChoice(keyAuthType, "basic") == "" {
		return nil
	}

	auth := &BasicAuth{Realm: cmp.Or(annotations[keyRealm], "Restricted")}
	auth.IsMap = r.readChoice(keySecretType, "auth-file", "auth-map") == "auth-map"

	name := strings.TrimPrefix(secret, r.in.Namespace+"/")
	switch {
	case secret == "":
		r.reject(keyAuthType, "needs "+keyAuthSecret, "name a Secret whose key auth is an htpasswd file")
	case len(validation.IsDNS1123Subdomain(name)) > 0:
		r.reject(keyAuthSecret, fmt.Sprintf("%q is not the name of a Secret in this namespace", secret), "name a Secret of the Ingress's namespace")
	default:
		auth.Secret = name
	}
	return auth
}

func (r *reader) readRedirect() Redirect {
	isForced, _ := r.readFlag(keyForceHTTPS)
	isWanted, isSet := r.readFlag(keyRedirect)
	switch {
	case isForced:
		return RedirectAlways
	case isSet && !isWanted:
		return RedirectNever
	}
	return RedirectIfTLS
}

func (r *reader) readFlag(key string) (value, isSet bool) {
	text, isSet := r.in.Annotations[key]
	value, err := strconv.ParseBool(text)
	if isSet && err != nil {
		r.reject(key, fmt.Sprintf("%q is not a Boolean", text), `use "true" or "false"`)
	}
	return value, err == nil
}

// ParseRanges parses addresses and CIDR ranges that are separated by commas. With an
// error, it also returns the valid ones.
func ParseRanges(text string) (ranges []netip.Prefix, err error) {
	items := api.SplitList(text)
	if len(items) == 0 {
		return nil, fmt.Errorf("%q has no address", text)
	}

	for _, item := range items {
		if address, addressErr := netip.ParseAddr(item); addressErr == nil {
			ranges = append(ranges, netip.PrefixFrom(address.Unmap(), address.Unmap().BitLen()))
		} else if prefix, prefixErr := netip.ParsePrefix(item); prefixErr == nil && !prefix.Addr().Is4In6() {
			ranges = append(ranges, prefix.Masked())
		} else if err == nil {
			err = fmt.Errorf("%q is not an IP address or a CIDR range", item)
		}
	}
	return ranges, err
}

// Contains reports whether one of the ranges has an address.
func Contains(ranges []netip.Prefix, address netip.Addr) bool {
	address = address.Unmap().WithZone("")
	return slices.ContainsFunc(ranges, func(p netip.Prefix) bool { return p.Contains(address) })
}
