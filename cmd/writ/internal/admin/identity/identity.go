// Package identity joins a node to a cluster and keeps its credentials valid.
//
// The key, the certificate, the CA and the servers' URLs are stored in the agent's
// directory. The key never leaves it, a token is sent only to a server that the
// pinned CA has certified, and a failed join leaves a stored identity unchanged.
package identity

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/jointoken"
	"github.com/writ-dev/writ/internal/sleep"
)

// Options configure Open. Once the node has joined, only Dir is required.
type Options struct {
	// Dir is the agent's directory, which the caller has created and locked.
	Dir string
	// Name defaults to the stored name, and then to DefaultName.
	Name, DefaultName string
	// Server replaces the stored URL. Token is a join token.
	Server, Token string
	// Servers are the present host:ports of servers that have moved. A node that has
	// joined prefers them to any other URL.
	Servers []string
	// Kubeconfig is a server's node.kubeconfig, an alternative to Server and Token.
	Kubeconfig string
	// Address defaults to the local address of the route to the server.
	Address netip.Addr
	// Embedded is for a node in its server's process: Dir is temporary, and
	// Maintain joins again after the Node is deleted.
	Embedded bool
	// Waiting, if set, is told why the server cannot be reached.
	Waiting func(cause error)
	// Logger may be nil.
	Logger *slog.Logger

	// findAddress replaces findLocalAddress in tests.
	findAddress func(ctx context.Context, server string) (netip.Addr, error)
}

// Identity is a joined node.
type Identity struct {
	Name    string
	Address netip.Addr
	// APIAddress is the configured server's host:port.
	APIAddress string
	// Client always presents the current certificate. The caller closes it.
	Client *client.Client

	o    Options
	path string
	// bootstrap holds the server's URL and the credentials for joining, if any.
	bootstrap client.Config
	token     *jointoken.Token
	stored    record
	// current is nil until the node has a certificate of the requested cluster.
	current atomic.Pointer[tls.Certificate]
	// confirmed is set once the server has issued a certificate to this process.
	confirmed bool
	interval  time.Duration
	// onConfirmed is called when confirmed becomes true.
	onConfirmed func()
}

// AfterConfirmation calls f once a server has accepted the node: at once, or later
// from Maintain. Call it before Maintain.
func (id *Identity) AfterConfirmation(f func()) {
	if id.onConfirmed = f; id.confirmed {
		f()
	}
}

// Open loads the identity in o.Dir, or joins. It waits for the server unless the
// stored certificate is still valid. A deleted node that cannot join again gets a RevokedError.
func Open(ctx context.Context, o Options) (_ *Identity, err error) {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.findAddress == nil {
		o.findAddress = findLocalAddress
	}

	id := &Identity{o: o, path: filepath.Join(o.Dir, fileName), interval: 5 * time.Second}
	if id.stored, err = loadRecord(id.path); err != nil {
		return nil, err
	}
	if err := id.applyOptions(); err != nil {
		return nil, err
	}
	if err := id.waitForCertificate(ctx); err != nil {
		return nil, id.ConfirmRevocation(ctx, err)
	}
	config := id.newClientConfig()
	config.GetCertificate = id.current.Load
	id.Client, err = client.New(config)
	return id, err
}

// newClientConfig describes the joined cluster, without credentials.
func (id *Identity) newClientConfig() client.Config {
	return client.Config{Server: id.bootstrap.Server, Failover: true, Servers: id.bootstrap.Servers, CA: []byte(id.stored.CA)}
}

// storeServers records a changed membership, so that the agent can restart while
// its configured server is down.
func (id *Identity) storeServers() {
	next := id.stored
	next.Servers = id.Client.Servers()
	id.bootstrap.Servers = next.Servers
	if slices.Equal(next.Servers, id.stored.Servers) {
		return
	}
	if err := next.save(id.path); err != nil {
		id.o.Logger.Warn("store the list of servers", "error", err)
		return
	}
	id.stored = next
}

// applyOptions combines the options with the stored identity.
func (id *Identity) applyOptions() (err error) {
	o, stored := id.o, id.stored
	id.Name, id.Address = cmp.Or(o.Name, stored.Name, o.DefaultName), o.Address
	joined := stored.Certificate != ""
	switch {
	case o.Kubeconfig != "":
		if id.bootstrap, err = client.LoadKubeconfig(o.Kubeconfig); err != nil {
			return err
		}
		joined = joined && string(id.bootstrap.CA) == stored.CA
	case o.Token != "":
		token, err := jointoken.Parse(o.Token)
		if err != nil {
			return err
		}
		id.token, joined = &token, joined && token.Pins([]byte(stored.CA))
	}
	configured := cmp.Or(o.Server, id.bootstrap.Server)
	if id.bootstrap.Server = cmp.Or(configured, stored.Server); joined {
		id.followServers(configured)
	}
	if id.bootstrap.Server == "" || !joined && !id.canJoin() {
		return fmt.Errorf("%w (there is no certificate in %s); pass --join URL and --token TOKEN from 'writ token create', or --kubeconfig with the server's node.kubeconfig", ErrNotJoined, o.Dir)
	}
	if id.APIAddress, err = jointoken.ParseServer(id.bootstrap.Server); err != nil {
		return err
	}
	if joined {
		if id.Name != stored.Name {
			return fmt.Errorf("%s belongs to node %q, not %q; omit --name, or use another --dir", o.Dir, stored.Name, id.Name)
		}
		pair, err := stored.keyPair()
		if err != nil {
			return err
		}
		id.current.Store(pair)
		// A new URL may be that of a restored cluster, which the former servers are not part of.
		if id.bootstrap.Server == stored.Server || slices.Contains(stored.Servers, id.bootstrap.Server) {
			id.bootstrap.Servers = append(id.bootstrap.Servers, stored.Servers...)
		}
	}
	return validateAddress(o.Address)
}

// followServers replaces a URL from which the servers have moved. The configured one
// may stay in a service's environment, even after Options.Servers has left it.
func (id *Identity) followServers(configured string) {
	var urls []string
	for _, address := range id.o.Servers {
		urls = append(urls, "https://"+address)
	}
	former := id.bootstrap.Server
	switch {
	case slices.Contains(urls, former):
	case len(urls) > 0:
		id.bootstrap.Server = urls[0]
	case configured != "" && configured == id.stored.Replaced:
		id.bootstrap.Server = id.stored.Server
	}
	if id.bootstrap.Server != former {
		urls, id.stored.Replaced = append(urls, former), cmp.Or(configured, id.stored.Replaced)
	}
	id.bootstrap.Servers = append(urls, id.bootstrap.Servers...)
}

func (id *Identity) canJoin() bool { return id.token != nil || id.o.Kubeconfig != "" }

// ServingTLS configures the agent's listener, which picks up renewed certificates.
func (id *Identity) ServingTLS() *tls.Config {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(id.Client.CA()))
	return &tls.Config{
		MinVersion: tls.VersionTLS12, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return id.current.Load(), nil },
	}
}

// Maintain renews the certificate when a third of its lifetime is left. It returns
// nil when ctx ends, and an Unauthorized error when the certificate is revoked.
func (id *Identity) Maintain(ctx context.Context) error {
	defer id.storeServers()
	var reported time.Time
	for sleep.For(ctx, id.interval) {
		id.storeServers()
		leaf := id.current.Load().Leaf
		if id.confirmed && time.Until(leaf.NotAfter) > leaf.NotAfter.Sub(leaf.NotBefore)/3 {
			_, err := id.Client.Version(ctx)
			if errors.As(err, new(*net.OpError)) && ctx.Err() == nil && time.Since(reported) > reportInterval {
				reported = time.Now()
				id.o.Logger.Warn("no server is reachable", "error", err, "hint", api.HintMovedServers)
			}
			if !apierrors.IsUnauthorized(err) && !client.IsCertificateRejected(err) {
				continue
			}
		}
		err := id.obtainCertificate(ctx, id.o.Embedded || !id.confirmed)
		if apierrors.IsUnauthorized(err) || apierrors.IsConflict(err) {
			return err
		} else if err != nil && ctx.Err() == nil {
			id.o.Logger.Warn("renew the node certificate", "error", err, "expires", leaf.NotAfter)
		}
	}
	return nil
}
