// Package nodeagent runs the pods of one node: it registers the node, watches
// what is bound to it, hands each pod to a worker (nodeagent/pod), and keeps
// the node's network and names (nodeagent/internal/network, nodeagent/internal/dns) at what the
// cluster granted.
//
// Invariants: a pod's containers start only after its grants are in the packet
// rules and in its DNS view, and are asked to end only after nobody is sent to
// them any more; rules are always the whole of the grants known, so that a lost
// watch leaves no stale edge behind; when the server is away, pods go on and
// nothing new is granted. The agent decides nothing about who may use what: it
// knows addresses, not declarations.
//
// Run returns when its context ends, with every pod stopped. Should the
// process die instead, the kernel takes network, rules and containers with it.
// With Options.KeepPods they stay in both cases, and the next Run adopts them,
// unless the context's cause is ErrShutdown.
package nodeagent

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/console"
	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
	"github.com/writ-dev/writ/nodeagent/internal/localvolume"
	"github.com/writ-dev/writ/nodeagent/internal/logarchive"
	"github.com/writ-dev/writ/nodeagent/internal/logs"
	"github.com/writ-dev/writ/nodeagent/internal/network"
	"github.com/writ-dev/writ/nodeagent/pod"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// LongestStopGrace is the most that a pod may take to stop unless Options.StopGrace is set.
const LongestStopGrace = pod.StatefulStopGrace

// Options configure an agent. Name, Client, Runtime, Dir and TLS are required.
type Options struct {
	// Name is the node's.
	Name   string
	Client api.Client
	// Runtime stays the caller's: close it after Run.
	Runtime runtime.Runtime
	// Dir holds the pods' logs and volumes.
	Dir string
	// HistoryDir holds the logs and the traffic counts instead; Dir when empty.
	HistoryDir string
	// VolumeDir holds persistent volumes; Dir/persistent-volumes when empty.
	VolumeDir string
	// TLS is how the node serves logs: its certificate, and in ClientCAs the
	// cluster's authority.
	TLS *tls.Config
	// CA is the cluster's certificate authority, in PEM. Pods get API credentials
	// if it is set and Client is a pod.TokenIssuer.
	CA string
	// Address is where other nodes and the server reach this node; 127.0.0.1 when zero.
	Address netip.Addr
	// MTU is that of pods; the default fits the interface that has Address.
	MTU int
	// Listen is where logs are served; Address and any port when empty.
	Listen string
	// Publish is the address on which node ports, LoadBalancer Services and
	// Ingresses are published; Address when empty. For 0.0.0.0, or a public address that
	// no interface has, the ports listen on all addresses. See [CheckPublishAddress].
	Publish string
	// HTTPPort and HTTPSPort are where Ingresses are served. The default is the
	// first available of 80, 8080 and any port, and of 443, 8443 and any port.
	HTTPPort, HTTPSPort uint16
	// FixedPorts makes Ingresses and LoadBalancer Services wait for a port that another
	// program holds, instead of taking the next one.
	FixedPorts bool
	// Ports, if set, keeps the ports of Ingresses and LoadBalancer Services between runs.
	Ports PortMemory
	// YieldsPorts is for a temporary cluster beside others on one machine. A node port, HTTPPort or
	// HTTPSPort that is taken moves to any free port, and Ingresses leave their default ports
	// alone. Ports learns each open node port, under [NameNodePort].
	YieldsPorts bool
	// DiscountsResume is for a cluster that its user stops and resumes. The start of a container
	// that ran under an earlier agent then does not count as a restart.
	DiscountsResume bool
	// Proxies are those in front of Ingresses. It may be nil.
	Proxies *Proxies
	// APIAddress is the API server's host:port, for pods that depend on the API.
	APIAddress string
	// DNSServer resolves external names; the default is the host's resolver.
	DNSServer netip.AddrPort
	// MaxPods is what the node offers; 110 when 0.
	MaxPods int
	// KeepPods leaves pods running when the context of Run ends, for the next
	// agent to adopt. It has no effect unless Runtime is a runtime.Durable.
	// If the program calls Init, DNS, egress and published ports keep working too.
	KeepPods bool
	// ShutdownTimeout bounds the stop of all pods after ErrShutdown;
	// DefaultShutdownTimeout when 0.
	ShutdownTimeout time.Duration
	// ReservedMemory is kept from pods, in bytes. When 0 it depends on the size
	// of the machine; when negative, nothing is reserved.
	ReservedMemory int64
	// LogMaxBytes bounds the archive of compressed logs; 1 GiB when 0.
	LogMaxBytes int64
	// Logger may be nil.
	Logger *slog.Logger

	// reclaimWarmUp replaces defaultWarmUp in tests.
	reclaimWarmUp time.Duration
}

// agent is a running node agent.
type agent struct {
	o        Options
	log      *slog.Logger
	networks api.Networks

	fabric    *network.Fabric
	plane     *dataplane.Client
	logs      *logs.Store
	archive   *logarchive.Archive
	consoles  console.Set
	pods      *podSet
	grants    *grantTable
	programs  *programmer
	services  *serviceTable
	peers     *peerTable
	publisher *publisher
	events    *recorder
	node      *node
	volumes   *localvolume.Manager
	meter     *meter
	ledger    *ledger
	requests  requestTotals
}

// Run runs the agent until ctx ends or something it cannot do without fails.
func Run(ctx context.Context, o Options) error {
	o, err := o.withDefaults()
	if err != nil {
		return fmt.Errorf("node agent: %w", err)
	}
	a := &agent{o: o, log: o.Logger}
	options := network.Options{Logger: o.Logger, Address: o.Address, MTU: o.MTU}
	if o.KeepPods {
		options.Pin = o.networkPin()
	}
	if a.fabric, err = network.Open(options); err != nil {
		return fmt.Errorf("node agent: open network: %w", err)
	}
	err = a.run(ctx)
	if isShutdown(ctx) {
		err = errors.Join(err, a.stopUnknownPods(ctx))
	}
	if err = errors.Join(err, a.closeNetwork(ctx)); err != nil {
		return fmt.Errorf("node agent: %w", err)
	}
	return nil
}

func (o Options) withDefaults() (Options, error) {
	if o.Name == "" || o.Client == nil || o.Runtime == nil || o.Dir == "" || o.TLS == nil {
		return o, errors.New("nodeagent: Name, Client, Runtime, Dir and TLS are required")
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.MTU != 0 && (o.MTU < 576 || o.MTU > 65000) {
		return o, fmt.Errorf("the MTU must be from 576 to 65000, got %d", o.MTU)
	}
	if _, durable := o.Runtime.(runtime.Durable); !durable {
		o.KeepPods = false
	}
	if o.VolumeDir == "" {
		o.VolumeDir = filepath.Join(o.Dir, "persistent-volumes")
	}
	if !o.Address.IsValid() {
		o.Address = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	if o.Listen == "" {
		o.Listen = netip.AddrPortFrom(o.Address, 0).String()
	}
	if o.Publish == "" {
		o.Publish = o.Address.String()
	}
	if o.MaxPods <= 0 {
		o.MaxPods = 110
	}
	// Runtimes mount volumes from these.
	var dirErr, volumeErr error
	o.Dir, dirErr = filepath.Abs(o.Dir)
	o.HistoryDir = cmp.Or(o.HistoryDir, o.Dir)
	o.VolumeDir, volumeErr = filepath.Abs(o.VolumeDir)
	return o, errors.Join(dirErr, volumeErr)
}

// run opens what can fail at once, then starts every part and waits for them.
// The workers are waited for last, while nothing else runs any more.
func (a *agent) run(ctx context.Context) error {
	var err error
	if a.logs, err = logs.Open(filepath.Join(a.o.HistoryDir, "logs"), logs.Options{}); err != nil {
		return err
	}
	a.archive = a.newLogArchive()
	logListener, err := net.Listen("tcp", a.o.Listen)
	if err != nil {
		return fmt.Errorf("listen for API server requests: %w; check --address and --port", err)
	}
	defer logListener.Close()
	if a.plane, err = a.openDataPlane(); err != nil {
		return err
	}

	a.createParts(logListener.Addr())
	if err := a.node.reserveMemory(); err != nil {
		return err
	}
	if err := a.node.register(ctx); err != nil {
		if errors.Is(err, context.Canceled) {
			return nil
		}
		return err
	}
	if err := a.applyNetworks(); err != nil {
		return err
	}
	return a.runParts(ctx, logListener)
}

// runParts runs the parts until one fails, or until request has ended and the pods
// that must stop have stopped.
func (a *agent) runParts(request context.Context, logListener net.Listener) error {
	running, cancel := context.WithCancelCause(context.WithoutCancel(request))
	defer cancel(nil)
	g, ctx := errgroup.WithContext(running)
	g.Go(func() error {
		a.stopPodsAfter(ctx, request)
		cancel(context.Cause(request))
		return nil
	})

	for _, part := range []func(context.Context) error{
		a.node.heartbeat, a.node.watchRuntime, a.events.run, a.programs.run, a.afterFirstProgram(a.watchRefusals), a.services.run, a.publisher.run, a.volumes.Run, a.pods.run,
		a.peers.run, a.afterFirstProgram(a.peers.watchLiveness), a.reportApplied, a.afterFirstProgram(a.watchTraffic), a.afterFirstProgram(a.restoreEgress),
		func(ctx context.Context) error { return a.serveLogs(ctx, logListener) }, a.archiveLogs,
		func(ctx context.Context) error { return a.follow(ctx, api.GrantKind, a.grants.own, a.grants) },
		func(ctx context.Context) error {
			return a.follow(ctx, api.Node, api.ListOptions{FewBookmarks: true}, &a.peers.nodes)
		},
	} {
		g.Go(func() error { return part(ctx) })
	}
	err := g.Wait()
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// createParts makes the agent's parts; served is where the server reaches it.
func (a *agent) createParts(served net.Addr) {
	a.ledger = &ledger{
		readEdges: a.fabric.CollectTraffic, readExternal: a.plane.CollectTraffic,
		owners: edgeOwners{}, since: time.Now(), accounts: map[string]api.Traffic{},
		path: filepath.Join(a.o.HistoryDir, "traffic.json"), log: a.log,
		inherited: a.fabric.ListInheritedTraffic(),
	}
	if err := a.ledger.load(); err != nil {
		a.log.Warn("reset traffic counts", "error", err.Error())
	}
	a.events = newRecorder(a.o.Client, a.o.Name, a.log)
	a.meter = &meter{machine: inspectUsage, containers: a.o.Runtime.Usage}
	a.node = &node{o: a.o, logs: served, log: a.log, tunnel: a.fabric.TunnelEndpoint(), renewNow: newSignal()}
	a.services = newServiceTable(a)
	a.volumes = localvolume.New(a.o.Client, a.o.Name, a.o.VolumeDir, a.log)
	a.volumes.KeepRecords(filepath.Join(a.o.Dir, "volume-records"))
	a.pods = newPodSet(a)
	a.grants = newGrantTable(a.o.Client, a.o.Name)
	a.publisher = newPublisher(a)
	a.peers = &peerTable{a: a, wake: newSignal(), warned: map[string]string{}}
	a.peers.nodes.changed = func() { a.peers.wake.raise(); a.publisher.wake.raise() }
	a.programs = newProgrammer(a)
	// Pods and grants are what rules are made of.
	a.grants.changed, a.pods.changed = a.programs.poke, a.programs.poke
}

// afterFirstProgram delays a part until the pods and grants are known.
func (a *agent) afterFirstProgram(part func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := a.programs.settle(ctx); err != nil {
			return err
		}
		return part(ctx)
	}
}
