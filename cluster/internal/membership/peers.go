package membership

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/internal/validity"
)

// The routes for other servers.
const (
	pathPeer       = "/writ/v1/peer/"
	pathPeerRaft   = pathPeer + "raft"
	pathPeerStatus = pathPeer + "status"
	pathPeerMember = pathPeer + "member"
)

const (
	dialTimeout = 5 * time.Second
	maxMessage  = 1 << 20
)

// raftProtocol keeps apart servers that could not read each other's entries.
func raftProtocol() string { return fmt.Sprint("writ-raft/", consensus.Format) }

// Peers calls the other servers. It is a consensus.Dialer.
type Peers struct {
	// Addresses are host:ports at which to look for a member that has moved.
	Addresses []string

	config atomic.Pointer[tls.Config]
	// multiplexed is HTTP/2. Upgrades, as for exec, need HTTP/1.1.
	multiplexed, upgrading *http.Transport
}

// Configure takes auth.Credentials.PeerTLS. Before it only DialPeer may be called.
func (p *Peers) Configure(config *tls.Config) {
	newTransport := func(http2 bool) *http.Transport {
		return &http.Transport{
			TLSClientConfig: config.Clone(), ForceAttemptHTTP2: http2, DisableCompression: true, IdleConnTimeout: time.Minute,
			DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, TLSHandshakeTimeout: dialTimeout,
			HTTP2: &http.HTTP2Config{SendPingTimeout: 2 * time.Second, PingTimeout: 2 * time.Second},
		}
	}
	p.multiplexed, p.upgrading = newTransport(true), newTransport(false)
	p.config.Store(config)
}

// RoundTrip implements http.RoundTripper.
func (p *Peers) RoundTrip(r *http.Request) (*http.Response, error) {
	if isUpgrade(r) {
		return p.upgrading.RoundTrip(r)
	}
	return p.multiplexed.RoundTrip(r)
}

func isUpgrade(r *http.Request) bool { return r.Header.Get("Upgrade") != "" }

// Close closes idle connections.
func (p *Peers) Close() {
	p.multiplexed.CloseIdleConnections()
	p.upgrading.CloseIdleConnections()
}

// dialAddress upgrades a connection to Raft's protocol. Only the member with the ID accepts it.
func (p *Peers) dialAddress(ctx context.Context, to consensus.Peer) (net.Conn, error) {
	if p.config.Load() == nil {
		return nil, errors.New("this server is still starting")
	}
	request, err := http.NewRequest(http.MethodGet, "https://"+to.Address+pathPeerRaft+"?id="+url.QueryEscape(to.ID), nil)
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {raftProtocol()}}
	c, err := (&tls.Dialer{Config: p.config.Load()}).DialContext(ctx, "tcp", to.Address)
	if err != nil {
		return nil, validity.Explain(err, nil)
	}
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	_ = request.Write(c) // reading fails too
	// The other side sends nothing more until it is asked, so the buffer can go.
	response, err := http.ReadResponse(bufio.NewReader(c), request)
	if err == nil && response.StatusCode != http.StatusSwitchingProtocols {
		err = readStatus(response)
	}
	if err == nil {
		err = p.checkProtocol(ctx, to)
	}
	if err != nil {
		_ = c.Close()
		return nil, validity.Explain(err, nil)
	}
	return c, nil
}

// checkProtocol refuses a server that is too far behind.
func (p *Peers) checkProtocol(ctx context.Context, peer consensus.Peer) error {
	status, err := fetchJSON[api.MemberStatus](ctx, p.upgrading, http.MethodGet, "https://"+peer.Address+pathPeerStatus+"?id="+url.QueryEscape(peer.ID))
	if err != nil {
		return err
	}
	return api.CheckMember("the server at "+peer.Address, status.GetProtocol())
}

// acceptPeer is the other end of DialPeer.
func (m *Member) acceptPeer(w http.ResponseWriter, r *http.Request) error {
	if got := r.Header.Get("Upgrade"); got != raftProtocol() {
		return newRefusal(http.StatusConflict, "the servers have different data formats, %q and %q; run the same version of Writ on both", got, raftProtocol())
	}
	c, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", raftProtocol())
	m.o.Node.Accept(c)
	return nil
}

// sendMember asks the leader, through any server, to add (POST) or move (PUT) a member.
func (p *Peers) sendMember(ctx context.Context, method, through string, member consensus.Peer) error {
	query := url.Values{"id": {member.ID}, "address": {member.Address}}
	_, err := fetchJSON[struct{}](ctx, p, method, "https://"+through+pathPeerMember+"?"+query.Encode())
	return err
}

func fetchJSON[T any](ctx context.Context, transport http.RoundTripper, method, url string) (out T, err error) {
	request, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return out, err
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return out, validity.Explain(err, nil)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return out, readStatus(response)
	}
	err = json.NewDecoder(io.LimitReader(response.Body, maxMessage)).Decode(&out)
	return out, err
}

func readStatus(response *http.Response) error {
	status := newRefusal(response.StatusCode, "%s", response.Status)
	_ = json.NewDecoder(io.LimitReader(response.Body, maxMessage)).Decode(&status.ErrStatus) // else the HTTP status stands
	return status
}

func newRefusal(code int, format string, args ...any) *apierrors.StatusError {
	status := apierrors.NewGenericServerResponse(code, "", schema.GroupResource{}, "", "", 0, false)
	status.ErrStatus.Message = fmt.Sprintf(format, args...)
	return status
}

func writeJSON[T any](w http.ResponseWriter, code int, value T) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(value) // the client is gone
	return nil
}

func writeError(w http.ResponseWriter, err error) {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok {
		status = apierrors.NewInternalError(err)
	}
	if seconds, ok := apierrors.SuggestsClientDelay(err); ok {
		w.Header().Set("Retry-After", fmt.Sprint(seconds))
	}
	status.ErrStatus.APIVersion, status.ErrStatus.Kind = "v1", "Status"
	_ = writeJSON(w, int(status.ErrStatus.Code), status.ErrStatus)
}
