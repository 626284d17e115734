package nodeagent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

const (
	// collectPeriod is how often traffic is attributed to Dependencies.
	collectPeriod = 10 * time.Second
	// maxAccounts bounds the ledger, because a node cannot tell a deleted Dependency
	// from one whose pods have left.
	maxAccounts = 16384
)

// ledger adds up the traffic of this node's pods by Dependency UID.
type ledger struct {
	readEdges    func() (map[network.Edge]network.Count, error)
	readExternal func() map[string]api.Traffic
	// path is the file that keeps the accounts; it may be empty.
	path string
	log  *slog.Logger

	mu sync.Mutex // guards what follows; never held while reading counters
	// grants and pods are those of the latest program.
	grants []*api.Grant
	pods   tenants
	// owners covers all programs since the last collection.
	owners edgeOwners

	collecting sync.Mutex // guards what follows
	since      time.Time
	accounts   map[string]api.Traffic
	// saved is what the file has.
	saved map[string]api.Traffic
	// previous has the owners at the last collection, whose edges may be gone by now.
	previous edgeOwners
	// inherited is the traffic from before this agent started, until its owners are known.
	inherited map[network.Edge]network.Count
}

// edgeOwners has both ends of each Dependency's edges, by its UID.
type edgeOwners map[string]*edgeEnds

type edgeEnds struct {
	sources map[netip.Addr]bool
	targets map[serviceKey]bool
	// latest is the Grant whose targets were added last.
	latest *api.Grant
}

func (o edgeOwners) addGrants(grants []*api.Grant, pods tenants) {
	for _, g := range grants {
		uid := g.Spec.DependencyUID
		if g.Spec.Dependency == "" {
			continue
		}
		for _, f := range g.Spec.From {
			ip, _ := netip.ParseAddr(f.IP)
			if here, ok := pods.holds(ip, f.PodUID); !here || !ok {
				continue
			}
			if o[uid] == nil {
				o[uid] = &edgeEnds{sources: map[netip.Addr]bool{}, targets: map[serviceKey]bool{}}
			}
			o[uid].sources[ip] = true
			o[uid].addTargets(g)
		}
	}
}

func (e *edgeEnds) addTargets(g *api.Grant) {
	if e.latest == g {
		return
	}
	e.latest = g
	for _, p := range g.Spec.Ports {
		proto, _ := network.ParseProtocol(p.Protocol) // what is invalid matches no edge
		for _, endpoint := range slices.Concat(p.Endpoints, p.NotReady) {
			ip, _ := netip.ParseAddr(endpoint.IP)
			e.targets[serviceKey{netip.AddrPortFrom(ip, uint16(endpoint.Port)), proto}] = true
		}
	}
}

// listAccounts returns the accounts of a Dependency that an edge's traffic belongs to.
func (e *edgeEnds) listAccounts(uid string, edge network.Edge) []string {
	switch {
	case e.targets[serviceKey{netip.AddrPortFrom(edge.To, 0), edge.Proto}]:
		return []string{uid, fmt.Sprintf("%s:%d/%s", uid, edge.Port, edge.Proto)}
	case e.targets[serviceKey{netip.AddrPortFrom(edge.To, edge.Port), edge.Proto}]:
		return []string{uid}
	}
	return nil
}

// beginProgram announces new edges, in case their traffic is collected before
// finishProgram. It takes constant time, because revocations wait for it.
func (l *ledger) beginProgram(grants []*api.Grant, pods tenants) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grants, l.pods = grants, pods
}

// finishProgram remembers the owners of the edges beyond the next program.
func (l *ledger) finishProgram() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.owners.addGrants(l.grants, l.pods)
}

// takeOwners returns the owners of all edges since its last call.
func (l *ledger) takeOwners() edgeOwners {
	l.mu.Lock()
	owners, grants, pods := l.owners, l.grants, l.pods
	l.owners = edgeOwners{}
	l.mu.Unlock()
	owners.addGrants(grants, pods)
	return owners
}

// collect attributes new traffic. It returns the totals, and since when they are complete.
func (l *ledger) collect(now time.Time) (map[string]api.Traffic, time.Time, error) {
	l.collecting.Lock()
	defer l.collecting.Unlock()
	counts, err := l.readEdges()
	if counts == nil && err != nil {
		return nil, l.since, err
	}
	owners := l.takeOwners()
	l.chargeInherited(owners, now)
	l.chargeEdges(owners, counts, now)
	l.chargeEdges(l.previous, counts, now)
	l.previous = owners
	for uid, traffic := range l.readExternal() {
		traffic.LastUsed = now
		l.accounts[uid] = l.accounts[uid].Add(traffic)
	}
	l.evictAccounts()

	if errors.Is(err, network.ErrCountersFull) {
		l.since = now
		l.saved = nil // the file has the earlier time
	}
	if err := l.save(); err != nil { // a full disk must not hide the counts
		l.log.Warn("save traffic counts", "error", err.Error())
	}
	return maps.Clone(l.accounts), l.since, err
}

// chargeInherited counts the Dependencies whose only traffic came while no agent ran. For
// the others, it is unknown which part of a counter their accounts have already.
func (l *ledger) chargeInherited(owners edgeOwners, now time.Time) {
	if len(l.inherited) == 0 || len(owners) == 0 {
		return
	}

	uncounted := edgeOwners{}
	for uid, ends := range owners {
		if l.accounts[uid].LastUsed.IsZero() {
			uncounted[uid] = ends
		}
	}

	l.chargeEdges(uncounted, l.inherited, now)
	l.inherited = nil
}

// chargeEdges moves the counts that have owners to their accounts.
func (l *ledger) chargeEdges(owners edgeOwners, counts map[network.Edge]network.Count, now time.Time) {
	bySource := map[netip.Addr][]string{}
	for uid, ends := range owners {
		for ip := range ends.sources {
			bySource[ip] = append(bySource[ip], uid)
		}
	}
	for e, count := range counts {
		for _, uid := range bySource[e.From] {
			for _, account := range owners[uid].listAccounts(uid, e) {
				l.accounts[account] = l.accounts[account].Add(api.Traffic{Packets: count.Packets, Bytes: count.Bytes, LastUsed: now})
				delete(counts, e)
			}
		}
	}
}

// evictAccounts drops the least recently used. It advances since, so that they are
// not reported as unused for a time in which they were used.
func (l *ledger) evictAccounts() {
	excess := len(l.accounts) - maxAccounts
	if excess <= 0 {
		return
	}
	uids := slices.SortedFunc(maps.Keys(l.accounts), func(a, b string) int { return l.accounts[a].LastUsed.Compare(l.accounts[b].LastUsed) })
	for _, uid := range uids[:excess] {
		if used := l.accounts[uid].LastUsed; used.After(l.since) {
			l.since = used
		}
		delete(l.accounts, uid)
	}
}

// watchTraffic keeps the ledger current until ctx ends.
func (a *agent) watchTraffic(ctx context.Context) error {
	for ctx.Err() == nil {
		sleep.For(ctx, collectPeriod) // one more collection follows the end of ctx
		if _, _, err := a.ledger.collect(time.Now()); err != nil {
			a.log.Warn("collect traffic", "error", err.Error())
		}
	}
	return ctx.Err()
}
