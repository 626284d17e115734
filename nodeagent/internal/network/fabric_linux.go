package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
)

// Fabric is the network of one node. All methods are safe for concurrent use.
type Fabric struct {
	log *slog.Logger
	// thread is in the node's namespace, and host in the machine's.
	thread, host *thread
	route        *netlink.Handle
	rules        *rules
	tracks       *tracker
	tunnel       tunnel
	pin          string
	adopted      bool
	// inherited has the counters of an adopted network at its adoption.
	inherited map[Edge]Count

	mu     sync.Mutex // guards what follows
	closed bool
	serial uint64
	pods   map[string]*attachment
	owner  map[netip.Addr]string
}

// attachment is a pod on the fabric.
type attachment struct {
	ip    netip.Addr
	name  string
	index int
	// unclaimed marks an adopted link until Attach is called for it.
	unclaimed bool
}

// Open makes the node's network namespace and loads the rules, which refuse
// everything, or adopts the network at Options.Pin. The caller must Close it.
func Open(o Options) (*Fabric, error) { return openOnHost(o, func() error { return nil }) }

// openOnHost is Open with the host's network in the namespace that enterHost enters.
func openOnHost(o Options, enterHost func() error) (_ *Fabric, err error) {
	f := &Fabric{log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), pin: o.Pin, pods: map[string]*attachment{}, owner: map[netip.Addr]string{}}
	if f.host, err = startThreadIn(enterHost); err != nil {
		return nil, err
	}
	if o.Pin == "" {
		f.thread, err = startThread()
	} else {
		f.thread, err = startThreadIn(func() (err error) { f.adopted, err = enterPinned(o.Pin); return err })
	}
	if err != nil {
		f.host.stop()
		return nil, err
	}
	if err = f.setUp(); err == nil {
		err = f.openTunnel(o)
	}
	if err != nil {
		return nil, errors.Join(err, f.close(f.adopted))
	}
	return f, nil
}

func (f *Fabric) setUp() error {
	var err error
	err = f.thread.do(func() error {
		if err := nodeSysctls(); err != nil {
			return err
		}
		f.route, err = netlink.NewHandle(unix.NETLINK_ROUTE)
		return err
	})
	if err != nil {
		return fmt.Errorf("set up network namespace: %w", err)
	}
	if err := f.loopback(); err != nil {
		return fmt.Errorf("set up loopback: %w", err)
	}
	if f.tracks, err = newTracker(f.thread); err != nil {
		return fmt.Errorf("open connection tracking: %w", err)
	}
	if f.rules, err = loadRules(f.thread); err != nil {
		return fmt.Errorf("load packet rules: %w", err)
	}
	if !f.adopted {
		return f.SetNetworks(api.DefaultNetworks())
	}
	// The earlier process has reported these.
	_, _ = f.Refusals()
	_, _ = f.Observations()

	f.inherited, _ = f.CollectTraffic() // after an error, the next call returns these counts
	return f.adoptLinks()
}

// loopback brings lo up and gives it the gateway's address, which the node
// then answers for on every link.
func (f *Fabric) loopback() error {
	lo, err := f.route.LinkByName("lo")
	if err != nil {
		return err
	}
	if err := f.route.LinkSetUp(lo); err != nil {
		return err
	}
	return f.route.AddrReplace(lo, &netlink.Addr{IPNet: host(Gateway())})
}

// Close detaches every pod and gives the namespace back. The links and rules
// go with it. A pinned network that has pods stays as it is.
func (f *Fabric) Close() error { return f.close(f.pin != "" && len(f.attached()) > 0) }

func (f *Fabric) close(keep bool) error {
	f.mu.Lock()
	if f.closed {
		f.mu.Unlock()
		return nil
	}
	f.closed = true
	f.mu.Unlock()
	errs := []error{f.Prune(func(string) bool { return keep }), f.tunnel.close(keep)}
	if f.pin != "" && !keep {
		errs = append(errs, removePin(f.pin))
	}
	if f.rules != nil {
		errs = append(errs, f.rules.close())
	}
	if f.tracks != nil {
		f.tracks.close()
	}
	if f.route != nil {
		f.route.Close()
	}
	f.thread.stop()
	f.host.stop()
	return errors.Join(errs...)
}

func (f *Fabric) attached() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	uids := make([]string, 0, len(f.pods))
	for uid := range f.pods {
		uids = append(uids, uid)
	}
	return uids
}

// Attach connects a pod: it can answer the node's probes and ask for names,
// and reach what Program allows its address. An adopted pod keeps its link.
func (f *Fabric) Attach(ctx context.Context, p PodNet) error {
	if !p.IP.Is4() {
		return fmt.Errorf("attach pod %s: %q is not an IPv4 address", p.UID, p.IP)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if claimed, err := f.claimLink(p); claimed || err != nil {
		return err
	}
	a, err := f.reserve(p)
	if err != nil {
		return fmt.Errorf("attach pod %s: %w", p.UID, err)
	}
	if err := f.connect(ctx, p, a); err != nil {
		f.release(p.UID)
		return fmt.Errorf("attach pod %s: %w", p.UID, errors.Join(err, f.disconnect(a)))
	}
	f.log.Info("attached pod to network", "pod", p.UID, "ip", p.IP.String(), "link", a.name)
	return nil
}

// reserve takes the address for the pod.
func (f *Fabric) reserve(p PodNet) (*attachment, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil, errClosed
	}
	if f.pods[p.UID] != nil {
		return nil, errors.New("already attached")
	}
	if other, ok := f.owner[p.IP]; ok {
		return nil, fmt.Errorf("address %s belongs to pod %s", p.IP, other)
	}
	f.serial++
	a := &attachment{ip: p.IP, name: fmt.Sprintf("w%x", f.serial)}
	f.pods[p.UID], f.owner[p.IP] = a, p.UID
	return a, nil
}

func (f *Fabric) release(uid string) *attachment {
	f.mu.Lock()
	defer f.mu.Unlock()
	a := f.pods[uid]
	if a != nil {
		delete(f.pods, uid)
		delete(f.owner, a.ip)
	}
	return a
}

// connect makes the veth pair. The pod's end is born in the pod's namespace.
// The rules know the link before it comes up.
func (f *Fabric) connect(ctx context.Context, p PodNet, a *attachment) error {
	// A new holder of an address must not inherit its predecessor's flows.
	if err := f.tracks.forget(p.IP); err != nil {
		return err
	}
	inside, err := podHandle(p.NetNS)
	if err != nil {
		return err
	}
	defer inside.Close()
	veth := &netlink.Veth{
		Name: a.name, MTU: f.tunnel.mtu, HardwareAddr: hardware(0, a.ip),
		PeerName:         podLink,
		PeerHardwareAddr: hardware(1, a.ip),
		PeerNamespace:    netlink.NsFd(p.NetNS),
	}
	if err := f.route.LinkAdd(veth); err != nil {
		return fmt.Errorf("create veth: %w", err)
	}
	link, err := f.route.LinkByName(a.name)
	if err != nil {
		return err
	}
	f.mu.Lock()
	a.index = link.Attrs().Index
	f.mu.Unlock()
	if err := f.programSources(); err != nil {
		return err
	}
	if err := f.nodeSide(link, a.ip); err != nil {
		return fmt.Errorf("set up the node's end: %w", err)
	}
	if err := podSide(inside, a.ip); err != nil {
		return fmt.Errorf("set up the pod's end: %w", err)
	}
	return errors.Join(f.route.LinkSetAlias(link, p.UID), awaitCarrier(ctx, f.route, a.name), awaitCarrier(ctx, inside, podLink))
}

// Detach removes a pod from the fabric. ErrNotAttached if it is not there.
func (f *Fabric) Detach(uid string) error {
	a := f.release(uid)
	if a == nil {
		return fmt.Errorf("detach pod %s: %w", uid, ErrNotAttached)
	}
	if err := f.disconnect(a); err != nil {
		return fmt.Errorf("detach pod %s: %w", uid, err)
	}
	f.log.Info("detached pod from network", "pod", uid, "ip", a.ip.String())
	return nil
}

// disconnect undoes what connect did so far. The kernel may have been faster:
// a pair goes when the pod's namespace goes.
func (f *Fabric) disconnect(a *attachment) error {
	return errors.Join(f.programSources(), f.removeLink(a.name), f.tracks.forget(a.ip))
}

// removeLink removes a link if it exists.
func (f *Fabric) removeLink(name string) error {
	link, err := f.route.LinkByName(name)
	if err == nil {
		err = f.route.LinkDel(link)
	}
	if err != nil && !errors.Is(err, unix.ENODEV) && !errors.As(err, new(netlink.LinkNotFoundError)) {
		return fmt.Errorf("remove link %s: %w", name, err)
	}
	return nil
}

// Program makes s what the fabric allows.
func (f *Fabric) Program(s State) error {
	gone, err := f.rules.program(s)
	if err != nil {
		return fmt.Errorf("program network: %w", err)
	}
	if err := f.tracks.forgetBackends(gone); err != nil {
		return fmt.Errorf("program network: %w", err)
	}
	return nil
}

// AwaitAnswers waits, for a pod that gets no new connections any more, until those
// that others have just made over TCP have ended: who connected a moment ago is
// about to ask, and a server that ends would answer with a reset. Connections
// older than recent are not waited for.
func (f *Fabric) AwaitAnswers(ctx context.Context, ip netip.Addr, recent time.Duration) error {
	pause := sleep.NewBackoff(time.Millisecond, 100*time.Millisecond)
	for {
		serves, err := f.tracks.serves(ip, time.Now().Add(-recent))
		if err != nil {
			return fmt.Errorf("look for connections to %s: %w", ip, err)
		}
		if !serves {
			return nil
		}
		if !pause.Wait(ctx) {
			return ctx.Err()
		}
	}
}

// Counters returns the traffic of every programmed edge.
func (f *Fabric) Counters() (map[Edge]Count, error) { return f.rules.readCounters(f.rules.sets.edges) }

// Refusals returns what was refused since the last call. It costs a dump of a
// set that is nearly empty; call it a few times a second.
func (f *Fabric) Refusals() ([]Refusal, error) { return f.rules.readAttempts(f.rules.sets.refused) }

// Observations is like Refusals, for the connections that only State.Observed
// allowed.
func (f *Fabric) Observations() ([]Refusal, error) {
	return f.rules.readAttempts(f.rules.sets.observed)
}

func writeSysctl(path, value string) error {
	return os.WriteFile("/proc/sys/net/"+path, []byte(value), 0o644)
}
