package ingress

import (
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/protection"
)

// NeedsHTTPS reports whether the HTTPS port must be open for an Ingress.
func NeedsHTTPS(in *networkingv1.Ingress) bool {
	rules, _ := protection.Read(in)
	return len(in.Spec.TLS) > 0 || rules.Redirect == protection.RedirectAlways
}

func indexThumbprints(list []*networkingv1.Ingress) map[string]string {
	thumbprints := map[string]string{}
	for _, in := range list {
		status := api.ReadCertificateStatus(in)
		for _, host := range status.Hosts {
			thumbprints[host] = status.Thumbprint
		}
	}
	return thumbprints
}

var challengeToken = regexp.MustCompile(`^[-_A-Za-z0-9]{1,256}$`)

// answerChallenge answers an HTTP-01 challenge, and reports whether the request is one. The
// answer depends only on the token and on the cluster's account, and is useless to any other
// account. So a node needs no news of an order, and answers even while its agent is down.
func (c *config) answerChallenge(w http.ResponseWriter, host, path string) bool {
	token, isChallenge := strings.CutPrefix(path, api.ChallengePath)
	if !isChallenge || c.thumbprints[host] == "" || !challengeToken.MatchString(token) {
		return false
	}

	w.Header().Set("Content-Type", "text/plain")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_, _ = io.WriteString(w, token+"."+c.thumbprints[host])
	return true
}

// requiresHTTPS reports whether a request over HTTP is redirected. A certificate causes that only
// once this node has it. It must be valid for the host, unless the Ingress itself supplies it.
func (c *config) requiresHTTPS(host string, guards []*guard) bool {
	return slices.ContainsFunc(guards, func(g *guard) bool {
		if g.rules.Redirect != protection.RedirectIfTLS {
			return g.rules.Redirect == protection.RedirectAlways
		}

		pair := c.findCertificate(host)
		isSupplied := pair != nil && g.hasTLS && c.thumbprints[host] == ""
		return isSupplied || isValidFor(pair, host)
	})
}

// redirectToHTTPS sends a client of the default HTTP port to the default HTTPS port, which
// may be a load balancer's, and any other client to this node's HTTPS port.
func (p *Proxy) redirectToHTTPS(w http.ResponseWriter, r *http.Request, host string) {
	const defaultPort = 443

	port := int(p.httpsPort.Load())
	if requested := (&url.URL{Host: r.Host}).Port(); requested == "" || requested == "80" || port == 0 {
		port = defaultPort
	}

	address := strings.TrimSuffix(net.JoinHostPort(host, strconv.Itoa(port)), ":"+strconv.Itoa(defaultPort))
	target := url.URL{Scheme: "https", Host: address, Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery}
	http.Redirect(w, r, target.String(), http.StatusPermanentRedirect)
}
