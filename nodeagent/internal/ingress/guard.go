package ingress

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/protection"
)

// guard enforces the protections of one Ingress.
type guard struct {
	rules  protection.Rules
	users  protection.Users
	hasTLS bool
	// hashing admits one check at a time, so that guessing cannot take all of a node's CPUs.
	hashing chan struct{}
	// verified has the digest of each user's last correct password, because a hash is slow.
	verified sync.Map
}

func buildGuards(list []*networkingv1.Ingress, get SecretGetter) (map[*networkingv1.Ingress]*guard, []Warning) {
	guards := map[*networkingv1.Ingress]*guard{}
	var warnings []Warning
	for _, in := range list {
		rules, _ := protection.Read(in) // admission and the health checks report the problems
		g := &guard{rules: rules, hasTLS: len(in.Spec.TLS) > 0, hashing: make(chan struct{}, 1)}
		guards[in] = g
		if rules.BasicAuth == nil || rules.BasicAuth.Secret == "" {
			continue
		}

		secret, err := get(in.Namespace, rules.BasicAuth.Secret)
		if err == nil {
			g.users, err = rules.BasicAuth.ParseUsers(secret.Data)
		}
		if err != nil {
			message := fmt.Sprintf("read the passwords in Secret %s: %v; %s", rules.BasicAuth.Secret, err, protection.HintPasswords)
			warnings = append(warnings, Warning{in, "InvalidPasswords", message})
		}
	}
	return guards, warnings
}

// listGuards returns the guards of a request's route. A backend may read a path such as
// //admin or /admin;x as /admin, so those of that route apply too.
func (c *config) listGuards(matched route, host, requestPath string) []*guard {
	ingresses := append([]*networkingv1.Ingress{matched.owner}, matched.twins...)
	for _, spelling := range listPathSpellings(requestPath) {
		if other, ok := c.routes.findRoute(host, spelling); ok {
			ingresses = slices.Concat(ingresses, []*networkingv1.Ingress{other.owner}, other.twins)
		}
	}

	guards := make([]*guard, len(ingresses))
	for i, in := range ingresses {
		guards[i] = c.guards[in]
	}
	return guards
}

// listPathSpellings returns the other paths that a backend may take a request's path for.
func listPathSpellings(requestPath string) []string {
	isPlain := !strings.ContainsAny(requestPath, `;\`) && !strings.Contains(requestPath, "//") && !strings.Contains(requestPath, "/.")
	if isPlain {
		return nil
	}

	segments := strings.Split(strings.ReplaceAll(requestPath, `\`, "/"), "/")
	for i := range segments {
		segments[i], _, _ = strings.Cut(segments[i], ";")
	}

	merged := path.Clean(requestPath)
	stripped := path.Clean(strings.Join(segments, "/"))
	if strings.HasSuffix(requestPath, "/") {
		return []string{merged + "/", stripped + "/"}
	}
	return []string{merged, stripped}
}

func (g *guard) asksForPassword() bool { return g.rules.BasicAuth != nil }

// refuse answers a request that is not admitted, and returns its status. Otherwise it returns 0.
func (g *guard) refuse(w http.ResponseWriter, r *http.Request, client netip.Addr) int {
	isAdmitted := g.rules.AdmitsSource(client)
	needsOnlyOne := g.rules.SatisfyAny && g.rules.HasAllowList && g.asksForPassword()
	isDenied := protection.Contains(g.rules.Deny, client)

	switch {
	case isDenied, !isAdmitted && !needsOnlyOne:
		http.Error(w, "this address may not use the Ingress", http.StatusForbidden)
		return http.StatusForbidden
	case !g.asksForPassword(), isAdmitted && needsOnlyOne:
		return 0
	case len(g.users) == 0:
		http.Error(w, "the Ingress has no usable passwords", http.StatusServiceUnavailable)
		return http.StatusServiceUnavailable
	}

	if user, password, ok := r.BasicAuth(); ok && g.verifyPassword(r.Context(), user, password) {
		return 0
	}
	w.Header().Set("WWW-Authenticate", "Basic realm="+strconv.Quote(g.rules.BasicAuth.Realm)+`, charset="UTF-8"`)
	http.Error(w, "a user name and password are required", http.StatusUnauthorized)
	return http.StatusUnauthorized
}

func (g *guard) verifyPassword(ctx context.Context, user, password string) bool {
	digest := sha256.Sum256([]byte(password))
	isVerified := func() bool {
		known, _ := g.verified.Load(user)
		return known == digest
	}
	if isVerified() {
		return true
	}

	select {
	case g.hashing <- struct{}{}:
		defer func() { <-g.hashing }()
	case <-ctx.Done():
		return false
	}

	// Another request may have verified it during the wait.
	if !isVerified() && !g.users.Verify(user, password) {
		return false
	}
	g.verified.Store(user, digest)
	return true
}
