package published

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// cookieScope matches the attributes that would keep a cookie from a plain loopback port.
var cookieScope = regexp.MustCompile(`(?i)^\s*(domain=|secure\s*$)`)

// hostProxies serves the hosts of Ingresses on loopback ports.
type hostProxies struct {
	// local maps a scheme and a host name to the address of its proxy. It is complete before any is served.
	local   map[string]string
	servers map[*http.Server]net.Listener
	running sync.WaitGroup
}

// ServeHosts replaces each URL that has the host of an Ingress by that of a loopback port, which
// adds the host to requests until stop is called. Many clients cannot resolve a name such as
// demo.localhost, and a name such as shop.example.com would lead to the real site.
func ServeHosts(addresses []Address) (_ []Address, stop func(), _ error) {
	p := &hostProxies{local: map[string]string{}, servers: map[*http.Server]net.Listener{}}
	addresses = slices.Clone(addresses)
	for i, a := range addresses {
		if a.IP == "" {
			continue
		}

		scheme, rest, _ := strings.Cut(a.URL, "://")
		host, path, _ := strings.Cut(rest, "/")
		local, err := p.listen(&url.URL{Scheme: scheme, Host: strings.Replace(host, "*", "www", 1)}, a.IP)
		if err != nil {
			p.stop()
			return nil, nil, fmt.Errorf("open a local port for %s: %w", a.URL, err)
		}
		addresses[i].URL = "http://" + local + "/" + path
	}

	for server, listener := range p.servers {
		p.running.Go(func() { _ = server.Serve(listener) }) // it ends when it is closed
	}
	return addresses, p.stop, nil
}

func (p *hostProxies) stop() {
	for server, listener := range p.servers {
		_ = server.Close()
		_ = listener.Close() // it may not have been served
	}
	p.running.Wait()
}

func nameSite(u *url.URL) string { return u.Scheme + "://" + strings.ToLower(u.Hostname()) }

// listen returns the address of the proxy for a site that is published at an IP address.
func (p *hostProxies) listen(site *url.URL, ip string) (string, error) {
	if local := p.local[nameSite(site)]; local != "" {
		return local, nil
	}

	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	local := listener.Addr().String()

	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(site)
			for _, name := range []string{"Origin", "Referer"} { // applications compare them with the host
				if rest, found := strings.CutPrefix(r.In.Header.Get(name), "http://"+local); found {
					r.Out.Header.Set(name, site.String()+rest)
				}
			}
		},
		ModifyResponse: p.localizeResponse,
		Transport: &http.Transport{
			DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(ip, site.Port()))
			},
			// The peer is this process's own cluster, which no public authority has certified.
			TLSClientConfig:    &tls.Config{InsecureSkipVerify: true},
			DisableCompression: true,
		},
	}
	p.servers[&http.Server{Handler: proxy}] = listener
	p.local[nameSite(site)] = local
	return local, nil
}

// localizeResponse makes redirects to the project's hosts, and cookies, apply to the proxies.
func (p *hostProxies) localizeResponse(response *http.Response) error {
	if target, err := response.Location(); err == nil {
		plain := *target
		plain.Scheme = "http"

		// If the project has no HTTPS for the host, a redirect loop is better than the real site.
		plain.Host = cmp.Or(p.local[nameSite(target)], p.local[nameSite(&plain)])
		if plain.Host != "" {
			response.Header.Set("Location", plain.String())
		}
	}

	cookies := response.Header["Set-Cookie"]
	for i, cookie := range cookies {
		parts := strings.Split(cookie, ";")
		attributes := slices.DeleteFunc(parts[1:], cookieScope.MatchString)
		cookies[i] = strings.Join(parts[:1+len(attributes)], ";")
	}
	return nil
}
