// Package server is a member of the control plane: it opens the store, puts the
// API in front of it, and runs the reconcilers and the scheduler behind it.
//
// It composes and decides nothing. What runs inside acts through the registry
// with the system identity; everybody else comes over HTTPS. If any part ends
// by itself, the whole server stops and says why.
//
// The data directory holds
//
//	raft/              the log and the snapshots, sealed; consensus owns it and locks it
//	encryption.key     the keys they are sealed with, unless kept elsewhere
//	pki/               the certificate authority and what it issued
//	admin.kubeconfig   for people
//	node.kubeconfig    for node agents that join
//	node-name          the name of Options.LocalNode
package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/agents"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/apiserver"
	"github.com/writ-dev/writ/cluster/audit"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/jointoken"
	"github.com/writ-dev/writ/cluster/metrics"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/seal"
	"github.com/writ-dev/writ/cluster/store"
)

const (
	// openTime bounds the opening of the store, which reads the whole log.
	openTime = 2 * time.Minute
	// eventsEvery and certificatesEvery pace the housekeeping.
	eventsEvery       = time.Minute
	certificatesEvery = time.Hour
)

// Options configure a Server. Data and Listen are required.
type Options struct {
	// Data is the directory of the cluster's state; it is made if absent.
	Data string
	// Listen is the TCP address of the API, host:port; port 0 picks a free one.
	Listen string
	// Advertise is the host or host:port at which nodes reach the API. The default
	// is the address of Listen, or one of this machine's if that is unspecified.
	Advertise string
	// CertificateNames are extra DNS names and IP addresses of the API's certificate.
	CertificateNames []string
	// NodeGracePeriod is how long a node may miss heartbeats before it is
	// unreachable. The default is the duration of its Lease.
	NodeGracePeriod time.Duration
	// EncryptionKeyFile holds the keys that the log and the snapshots are sealed
	// with; see cluster/seal. Default: encryption.key in Data, made if absent.
	EncryptionKeyFile string
	// FromBackup says that Data was restored from a backup, so that clients that
	// saw what came after it start anew.
	FromBackup bool
	// AuditPath is the file of the audit log; empty means none. Full files, of
	// AuditMaxSize bytes, are kept up to AuditMaxBackups; see cluster/audit.
	AuditPath       string
	AuditMaxSize    int64
	AuditMaxBackups int
	// LocalNode, if set, names a node whose agent runs in the server's process.
	// What it reported in an earlier run is reset at start. Volumes are tied to
	// the name, so Data keeps the first one; see Server.LocalNode.
	LocalNode string
	// Observe makes observe mode the default of namespaces: undeclared
	// connections are allowed and recorded. It is not stored.
	Observe bool
	// Networks are the cluster's address ranges, which are stored. A zero range keeps
	// the stored or the default one.
	Networks api.Networks
	// Version is Writ's version, shown by the API.
	Version string
	// Loops are run with the control plane's own, as the user that Companion is.
	Loops []func(controller.Env) (*controller.Controller, error)
	// Hooks answers below /hooks/, and finds out by itself who asks; it may be
	// nil.
	Hooks http.Handler
	// Metrics are shown at /metrics, besides the process's own; it may be nil.
	Metrics *metrics.Set
	// Logger may be nil.
	Logger *slog.Logger
}

// Companion is who the Loops of Options are: they may do everything, and what
// they write is Writ's, as if somebody had applied it.
var Companion = registry.User{Name: "system:writ:companion", Groups: []string{auth.GroupMasters}, Manager: api.ManagerApply}

// Server is a control plane of one member.
type Server struct {
	o         Options
	ready     chan struct{}
	localNode string     // set before ready is closed
	url       string     // set before ready is closed
	audit     *audit.Log // set by Run; may be nil
}

// New checks o and makes a Server that does nothing until Run.
func New(o Options) (*Server, error) {
	if o.Data == "" || o.Listen == "" {
		return nil, errors.New("server: Data and Listen are required")
	}
	if _, _, err := net.SplitHostPort(o.Listen); err != nil {
		return nil, fmt.Errorf("listen on %q: want host:port: %w", o.Listen, err)
	}
	if err := validateNames(o); err != nil {
		return nil, err
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Server{o: o, ready: make(chan struct{})}, nil
}

// Ready is closed when the API answers. It stays open if Run fails before.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// URL returns the API's address; it is known once Ready is closed.
func (s *Server) URL() string { return s.url }

// AdminKubeconfig returns the path of the administrator's kubeconfig.
func (s *Server) AdminKubeconfig() string { return filepath.Join(s.o.Data, "admin.kubeconfig") }

// NodeKubeconfig returns the path of the kubeconfig with which nodes join.
func (s *Server) NodeKubeconfig() string { return filepath.Join(s.o.Data, "node.kubeconfig") }

// Run serves until ctx ends, then stops everything and returns nil. It may be
// called once. A port that is taken, a data directory that is in use or was
// written by another version, and a part that failed are errors.
func (s *Server) Run(ctx context.Context) (err error) {
	// The port first: a server that cannot serve leaves its data alone.
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", s.o.Listen)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("listen on %s: the address is in use; stop the process using it or choose another with --listen", s.o.Listen)
	}
	if err != nil {
		return fmt.Errorf("listen on %s: %w", s.o.Listen, unwrapOp(err))
	}
	defer func() { _ = listener.Close() }() // Serve has closed it unless it was never reached

	if s.audit, err = s.openAudit(); err != nil {
		return err
	}
	keys, err := s.openKeys()
	if err != nil {
		return err
	}
	state := store.New(store.Options{})
	openCtx, cancel := context.WithTimeout(ctx, openTime)
	node, err := consensus.Open(openCtx, consensus.Options{
		Dir: s.raftDir(), Store: state, Keys: keys, FromBackup: s.o.FromBackup, Logger: s.o.Logger.With("component", "raft"),
	})
	cancel()
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	defer func() { err = errors.Join(err, node.Close()) }()
	return s.serve(ctx, listener, state, node, keys)
}

// serve runs everything in front of and behind an open store.
func (s *Server) serve(ctx context.Context, l net.Listener, state *store.Store, node *consensus.Node, keys *seal.Ring) error {
	reg, err := registry.New(registry.Options{Store: state, Proposer: node, Logger: s.o.Logger})
	if err != nil {
		return err
	}
	system := reg.As(registry.System)
	if err := system.Bootstrap(ctx); err != nil {
		return err
	}
	if err := reg.SetNetworks(ctx, s.o.Networks); err != nil {
		return err
	}
	if err := s.prepareLocalNode(ctx, system); err != nil {
		return err
	}
	// The local agent has a new key in every run.
	if previous, _ := system.NodeKey(s.localNode); previous != "" {
		if err := system.BindNodeKey(ctx, s.localNode, registry.NodeKeyBinding{Previous: previous}); err != nil {
			return err
		}
	}
	if err := ensureAPIService(ctx, system); err != nil {
		s.o.Logger.Warn("pods cannot reach the API yet", "error", err) // its controller retries
	}
	reach := reachable(l.Addr()).withNames(s.o)
	creds, err := auth.Open(auth.Options{Dir: filepath.Join(s.o.Data, "pki"), Hosts: append(reach.hosts, api.APIServiceIP, "kubernetes.default.svc.cluster.local")})
	if err != nil {
		return err
	}
	if err := creds.WriteNodeKubeconfig(s.NodeKubeconfig(), reach.nodes); err != nil {
		return err
	}
	if err := creds.WriteAdminKubeconfig(s.AdminKubeconfig(), reach.local); err != nil {
		return err
	}
	front, err := apiserver.New(apiserver.Options{
		Registry: reg, Credentials: creds, Version: s.o.Version, Audit: s.audit,
		AdvertiseURL: reach.nodes, Hooks: s.o.Hooks, Metrics: s.o.Metrics,
		Ready: node.Barrier, Logger: s.o.Logger.With("component", "api"),
	})
	if err != nil {
		return err
	}
	nodes := agents.New(system, creds.NodeTLS())
	defer nodes.Close()
	loops, err := controllers(controller.Env{Client: system, Logger: s.o.Logger}, nodes.Pods, access.Options{Observe: s.o.Observe}, s.o.NodeGracePeriod)
	if err != nil {
		return err
	}
	for _, companion := range s.o.Loops {
		c, err := companion(controller.Env{Client: reg.As(Companion), Logger: s.o.Logger})
		if err != nil {
			return err
		}
		loops = append(loops, c)
	}

	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		select {
		case <-node.Done():
			return node.Err()
		case <-ctx.Done():
			return nil
		}
	})
	auditCtx, audited := context.WithCancel(context.WithoutCancel(ctx))
	g.Go(func() error {
		defer audited() // after the last request
		return front.Serve(ctx, l)
	})
	if s.audit != nil {
		g.Go(func() error { return s.audit.Run(auditCtx) })
	}
	for _, c := range loops {
		g.Go(func() error {
			if err := c.Run(ctx); err != nil {
				return fmt.Errorf("controller %s: %w", c.Name(), err)
			}
			return nil
		})
	}
	g.Go(func() error { return tendCollector(ctx) })
	g.Go(func() error { return s.keepHouse(ctx, system, creds) })
	g.Go(func() error { return s.keepSealed(ctx, node, keys) })
	s.url = reach.local
	close(s.ready)
	return g.Wait()
}

// openAudit opens the audit log; there is none without a path.
func (s *Server) openAudit() (*audit.Log, error) {
	if s.o.AuditPath == "" {
		return nil, nil
	}
	return audit.Open(audit.Options{Path: s.o.AuditPath, MaxSize: s.o.AuditMaxSize, MaxBackups: s.o.AuditMaxBackups, Logger: s.o.Logger})
}

// keepHouse removes old Events and tokens, and renews certificates. What fails
// is tried again the next time.
func (s *Server) keepHouse(ctx context.Context, c *registry.Client, creds *auth.Credentials) error {
	events, certificates := time.NewTicker(eventsEvery), time.NewTicker(certificatesEvery)
	defer events.Stop()
	defer certificates.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-events.C:
			if err := c.ExpireEvents(ctx); err != nil && ctx.Err() == nil {
				s.o.Logger.Warn("remove old events", "error", err)
			}
		case <-certificates.C:
			if err := jointoken.Prune(ctx, c, time.Now()); err != nil && ctx.Err() == nil {
				s.o.Logger.Warn("remove expired join tokens", "error", err)
			}
			if err := creds.Renew(); err != nil {
				s.o.Logger.Error("renew certificates", "error", err)
			}
		}
	}
}

// unwrapOp drops the words that net puts before what is wrong.
func unwrapOp(err error) error {
	var op *net.OpError
	if errors.As(err, &op) {
		return op.Err
	}
	return err
}
