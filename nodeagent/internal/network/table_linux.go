package network

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Bounds of the table.
const (
	// kernelTimeout bounds every exchange with the kernel.
	kernelTimeout = 5 * time.Second
	// maxRefused is how many different refused targets are kept, refusedAge for
	// how long after the last attempt.
	maxRefused = 8192
	refusedAge = 10 * time.Minute
	// maxTraffic is the size that the kernel gives the traffic set.
	maxTraffic = 65535
	// ruleSize is more than the kernel's echo of a rule takes in the socket's buffer.
	ruleSize = 12 << 10
	// sendBuffer is what we ask for; an ordinary user gets less.
	sendBuffer = 16 << 20
)

// rules is the nftables table of the node.
type rules struct {
	thread *thread
	table  *nftables.Table
	sets   sets
	// balance picks the endpoints of Services, and reserved exempts addresses from egress.
	balance, reserved *nftables.Chain

	write sync.Mutex // serialises transactions and guards what follows
	w     *channel
	// content mirrors the programmed sets, and sizes the balancing rules; nil is unknown.
	content map[*nftables.Set]elements
	sizes   map[uint32]bool

	read sync.Mutex // serialises dumps and guards what follows
	r    *channel
	seen map[*nftables.Set]map[[keyLen]byte]uint64

	collect sync.Mutex // taken before read and write; guards what follows
	// collected is what CollectTraffic has returned of each counter.
	collected map[Edge]Count
}

// sets are the table's sets and maps.
type sets struct {
	// pods holds who may send from which link: iif . ip saddr.
	pods *nftables.Set
	// hairpin holds every pod's address twice: ip saddr . ip daddr.
	hairpin *nftables.Set
	// edges holds what is allowed: ip saddr . ip daddr . proto . port.
	edges *nftables.Set
	// traffic is filled by the rules with the edges that were used, up to maxTraffic.
	traffic *nftables.Set
	// services maps ip daddr . proto . port . size . index to an endpoint.
	services *nftables.Set
	// refused is filled by the rules: ip saddr . original ip daddr . proto . port.
	refused *nftables.Set
	// observable is like edges and observed like refused, for State.Observed.
	observable, observed *nftables.Set
	// egress holds ip saddr . masked ip daddr . proto . port . prefix length.
	egress *nftables.Set
	// tunnel holds the tunnel link and the node's /24: iif . masked ip daddr.
	tunnel *nftables.Set
}

// listProgrammed returns the sets that packets do not change.
func (s sets) listProgrammed() []*nftables.Set {
	return []*nftables.Set{s.pods, s.hairpin, s.edges, s.services, s.observable, s.egress, s.tunnel}
}

// channel is a netlink socket with the options we need.
type channel struct {
	conn   *nftables.Conn
	socket *netlink.Conn
	// budget is the number of bytes one transaction may have, and queued how many it has.
	budget, queued int
}

func openChannel(t *thread) (*channel, error) {
	c := &channel{}
	err := t.do(func() error {
		var err error
		c.conn, err = nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(s *netlink.Conn) error {
			c.socket = s
			return nil
		}))
		return err
	})
	if err != nil {
		return nil, err
	}
	// Asking for more than an ordinary user may have gets what they may have.
	if err := c.socket.SetWriteBuffer(sendBuffer); err != nil {
		return nil, err
	}
	if err := c.socket.SetReadBuffer(sendBuffer); err != nil {
		return nil, err
	}
	raw, err := c.socket.SyscallConn()
	if err != nil {
		return nil, err
	}
	err2 := raw.Control(func(fd uintptr) {
		c.budget, err = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUF)
	})
	if err2 != nil {
		return nil, err2
	}
	// The kernel refuses a message larger than its buffer; stay well below.
	c.budget = c.budget * 3 / 4
	return c, err
}

// reserve makes room in the transaction, by starting another if necessary.
func (c *channel) reserve(bytes int) (err error) {
	if c.queued+bytes > c.budget {
		err = c.flush()
	}
	c.queued += bytes
	return err
}

// listRules returns the committed rules of a chain by their user data.
func (c *channel) listRules(chain *nftables.Chain) (map[string]*nftables.Rule, error) {
	if err := c.socket.SetDeadline(time.Now().Add(kernelTimeout)); err != nil {
		return nil, err
	}
	list, err := c.conn.GetRules(chain.Table, chain)
	rules := map[string]*nftables.Rule{}
	for _, rule := range list {
		rules[string(rule.UserData)] = rule
	}
	return rules, err
}

// flush sends the buffered messages as one transaction, in bounded time.
func (c *channel) flush() error {
	if err := c.socket.SetDeadline(time.Now().Add(kernelTimeout)); err != nil {
		return err
	}
	c.queued = 0
	return c.conn.Flush()
}

func (c *channel) dump(s *nftables.Set) ([]nftables.SetElement, error) {
	if err := c.socket.SetDeadline(time.Now().Add(kernelTimeout)); err != nil {
		return nil, err
	}
	return c.conn.GetSetElements(s)
}

// close ends the channel. A closed nftables.Conn would open sockets in its
// caller's namespace, so it must not be used again.
func (c *channel) close() error { return c.conn.CloseLasting() }

// newRules describes the table and its sets, without asking the kernel.
func newRules(t *thread) *rules {
	r := &rules{
		thread: t, seen: map[*nftables.Set]map[[keyLen]byte]uint64{}, collected: map[Edge]Count{},
		table: &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "writ"},
	}
	r.defineSets()
	return r
}

// loadRules creates the table. In an existing one it replaces the fixed rules,
// which may be another version's, and keeps what was programmed. Only root has
// an existing table, and a socket that takes it all in one transaction.
func loadRules(t *thread) (*rules, error) {
	r := newRules(t)
	var err error
	if r.w, err = openChannel(t); err != nil {
		return nil, err
	}
	r.w.conn.AddTable(r.table)
	if err := r.addSets(); err != nil {
		return r, err
	}
	nat := r.addChains()
	r.dropIPv6()
	if err := r.addEgressRules(nat); err != nil {
		return r, err
	}
	return r, r.w.flush()
}

func (r *rules) close() error {
	r.write.Lock()
	defer r.write.Unlock()
	r.read.Lock()
	defer r.read.Unlock()
	var errs []error
	for _, c := range []**channel{&r.w, &r.r} {
		if *c != nil {
			errs = append(errs, (*c).close())
			*c = nil
		}
	}
	return errors.Join(errs...)
}

func (r *rules) defineSets() {
	concat := func(name string, types ...nftables.SetDatatype) *nftables.Set {
		return &nftables.Set{
			Table: r.table, Name: name, Concatenation: true,
			KeyType: nftables.MustConcatSetType(types...),
		}
	}
	ip, proto, port := nftables.TypeIPAddr, nftables.TypeInetProto, nftables.TypeInetService
	r.sets.pods = concat("pods", nftables.TypeIFIndex, ip)
	r.sets.tunnel = concat("tunnel", nftables.TypeIFIndex, ip)
	r.sets.hairpin = concat("hairpin", ip, ip)
	r.sets.edges = concat("edges", ip, ip, proto, port)
	r.sets.edges.Counter = true
	r.sets.traffic = concat("traffic", ip, ip, proto, port)
	r.sets.traffic.Counter, r.sets.traffic.Dynamic = true, true
	r.sets.services = concat("services", ip, proto, port, nftables.TypeMark, nftables.TypeMark)
	r.sets.services.IsMap = true
	r.sets.services.DataType = nftables.MustConcatSetType(ip, port)
	r.sets.refused = concat("refused", ip, ip, proto, port)
	r.sets.observable = concat("observable", ip, ip, proto, port)
	r.sets.observed = concat("observed", ip, ip, proto, port)
	for _, s := range []*nftables.Set{r.sets.refused, r.sets.observed} {
		s.Counter, s.Dynamic = true, true
		s.HasTimeout, s.Timeout, s.Size = true, refusedAge, maxRefused
	}
	r.sets.egress = concat("egress", ip, ip, proto, port, nftables.TypeMark)
}

func (r *rules) addSets() error {
	for _, s := range append(r.sets.listProgrammed(), r.sets.refused, r.sets.observed, r.sets.traffic) {
		if err := r.w.conn.AddSet(s, nil); err != nil {
			return fmt.Errorf("add set %s: %w", s.Name, err)
		}
	}
	return nil
}
