package membership

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptrace"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/internal/watchstream"
	"github.com/writ-dev/writ/internal/sleep"
)

// A follower tells the leader who is calling. It only verifies the certificate's
// chain: tokens and revocations are checked against the leader's state.
const (
	headerClientAddress     = "Writ-Client-Address"
	headerClientCertificate = "Writ-Client-Certificate"
)

// restoreClient returns a forwarded request as the follower received it.
func restoreClient(r *http.Request) (_ *http.Request, forwarded bool, _ error) {
	address := r.Header.Get(headerClientAddress)
	if address == "" || !auth.IsPeer(r.TLS) {
		return r, false, nil
	}
	r = r.WithContext(r.Context())
	r.RemoteAddr, r.TLS = address, &tls.ConnectionState{}
	der, err := base64.StdEncoding.DecodeString(r.Header.Get(headerClientCertificate))
	if err == nil && len(der) > 0 {
		r.TLS.PeerCertificates, err = x509.ParseCertificates(der)
		r.TLS.VerifiedChains = [][]*x509.Certificate{r.TLS.PeerCertificates}
	}
	return r, true, err
}

// forward proxies a request to the leader. done is false if it can be sent again.
func (m *Member) forward(w http.ResponseWriter, r *http.Request, leader consensus.Peer) (done bool, err error) {
	var connected atomic.Bool
	ctx, cancel := context.WithCancel(httptrace.WithClientTrace(r.Context(), &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}))
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel()
	watcher.Go(func() { m.awaitLeaderLoss(ctx, leader); cancel() })

	failed := false
	proxy := httputil.ReverseProxy{
		Transport: m.o.Peers, BufferPool: &m.buffers, ErrorLog: slog.NewLogLogger(m.o.Logger.Handler(), slog.LevelDebug),
		ErrorHandler:   func(http.ResponseWriter, *http.Request, error) { failed = true },
		ModifyResponse: keepTransactionsWhole,
		// Rewrite runs after a client's Connection header has removed what it names.
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host = "https", leader.Address
			p.Out.Header.Set(headerClientAddress, r.RemoteAddr)
			p.Out.Header.Del(headerClientCertificate)
			if len(r.TLS.VerifiedChains) > 0 {
				p.Out.Header.Set(headerClientCertificate, base64.StdEncoding.EncodeToString(r.TLS.PeerCertificates[0].Raw))
			}
		},
	}
	attempt := r.WithContext(ctx)
	attempt.Body = io.NopCloser(r.Body)
	// The receiving agent ends a volume's transfer when it stalls.
	if r.ContentLength != 0 && !strings.HasPrefix(r.URL.Path, api.PathVolumes) {
		timeout := bodyTimeout
		if strings.HasPrefix(r.URL.Path, api.PathImages) {
			timeout = api.ImageTransferTimeout
		}
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(timeout))
	}
	proxy.ServeHTTP(w, attempt)
	if failed && connected.Load() && (r.Method != http.MethodGet || isUpgrade(r)) {
		return true, newLostLeaderError()
	}
	return !failed, nil
}

// keepTransactionsWhole ends a watch between two transactions when the leader is
// lost, so that any client can resume it.
func keepTransactionsWhole(response *http.Response) error {
	if response.Header.Get(watchstream.Header) != "" {
		response.Body = watchstream.NewReader(response.Body)
	}
	return nil
}

// bodyTimeout frees a follower from a client that stops sending.
const bodyTimeout = 2 * time.Minute

// awaitLeaderLoss returns shortly after the leader has changed or this server has
// begun to stop. The delay lets a response that is on its way arrive.
func (m *Member) awaitLeaderLoss(ctx context.Context, leader consensus.Peer) {
	for ctx.Err() == nil {
		now, changed := m.o.Node.Leader()
		if now != leader {
			sleep.For(ctx, m.o.ElectionTimeout/2)
			if now, changed = m.o.Node.Leader(); now != leader {
				return
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
		case <-m.stopping:
			sleep.For(ctx, 2*m.o.ElectionTimeout)
			return
		}
	}
}

const bufferSize = 32 << 10

// bufferPool is an httputil.BufferPool.
type bufferPool struct{ pool sync.Pool }

func (p *bufferPool) Get() []byte {
	if b, ok := p.pool.Get().(*[bufferSize]byte); ok {
		return b[:]
	}
	return make([]byte, bufferSize)
}

func (p *bufferPool) Put(b []byte) { p.pool.Put((*[bufferSize]byte)(b)) }
