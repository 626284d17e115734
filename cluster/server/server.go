// Package server is a member of the control plane: it opens the store, puts the
// API in front of it, and runs the reconcilers and the scheduler while it leads.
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
//	images/            the images that namespaces have uploaded; see imagestore
//	metrics/           the history of metrics, and the alerts that fire; not in backups
//	admin.kubeconfig   for people
//	remote.kubeconfig  the same for other machines, if admin.kubeconfig names loopback
//	node.kubeconfig    for node agents that join
//	joining            present until a server that joins has been added
//	restoring          present until a restore is complete
//	node-name          the name of Options.LocalNode
package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cluster/agents"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/apiserver"
	"github.com/writ-dev/writ/cluster/atomicfile"
	"github.com/writ-dev/writ/cluster/audit"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/imagestore"
	"github.com/writ-dev/writ/cluster/internal/membership"
	"github.com/writ-dev/writ/cluster/internal/transfer"
	"github.com/writ-dev/writ/cluster/metrics"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/seal"
	"github.com/writ-dev/writ/cluster/store"
)

const (
	// openTime bounds the opening of the store, which reads the whole log.
	openTime = 2 * time.Minute
	// These pace the housekeeping.
	eventsEvery       = time.Minute
	certificatesEvery = time.Hour
	membersEvery      = 500 * time.Millisecond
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
	// Join is the URL of a server whose cluster this one joins, with JoinToken.
	Join, JoinToken string
	// Servers are the present host:ports of the servers, for members that have moved.
	Servers []string
	// ElectionTimeout and SnapshotBytes are those of consensus.Options.
	ElectionTimeout time.Duration
	SnapshotBytes   int64
	// CertFile and KeyFile are those of auth.Options.
	CertFile, KeyFile string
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
	// They are created again for each term in which this server leads.
	Loops []func(controller.Env) (*controller.Controller, error)
	// Hooks answers below /hooks/, and finds out by itself who asks; it may be
	// nil.
	Hooks http.Handler
	// Metrics are shown at /metrics, besides the process's own; it may be nil.
	Metrics *metrics.Set
	// Monitoring configures the history of metrics and the delivery of alerts.
	Monitoring MonitoringOptions
	// Logger may be nil.
	Logger *slog.Logger
}

// Companion is who the Loops of Options are: they may do everything, and what
// they write is Writ's, as if somebody had applied it.
var Companion = registry.User{Name: "system:writ:companion", Groups: []string{auth.GroupMasters}, Manager: api.ManagerApply}

// Server is one member of a control plane.
type Server struct {
	o          Options
	ready      chan struct{}
	localNode  string     // set before ready is closed
	url        string     // set before ready is closed
	advertised string     // set before ready is closed
	audit      *audit.Log // set by Run; may be nil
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
	if (o.Join == "") != (o.JoinToken == "") {
		return nil, errors.New("--join and --token must be used together; 'writ token create --server' prints both")
	}
	if (o.CertFile == "") != (o.KeyFile == "") {
		return nil, errors.New("--tls-cert-file and --tls-key-file must be used together")
	}
	if o.ElectionTimeout != 0 && (o.ElectionTimeout < 100*time.Millisecond || o.ElectionTimeout > 5*time.Second) {
		return nil, fmt.Errorf("--election-timeout must be from 100ms to 5s, got %s", o.ElectionTimeout)
	}
	if err := o.Monitoring.Validate(); err != nil {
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

// AdvertisedURL returns the API's address for other machines, once Ready is closed.
func (s *Server) AdvertisedURL() string { return s.advertised }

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
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("listen on %s: %w; use --listen :PORT or one of this machine's addresses; %s", s.o.Listen, unwrapOp(err), api.HintMovedServers)
	}
	if err != nil {
		return fmt.Errorf("listen on %s: %w", s.o.Listen, unwrapOp(err))
	}
	defer func() { _ = listener.Close() }() // Serve has closed it unless it was never reached

	if s.audit, err = s.openAudit(); err != nil {
		return err
	}
	r := reachable(listener.Addr()).withNames(s.o)
	if len(s.o.Servers) > 0 && !slices.Contains(s.o.Servers, strings.TrimPrefix(r.nodes, "https://")) {
		s.o.Logger.Warn("this server's address is not in --servers; correct that list or --advertise, or remove an outdated one", "address", r.nodes)
	}
	p, err := s.openParts(ctx, r)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	defer func() { err = errors.Join(err, p.node.Close()) }()
	return s.serve(ctx, listener, p)
}

// parts are what a running server is made of.
type parts struct {
	reach    reach
	keys     *seal.Ring
	state    *store.Store
	node     *consensus.Node
	creds    *auth.Credentials
	peers    *membership.Peers
	registry *registry.Registry
	// listed are the servers in the kubeconfigs.
	listed []string
}

// openParts opens the store. Its lock also guards the credentials, so they come after.
func (s *Server) openParts(ctx context.Context, r reach) (*parts, error) {
	if err := s.checkRestoreFinished(); err != nil {
		return nil, err
	}
	joining, err := membership.Join{Data: s.o.Data, PKIDir: s.pkiDir(), RaftDir: s.raftDir(), Server: s.o.Join, Token: s.o.JoinToken}.Prepare(ctx)
	if err != nil {
		return nil, err
	}
	p := &parts{reach: r, state: store.New(store.Options{}), peers: &membership.Peers{Addresses: s.o.Servers}}
	if p.keys, err = s.openKeys(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, openTime)
	defer cancel()
	p.node, err = consensus.Open(ctx, consensus.Options{
		Dir: s.raftDir(), Store: p.state, Keys: p.keys, FromBackup: s.o.FromBackup, Logger: s.o.Logger.With("component", "raft"),
		Address: strings.TrimPrefix(r.nodes, "https://"), Network: p.peers, Join: joining, ElectionTimeout: s.o.ElectionTimeout,
		SnapshotBytes: s.o.SnapshotBytes,
	})
	if err != nil {
		return nil, err
	}
	atomicfile.RemoveLeftovers(s.o.Data)
	atomicfile.RemoveLeftovers(s.pkiDir())
	if p.registry, err = registry.New(registry.Options{Store: p.state, Proposer: p.node, Logger: s.o.Logger}); err == nil {
		err = s.openCredentials(p)
	}
	if err != nil {
		return nil, errors.Join(err, p.node.Close())
	}
	return p, nil
}

func (s *Server) pkiDir() string { return filepath.Join(s.o.Data, "pki") }

func (s *Server) openCredentials(p *parts) (err error) {
	if _, err := os.Stat(s.pkiDir()); err != nil && len(p.node.Members()) > 1 {
		return fmt.Errorf("%w; copy that directory from another server", err)
	}
	p.creds, err = auth.Open(auth.Options{
		Dir: s.pkiDir(), Hosts: append(p.reach.hosts, api.APIServiceIP, "kubernetes.default.svc.cluster.local"),
		CertFile: s.o.CertFile, KeyFile: s.o.KeyFile,
	})
	if err != nil {
		return err
	}
	p.peers.Configure(p.creds.PeerTLS())
	return s.updateKubeconfigs(p)
}

// serve runs everything in front of and behind an open store.
func (s *Server) serve(ctx context.Context, l net.Listener, p *parts) error {
	nodes := agents.New(p.registry.As(registry.System), p.creds.NodeTLS())
	defer nodes.Close()
	volumes := transfer.Volumes{System: p.registry.As(registry.System), Agents: nodes}
	defer p.peers.Close()
	images := imagestore.New(s.o.Data, p.registry.As(registry.System))
	member := membership.New(membership.Options{
		Images: images,
		Data:   s.o.Data, RaftDir: s.raftDir(), Node: p.node, Store: p.state, Peers: p.peers, Credentials: p.creds,
		System: p.registry.As(registry.System), ElectionTimeout: s.o.ElectionTimeout, Version: s.o.Version, Logger: s.o.Logger,
		WriteVolumes: volumes.WriteBackup,
	})
	nodeHealth := apiserver.Route{Pattern: "GET " + api.PathNodeHealth, Serve: nodes.ServeHealth, AdminOnly: true}
	front, err := apiserver.New(apiserver.Options{
		Registry: p.registry, Credentials: p.creds, Version: s.o.Version, Audit: s.audit,
		AdvertiseURL: p.reach.nodes, Hooks: s.o.Hooks, Metrics: s.o.Metrics, Logger: s.o.Logger.With("component", "api"),
		Wrap: member.Wrap, Routes: append(append(member.Routes(), nodeHealth), volumes.Routes()...), CollectMetrics: member.CollectMetrics,
	})
	if err != nil {
		return err
	}
	front.ServeImages(images, member.ReplicateImage)
	monitor, err := s.openMonitoring(p, nodes)
	if err != nil {
		return err
	}
	defer monitor.Close()
	front.ServeMonitoring(monitor)
	g, ctx := errgroup.WithContext(ctx)
	// The API stops after the handover, and the audit log after the last request.
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	auditing, stopAuditing := context.WithCancel(context.WithoutCancel(ctx))
	g.Go(func() error {
		defer stopServing()
		defer member.StepDown()
		select {
		case <-p.node.Done():
		case <-ctx.Done():
		}
		return p.node.Err()
	})
	g.Go(func() error {
		defer stopAuditing()
		return front.Serve(serving, l)
	})
	if s.audit != nil {
		g.Go(func() error { return s.audit.Run(auditing) })
	}
	g.Go(func() error {
		return member.Lead(ctx,
			func(ctx context.Context) error { return s.prepareTerm(ctx, p) },
			func(ctx context.Context) error { return s.runControllers(ctx, p) })
	})
	g.Go(func() error { return member.Run(ctx) })
	g.Go(func() error { return member.SyncImages(ctx) })
	g.Go(func() error { return tendCollector(ctx, p.node) })
	renew := func() error { return errors.Join(p.creds.Renew(), s.writeRemoteKubeconfig(p.reach)) }
	g.Go(func() error { return s.repeatTask(ctx, certificatesEvery, "renew certificates", renew) })
	g.Go(func() error { return s.keepSealed(ctx, p.node, p.keys) })
	if member.AwaitReady(ctx) {
		update := func() error { return s.updateKubeconfigs(p) }
		_ = update() // the task retries and logs
		g.Go(func() error { return s.repeatTask(ctx, membersEvery, "update the kubeconfigs", update) })
		g.Go(func() error { return monitor.Run(ctx) })
		s.url, s.advertised = p.reach.local, p.reach.nodes
		close(s.ready)
	}
	return g.Wait()
}

// repeatTask runs a task periodically until ctx ends, and logs its errors.
func (s *Server) repeatTask(ctx context.Context, interval time.Duration, name string, task func() error) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(interval):
		}
		if err := task(); err != nil && ctx.Err() == nil {
			s.o.Logger.Error(name, "error", err)
		}
	}
}

// openAudit opens the audit log; there is none without a path.
func (s *Server) openAudit() (*audit.Log, error) {
	if s.o.AuditPath == "" {
		return nil, nil
	}
	return audit.Open(audit.Options{Path: s.o.AuditPath, MaxSize: s.o.AuditMaxSize, MaxBackups: s.o.AuditMaxBackups, Logger: s.o.Logger})
}

// unwrapOp drops the words that net puts before what is wrong.
func unwrapOp(err error) error {
	var op *net.OpError
	if errors.As(err, &op) {
		return op.Err
	}
	return err
}
