package jointoken

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/writ-dev/writ/cluster/client"
)

// FetchCA downloads the CA over an unverified connection that carries no
// credentials, and verifies it against the token.
func (t Token) FetchCA(ctx context.Context, server string) ([]byte, error) {
	c, err := client.Over(server, &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	info, err := c.ClusterInfo(ctx)
	if err != nil {
		return nil, err
	}
	if !t.Pins(info.CA) {
		return nil, fmt.Errorf("the CA of %s is not the one that the token pins, so the token was not sent; check the URL, or run 'writ token create' on that cluster", server)
	}
	return info.CA, nil
}

// ParseServer returns the host:port of a server URL.
func ParseServer(server string) (string, error) {
	u, err := url.Parse(server)
	if err != nil || u.Scheme != "https" || u.Hostname() == "" {
		return "", fmt.Errorf("the server URL must be https://HOST:PORT, got %q", server)
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")), nil
}
