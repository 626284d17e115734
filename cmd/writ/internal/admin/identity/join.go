package identity

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/internal/sleep"
)

// ErrNotJoined means that there is neither a stored identity nor a way to join.
var ErrNotJoined = errors.New("this node has not joined a cluster")

const (
	// joinTimeout bounds one attempt, and restartTimeout the only attempt of a
	// node that can start without the server.
	joinTimeout    = 15 * time.Second
	restartTimeout = 3 * time.Second
	maxPause       = 2 * time.Second
	reportInterval = 30 * time.Second
)

// waitForCertificate returns when the node has a valid certificate, or is refused.
//
// While a VPN is down, the route to the server leaves by another interface. So the node
// takes a new address from that route only once a server has answered over it.
func (id *Identity) waitForCertificate(ctx context.Context) error {
	pair := id.current.Load()
	last := readCertifiedAddress(pair)
	timeout := joinTimeout
	if last.IsValid() {
		timeout = restartTimeout
	}

	var reported time.Time
	pause := sleep.NewBackoff(100*time.Millisecond, maxPause)
	for {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		err := id.obtainCertificate(attempt, true)
		cancel()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil && id.hasRouteChanged(ctx) {
			id.Address = id.o.Address
			last = netip.Addr{} // its certificate has been replaced
			continue
		}
		if retry, err := classifyError(err); !retry {
			return err
		}

		isRerouted := !id.o.Address.IsValid() && id.Address.IsValid() && last.IsValid() && id.Address != last
		if isRerouted {
			err = fmt.Errorf("%w; the route to it now leaves from %s instead of %s, so check that interface, or set --address", err, id.Address, last)
		}
		if id.o.Waiting != nil && time.Since(reported) > reportInterval {
			reported = time.Now()
			if pair != nil {
				err = fmt.Errorf("%w; %s", err, api.HintMovedServers)
			}
			id.o.Waiting(err)
		}
		if last.IsValid() && !isRerouted {
			id.Address = cmp.Or(id.Address, last)
			return nil
		}

		id.Address = id.o.Address // routes may still be coming up
		timeout = joinTimeout
		if !pause.Wait(ctx) {
			return ctx.Err()
		}
	}
}

// readCertifiedAddress returns the address in a certificate, or zero if there is no valid one.
func readCertifiedAddress(pair *tls.Certificate) netip.Addr {
	if pair == nil || !time.Now().Before(pair.Leaf.NotAfter) || len(pair.Leaf.IPAddresses) == 0 {
		return netip.Addr{}
	}

	address, _ := netip.AddrFromSlice(pair.Leaf.IPAddresses[0])
	return address.Unmap()
}

// hasRouteChanged reports whether the node's address came from a route that has been replaced.
func (id *Identity) hasRouteChanged(ctx context.Context) bool {
	if id.o.Address.IsValid() {
		return false
	}

	source, err := id.o.findAddress(ctx, id.APIAddress)
	return err == nil && source != id.Address
}

// classifyError reports whether waiting can help, and adds a remedy to TLS errors.
func classifyError(err error) (retry bool, _ error) {
	switch {
	case errors.As(err, new(x509.HostnameError)):
		return false, fmt.Errorf("%w; use one of those names, or start the server with --tls-san", err)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return false, fmt.Errorf("%w; check the URL and this machine's clock or, if the cluster was replaced, join again with 'writ token create'; %s", err, api.HintMovedServers)
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return false, fmt.Errorf("%w; check the port in the server URL", err)
	}
	return errors.As(err, new(*net.OpError)) || apierrors.IsServiceUnavailable(err) || apierrors.IsTimeout(err) ||
		apierrors.IsTooManyRequests(err) || apierrors.IsInternalError(err), err
}

// obtainCertificate renews or joins, and stores the result.
func (id *Identity) obtainCertificate(ctx context.Context, mayRejoin bool) (err error) {
	if !id.Address.IsValid() {
		if id.Address, err = id.o.findAddress(ctx, id.APIAddress); err != nil {
			return err
		}
	}
	request := client.JoinRequest{Name: id.Name, Persistent: !id.o.Embedded}
	if request.CSR, err = id.stored.createCSR(id.Address); err != nil {
		return err
	}
	var result client.JoinResult
	joined := id.current.Load() != nil
	if joined {
		result, err = id.renew(ctx, request)
	}
	if !joined || apierrors.IsUnauthorized(err) && mayRejoin && id.canJoin() {
		result, err = id.join(ctx, request)
	}
	if err != nil {
		return err
	}
	next := id.stored
	next.Servers = id.bootstrap.Servers
	next.Name, next.Server, next.CA, next.Certificate = id.Name, id.bootstrap.Server, string(result.CA), string(result.Certificate)
	pair, err := next.keyPair()
	if err = cmp.Or(err, next.validate()); err != nil {
		return fmt.Errorf("certificate from the server: %w", err)
	}
	if err := next.save(id.path); err != nil {
		if !joined {
			return err
		}
		// A full disk must not stop a node: the stored key can renew again.
		id.o.Logger.Warn("store the renewed certificate", "error", err)
	}
	id.current.Store(pair)
	if !id.confirmed && id.onConfirmed != nil {
		id.onConfirmed()
	}
	id.stored, id.confirmed = next, true
	return nil
}

// renew presents no certificate, because an expired one would fail the handshake.
func (id *Identity) renew(ctx context.Context, r client.JoinRequest) (client.JoinResult, error) {
	c, err := client.New(id.newClientConfig())
	if err != nil {
		return client.JoinResult{}, err
	}
	defer id.closeClient(c)
	return c.RenewNode(ctx, r)
}

func (id *Identity) join(ctx context.Context, r client.JoinRequest) (_ client.JoinResult, err error) {
	config := id.bootstrap
	config.Failover = true
	if id.token != nil {
		if config.CA, err = id.token.FetchCA(ctx, id.bootstrap.Server); err != nil {
			return client.JoinResult{}, err
		}
		config.Token = id.token.Text()
	}
	c, err := client.New(config)
	if err != nil {
		return client.JoinResult{}, err
	}
	defer id.closeClient(c)
	return c.Join(ctx, r)
}

// closeClient keeps the servers that a temporary client has learned.
func (id *Identity) closeClient(c *client.Client) {
	id.bootstrap.Servers = c.Servers()
	c.Close()
}

// findLocalAddress returns the source address of the route to a server, IPv4 if
// possible. Connecting a UDP socket sends nothing.
func findLocalAddress(ctx context.Context, server string) (netip.Addr, error) {
	var d net.Dialer
	c, err := d.DialContext(ctx, "udp4", server)
	if err != nil {
		c, err = d.DialContext(ctx, "udp", server)
	}
	if err != nil {
		return netip.Addr{}, fmt.Errorf("find a route to the server: %w", err)
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap(), nil
}

// validateAddress rejects an address that the agent could not listen on.
func validateAddress(address netip.Addr) error {
	if !address.IsValid() {
		return nil
	}
	if address.IsGlobalUnicast() || address.IsLoopback() {
		if l, err := net.Listen("tcp", netip.AddrPortFrom(address, 0).String()); err == nil {
			return l.Close()
		}
	}
	return fmt.Errorf("--address %s is not a unicast address of this machine; bring its interface up, choose one from 'ip address', or omit the flag and $WRIT_ADDRESS", address)
}
