// Package server runs one member of a Writ control plane: the replicated store, the
// HTTPS API and, while the member is the leader, the controllers and the scheduler. It
// does not include a node agent, so it runs no pods by itself.
//
// Create a [Server] with [New], call [Server.Run], and wait for [Server.Ready]. Then
// connect to it with package cluster/client and the file at [Server.AdminKubeconfig].
// [BackupFile], [Recover] and [PruneKeys] work on a server's files, for backups,
// disaster recovery and key rotation.
//
// The package only assembles the components. The built-in ones use the registry in
// process, with the system identity, and all other clients use HTTPS. If any component
// fails, the whole server stops and Run returns the error.
//
// # Data directory
//
// [Options.Data] holds these files:
//
//	raft/              the Raft log and snapshots, encrypted; locked while the server runs
//	encryption.key     their encryption keys, unless Options.EncryptionKeyFile is set
//	pki/               the certificate authority and the certificates that it issued
//	images/            the images that were uploaded to namespaces
//	metrics/           the metrics history and the firing alerts; not in backups
//	admin.kubeconfig   the administrator's kubeconfig
//	remote.kubeconfig  the same for other machines, if admin.kubeconfig uses loopback
//	node.kubeconfig    the kubeconfig with which node agents join
//	joining            present until a joining server has been added to the cluster
//	restoring          present until a restore is complete
//	node-name          the stored name of Options.LocalNode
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
	"sync"
	"syscall"
	"time"

	"github.com/writ-dev/writ/cluster/alerting"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/apiserver"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/agents"
	"github.com/writ-dev/writ/cluster/internal/audit"
	"github.com/writ-dev/writ/cluster/internal/imagestore"
	"github.com/writ-dev/writ/cluster/internal/issuance"
	"github.com/writ-dev/writ/cluster/internal/membership"
	"github.com/writ-dev/writ/cluster/internal/transfer"
	"github.com/writ-dev/writ/cluster/metrics"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/seal"
	"github.com/writ-dev/writ/internal/sleep"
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
	// Data is the directory that holds the cluster's state. It is created if it does
	// not exist.
	Data string
	// Namespace is the namespace that [Server.AdminKubeconfig] selects. Empty means "default".
	Namespace string
	// Listen is the TCP address of the API, as host:port. Port 0 picks a free port.
	Listen string
	// Advertise is the host or host:port at which nodes reach the API. The default is
	// the address of Listen or, if its host is unspecified, one of this machine's
	// addresses.
	Advertise string
	// CertificateNames are extra DNS names and IP addresses of the API's certificate.
	CertificateNames []string
	// NodeGracePeriod is how long a node may miss heartbeats before it is considered
	// unreachable. The default is the duration of its Lease.
	NodeGracePeriod time.Duration
	// Join is the URL of a server whose cluster this server joins, and JoinToken
	// authorizes it. Set both or neither.
	Join, JoinToken string
	// Servers lists the current host:port of each server, for a cluster whose members
	// have changed their addresses. See ParseServers.
	Servers []string
	// ElectionTimeout is the Raft election timeout, from 100ms to 5s. The default is
	// 500ms.
	ElectionTimeout time.Duration
	// SnapshotBytes is how much the Raft log may grow before the next snapshot. The
	// default is 128 MiB. If half the size of the state is larger, that is used.
	SnapshotBytes int64
	// CertFile and KeyFile are an optional serving certificate from another CA, and
	// its key. It is served to clients that request one of its DNS names, unless the
	// API's own certificate has that name. Set both or neither.
	CertFile, KeyFile string
	// EncryptionKeyFile is an existing file with the keys that encrypt the Raft log
	// and snapshots at rest. The default is encryption.key in Data, which is created
	// for a new cluster.
	EncryptionKeyFile string
	// FromBackup indicates that Data was restored from a backup. Revisions then skip
	// far ahead, so that clients that observed later revisions relist.
	FromBackup bool
	// AuditPath is the path of the audit log. If it is empty, auditing is disabled.
	AuditPath string
	// AuditMaxSize is the size in bytes at which the audit log is rotated. The default
	// is 100 MiB.
	AuditMaxSize int64
	// AuditMaxBackups is the number of rotated audit logs to keep. The default is 10.
	AuditMaxBackups int
	// LocalNode, if set, names a node whose agent runs in the server's process. The
	// status that it reported in an earlier run is reset at startup. Because volumes
	// are tied to the name, the first name is stored in Data and reused; see
	// Server.LocalNode.
	LocalNode string
	// Observe makes observe mode the default for namespaces: undeclared connections
	// are allowed and recorded. The setting is not stored.
	Observe bool
	// ProposeNodePort, if set, returns the node port to try first for a port of a Service, or 0.
	// It is also called for dry runs.
	ProposeNodePort func(service object.Key, port int32) int32
	// BalancerSeed, if set, makes the cluster IP of a LoadBalancer Service depend only on the seed
	// and the Service's name. A node on loopback derives the Service's address from that IP.
	BalancerSeed string
	// Networks are the cluster's address ranges, which are stored. A zero range keeps
	// the stored one, or else the default.
	Networks api.Networks
	// Version is the version of Writ that the API reports.
	Version string
	// Loops create additional controllers, which run alongside the built-in ones as
	// the user Companion. They are called again for each term in which this server is
	// the leader.
	Loops []func(controller.Env) (*controller.Controller, error)
	// Hooks, if not nil, handles requests below /hooks/. It must authenticate them
	// itself.
	Hooks http.Handler
	// Metrics, if not nil, are served at /metrics in addition to the process's own.
	Metrics *metrics.Set
	// Monitoring configures the history of metrics and the delivery of alerts.
	Monitoring MonitoringOptions
	// ACME turns on automatic certificates for Ingresses.
	ACME ACMEOptions
	// Logger receives the server's logs. If it is nil, they are discarded.
	Logger *slog.Logger
}

// Companion is the user that [Options.Loops] run as. It has all permissions, and
// writes with the field manager [api.ManagerApply], as an apply does.
var Companion = registry.User{Name: "system:writ:companion", Groups: []string{auth.GroupMasters}, Manager: api.ManagerApply}

// Server is one member of a control plane. Create one with [New].
type Server struct {
	o          Options
	authority  issuance.Authority
	ready      chan struct{}
	localNode  string     // set before ready is closed
	url        string     // set before ready is closed
	advertised string     // set before ready is closed
	audit      *audit.Log // set by Run; may be nil
}

// New validates o and returns a Server, which does nothing until [Server.Run] is
// called.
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
	authority, err := o.ACME.loadAuthority()
	if err != nil {
		return nil, err
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Server{o: o, authority: authority, ready: make(chan struct{})}, nil
}

// Ready returns a channel that is closed when the API is serving. The channel is never
// closed if [Server.Run] fails before that, so wait for both.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// URL returns the base URL of the API. It is valid once [Server.Ready] is closed.
func (s *Server) URL() string { return s.url }

// AdvertisedURL returns the base URL of the API for other machines. It is valid once
// [Server.Ready] is closed.
func (s *Server) AdvertisedURL() string { return s.advertised }

// AdminKubeconfig returns the path of the administrator's kubeconfig.
func (s *Server) AdminKubeconfig() string { return filepath.Join(s.o.Data, "admin.kubeconfig") }

// NodeKubeconfig returns the path of the kubeconfig with which nodes join.
func (s *Server) NodeKubeconfig() string { return filepath.Join(s.o.Data, "node.kubeconfig") }

// Run serves until ctx is done, then shuts down and returns nil. It returns an error
// if the port is in use, the data directory is in use or was written by an
// incompatible version, or a component fails. Run may be called only once.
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
	// member is set by serve, before the API answers.
	member *membership.Member

	// kubeconfigMu guards the kubeconfig files and the fields below.
	kubeconfigMu sync.Mutex
	// listed are the servers in the kubeconfigs.
	listed []string
	// isAdminStale is set while replacing the administrator's kubeconfigs fails.
	isAdminStale bool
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
	p.registry, err = registry.New(registry.Options{
		Store: p.state, Proposer: p.node, ProposeNodePort: s.o.ProposeNodePort, BalancerSeed: s.o.BalancerSeed, Logger: s.o.Logger,
		ValidateMonitor: alerting.ValidateMonitor,
		ListServers:     func() map[string]int { return p.member.ListServers(context.Background()) }, // each request has a timeout
	})
	if err == nil {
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
	p.member = member
	nodeHealth := apiserver.Route{Pattern: "GET " + api.PathNodeHealth, Serve: nodes.ServeHealth, AdminOnly: true}
	front, err := apiserver.New(apiserver.Options{
		Registry: p.registry, Credentials: p.creds, Version: s.o.Version, Audit: s.audit,
		AdvertiseURL: p.reach.nodes, Hooks: s.o.Hooks, Metrics: s.o.Metrics, Logger: s.o.Logger.With("component", "api"),
		Wrap: member.Wrap, Routes: append(append(member.Routes(), nodeHealth, s.newRotateAdminRoute(p)), volumes.Routes()...),
		CollectMetrics: member.CollectMetrics, HasLeader: member.HasLeader,
	})
	if err != nil {
		return err
	}
	front.ServeImages(images, member.ReplicateImage)
	monitor, err := s.openMonitoring(p, nodes, member)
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
	g.Go(func() error { return member.TrackProtocols(ctx) })
	g.Go(func() error { return tendCollector(ctx, p.node) })
	renew := func() error { return s.renewCertificates(p) }
	g.Go(func() error { return s.repeatTask(ctx, certificatesEvery, "renew certificates", renew) })
	g.Go(func() error { return s.keepSealed(ctx, p.node, p.keys) })
	if member.AwaitReady(ctx) {
		member.CatchUp(ctx) // a server that has just joined may not know of a rotation yet
		update := func() error { return errors.Join(s.followAdminRotation(ctx, p, member), s.updateKubeconfigs(p)) }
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
		if !sleep.For(ctx, interval) {
			return nil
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
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}
