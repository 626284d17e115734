package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// serverList tracks the servers of a cluster, and which of them is in use.
type serverList struct {
	configured *url.URL
	// http is used while there are several servers. It is nil without failover.
	http    *http.Client
	changed func([]string)
	// failedOver ends at the first failover.
	failedOver     context.Context
	markFailedOver context.CancelFunc

	mu sync.Mutex // guards the fields below
	// known is the members' URLs as in api.HeaderServers.
	known string
	// candidates starts with the server in use. It is replaced, never modified.
	candidates []*url.URL
}

func newServerList(configured *url.URL) *serverList {
	l := &serverList{configured: configured, candidates: []*url.URL{configured}}
	l.failedOver, l.markFailedOver = context.WithCancel(context.Background())
	return l
}

func (l *serverList) enableFailover(transport http.RoundTripper, known []string, changed func([]string)) {
	l.setMembers(strings.Join(known, ","))
	l.http, l.changed = newHTTPClient(transport), changed
}

func (l *serverList) listCandidates() []*url.URL {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.candidates
}

func (l *serverList) hasSeveral() bool { return len(l.listCandidates()) > 1 }

// skipServer moves on to the next server, unless a concurrent request has done so.
func (l *serverList) skipServer(failed *url.URL) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.candidates[0].Host == failed.Host {
		l.candidates = slices.Concat(l.candidates[1:], l.candidates[:1])
		l.markFailedOver()
	}
}

// learnMembers reads the header of a response from a verified server.
func (l *serverList) learnMembers(from *url.URL, resp *http.Response) {
	if l.http == nil || resp.TLS == nil || len(resp.TLS.VerifiedChains) == 0 {
		return
	}
	if resp.StatusCode >= http.StatusInternalServerError && l.hasSeveral() {
		return // a server in a minority may have an outdated list
	}
	members := resp.Header.Get(api.HeaderServers)
	if members == "" && from.Host != l.configured.Host {
		members = from.String() // the only one left
	}
	if l.setMembers(members) && l.changed != nil {
		l.changed(splitServers(members))
	}
}

// setMembers keeps the configured server, which may be a load balancer.
func (l *serverList) setMembers(members string) (changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if members == l.known {
		return false
	}
	all := []*url.URL{l.configured}
	findHost := func(host string) int {
		return slices.IndexFunc(all, func(u *url.URL) bool { return u.Host == host })
	}
	for _, member := range splitServers(members) {
		if u, err := url.Parse(member); err == nil && u.Scheme == "https" && u.Host != "" && findHost(u.Host) < 0 {
			all = append(all, &url.URL{Scheme: u.Scheme, Host: u.Host})
		}
	}
	current := max(0, findHost(l.candidates[0].Host))
	l.known, l.candidates = members, slices.Concat(all[current:], all[:current])
	return true
}

func splitServers(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }

// closeOnFailover is for a watch that began before the cluster had several servers.
// Its connection is slow to notice a silent server.
func (l *serverList) closeOnFailover(body io.ReadCloser) io.ReadCloser {
	if l.failedOver.Err() != nil {
		return body
	}
	return boundBody{body, context.AfterFunc(l.failedOver, func() { _ = body.Close() })}
}

type boundBody struct {
	io.ReadCloser
	unbind func() bool
}

func (b boundBody) Close() error {
	b.unbind()
	return b.ReadCloser.Close()
}

// CurrentAddress returns the host:port of the server that gets the next request.
func (c *Client) CurrentAddress() string {
	u := c.servers.listCandidates()[0]
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))
}

// Servers returns the last known URLs of the cluster's servers. The result may be
// empty if there is only one server, or if failover is disabled.
func (c *Client) Servers() []string {
	c.servers.mu.Lock()
	defer c.servers.mu.Unlock()
	return splitServers(c.servers.known)
}

// openServerCache returns the remembered servers of a cluster and a function that
// replaces them. The key includes the URL, because a restored copy has the same CA.
// Errors are ignored: the next response lists the servers again.
func openServerCache(dir, server string, ca []byte) (known []string, save func([]string)) {
	if dir == "" {
		return nil, nil
	}
	path := filepath.Join(dir, fmt.Sprintf("%x", sha256.Sum256(append([]byte(server+"\n"), ca...))))
	text, _ := os.ReadFile(path)
	return splitServers(string(text)), func(servers []string) {
		_ = atomicfile.MkdirAll(dir, atomicfile.Options{Mode: 0o700, InheritOwner: true})
		_ = atomicfile.WriteFile(path, []byte(strings.Join(servers, "\n")), atomicfile.Options{Mode: 0o600, InheritOwner: true})
	}
}
