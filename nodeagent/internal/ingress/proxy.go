package ingress

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// Options configure a Proxy. All are required.
type Options struct {
	// Endpoints returns a backend's ready endpoints in the order to try them, and
	// the appProtocol of its port.
	Endpoints func(Backend) (endpoints []netip.AddrPort, appProtocol string)
	// Dial connects to a pod. Its errors are *net.OpError with Op "dial".
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	Logger *slog.Logger
}

// Proxy serves Ingresses. It is safe for concurrent use.
type Proxy struct {
	o                   Options
	http1, h2c          *http.Transport
	requests            counter
	buffers             bufferPool
	draining            atomic.Bool
	config              atomic.Pointer[config]
	fallbackCertificate func() (*tls.Certificate, error)
	trust               atomic.Pointer[Trust]
	// httpsPort is where HTTPS is served, or 0.
	httpsPort atomic.Uint32
}

type config struct {
	routes       routeTable
	certificates map[string][]certificate
	// guards has an entry for each Ingress.
	guards map[*networkingv1.Ingress]*guard
	// thumbprints has the ACME account of each host with an automatic certificate.
	thumbprints map[string]string
}

// New returns a Proxy without routes.
func New(o Options) *Proxy {
	p := &Proxy{o: o, fallbackCertificate: sync.OnceValues(generateFallbackCertificate)}
	p.http1 = &http.Transport{DialContext: o.Dial, DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second}
	p.h2c = p.http1.Clone()
	p.h2c.Protocols = new(http.Protocols)
	p.h2c.Protocols.SetUnencryptedHTTP2(true)
	p.config.Store(new(config))
	p.trust.Store(new(Trust))
	return p
}

// Configure replaces all routes and certificates. On a conflict the oldest
// Ingress wins.
func (p *Proxy) Configure(list []*networkingv1.Ingress, secret SecretGetter) {
	c, _ := buildConfig(list, secret)
	p.config.Store(c)
}

// Check returns what Configure would not serve as written.
func Check(list []*networkingv1.Ingress, secret SecretGetter) []Warning {
	_, warnings := buildConfig(list, secret)
	return warnings
}

func sortByAge(list []*networkingv1.Ingress) []*networkingv1.Ingress {
	return slices.SortedFunc(slices.Values(list), func(a, b *networkingv1.Ingress) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
}

func buildConfig(list []*networkingv1.Ingress, secret SecretGetter) (*config, []Warning) {
	list = sortByAge(list)
	routes, warnings := buildRoutes(list)
	certificates, certificateWarnings := loadCertificates(list, secret)
	guards, guardWarnings := buildGuards(list, secret)

	c := &config{routes: routes, certificates: certificates, guards: guards, thumbprints: indexThumbprints(list)}
	return c, slices.Concat(warnings, certificateWarnings, guardWarnings)
}

// Drain asks each client, with its next response, to use a new connection. Closing an
// idle one instead could lose a request that is on its way.
func (p *Proxy) Drain() { p.draining.Store(true) }

// Serve serves HTTP, or HTTPS if secure is set, until ctx ends. It closes l.
// If the caller closes l, open connections go on until they or ctx end.
func (p *Proxy) Serve(ctx context.Context, l net.Listener, secure bool) error {
	var active sync.WaitGroup
	server := &http.Server{
		Handler: p, ReadHeaderTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute, Protocols: new(http.Protocols),
		BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog:    slog.NewLogLogger(p.o.Logger.Handler(), slog.LevelDebug),
	}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetHTTP2(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	defer p.http1.CloseIdleConnections()
	defer p.h2c.CloseIdleConnections()
	defer context.AfterFunc(ctx, func() { server.Close() })()
	l = p.acceptProxyProtocol(&mismatchListener{countedListener: countedListener{l, &active}, proxy: p})
	if secure {
		p.httpsPort.Store(uint32(parseAddress(l.Addr().String()).Port()))
		l = tls.NewListener(l, &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}, GetCertificate: p.selectCertificate})
	}
	err := server.Serve(l)
	if errors.Is(err, net.ErrClosed) {
		active.Wait()
	} else if !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// countedListener counts its open connections.
type countedListener struct {
	net.Listener
	open *sync.WaitGroup
}

func (l countedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c, err
	}
	l.open.Add(1)
	return &countedConn{tcp, sync.OnceFunc(l.open.Done)}, nil
}

type countedConn struct {
	*net.TCPConn
	done func()
}

func (c *countedConn) Close() error {
	defer c.done()
	return c.TCPConn.Close()
}

// ServeHTTP routes one request.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if p.draining.Load() && r.Header.Get("Upgrade") == "" {
		w.Header().Set("Connection", "close") // a GOAWAY in HTTP/2
	}
	// A backend would resolve /public/../admin to a path that no rule exposes.
	if slices.Contains(strings.Split(r.URL.Path, "/"), "..") {
		http.Error(w, `the path must not contain ".."`, http.StatusBadRequest)
		return
	}

	config := p.config.Load()
	host := normalizeHost((&url.URL{Host: r.Host}).Hostname())
	if host == api.ProbeHost {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if config.answerChallenge(w, host, r.URL.Path) {
		return
	}

	matched, ok := config.routes.findRoute(host, r.URL.Path)
	if !ok {
		http.Error(w, "no Ingress rule matches this host and path", http.StatusNotFound)
		return
	}
	backend, start := matched.backend, time.Now()
	count := func(status int) { p.requests.add(matched, status, start) }

	from := p.trust.Load().findOrigin(r)
	guards := config.listGuards(matched, host, r.URL.Path)
	if !from.isSecure && config.requiresHTTPS(host, guards) {
		count(http.StatusPermanentRedirect)
		p.redirectToHTTPS(w, r, host)
		return
	}
	for _, g := range guards {
		if status := g.refuse(w, r, from.client); status != 0 {
			count(status)
			return
		}
	}

	endpoints, appProtocol := p.o.Endpoints(backend)
	if len(endpoints) == 0 {
		count(http.StatusServiceUnavailable)
		http.Error(w, fmt.Sprintf("Service %s/%s has no ready endpoint on this port", backend.Namespace, backend.Service), http.StatusServiceUnavailable)
		return
	}
	transport := p.http1
	if appProtocol == "kubernetes.io/h2c" || appProtocol == "grpc" {
		transport = p.h2c
	}
	proxy := httputil.ReverseProxy{
		Rewrite: func(pr *httputil.ProxyRequest) {
			pr.Out.URL.RawQuery = pr.In.URL.RawQuery // not interpreted here, so passed on as it is
			from.setHeaders(pr.Out.Header)
			if slices.ContainsFunc(guards, (*guard).asksForPassword) {
				pr.Out.Header.Del("Authorization")
			}
		},
		Transport: countingTransport{failover{transport, endpoints}, count}, BufferPool: &p.buffers,
		ErrorLog: slog.NewLogLogger(p.o.Logger.Handler(), slog.LevelDebug),
	}
	proxy.ServeHTTP(w, r)
}

// bufferPool saves an allocation of 32 KiB for each response.
type bufferPool struct{ pool sync.Pool }

const bufferSize = 32 << 10

func (b *bufferPool) Get() []byte {
	if buffer, ok := b.pool.Get().(*[bufferSize]byte); ok {
		return buffer[:]
	}
	return make([]byte, bufferSize)
}

func (b *bufferPool) Put(buffer []byte) { b.pool.Put((*[bufferSize]byte)(buffer)) }
