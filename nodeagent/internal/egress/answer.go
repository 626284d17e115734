package egress

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dns"
)

const (
	// answerLifetime is how long an address stays open after its last lookup.
	answerLifetime = time.Hour
	// maxWildcardNames bounds the names that one pod resolves within that time,
	// and so the data that it can leak in names below a wildcard. A pod that may
	// reach any public host can send data anywhere, so its oldest name is dropped instead.
	maxWildcardNames = 1024
	// maxAddresses bounds the addresses of one name; the oldest are dropped.
	maxAddresses   = 256
	refreshTimeout = 5 * time.Second
)

// answer is what one pod learned about one name.
type answer struct {
	asked time.Time
	// addresses holds when each was last returned.
	addresses map[netip.Addr]time.Time
	// used says that a connection has been attributed to the name.
	used bool
}

// Authorize implements dns.External.
func (g *Gateway) Authorize(from netip.Addr, name dns.ExternalName) bool {
	declared, admitted := g.admitName(from, name)
	if declared && !admitted {
		g.o.Report(Report{From: from, Reason: ReasonUnreachable, Target: "further names below a wildcard", Detail: fmt.Sprintf("the pod is at its limit of %d names within an hour", maxWildcardNames)})
	}
	return admitted
}

// admitName records a lookup, if the name is declared and the pod is within its limit.
func (g *Gateway) admitName(from netip.Addr, name dns.ExternalName) (declared, admitted bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.pods[from]
	if p == nil || !p.mayResolve(name) {
		return false, false
	}
	if p.answers[name] == nil {
		if len(p.answers) >= maxWildcardNames && !p.declaresHost(name.Host) && !p.forgetPublicName(name) {
			return true, false
		}
		p.answers[name] = &answer{addresses: map[netip.Addr]time.Time{}}
	}
	p.answers[name].asked = time.Now()
	return true, true
}

// LookupHost implements dns.External.
func (g *Gateway) LookupHost(ctx context.Context, from netip.Addr, name dns.ExternalName) ([]netip.Addr, error) {
	addresses, err := g.resolveName(ctx, from, name, time.Now())
	if refusal, ok := errors.AsType[*nonPublicError](err); ok {
		g.o.Report(Report{From: from, Reason: api.ReasonUndeclared, Target: refusal.target, Detail: fmt.Sprintf("looked up %q", name.Host), NotPublic: refusal.cause})
		return nil, err
	}
	if err != nil {
		g.o.Report(Report{From: from, Reason: ReasonUnreachable, Target: name.Host, Detail: err.Error()})
		return nil, err
	}
	return addresses, g.programRules()
}

// resolveName looks a name up and records the addresses that the pod may use.
func (g *Gateway) resolveName(ctx context.Context, from netip.Addr, name dns.ExternalName, now time.Time) ([]netip.Addr, error) {
	found, err := g.o.LookupIP(ctx, "ip4", name.Query())
	if err != nil {
		return nil, err
	}
	found = found[:min(len(found), maxAddresses)]
	local := make([]bool, len(found))
	for i := range found {
		found[i] = found[i].Unmap()
		local[i] = g.o.IsLocal(found[i])
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.pods[from]
	if p == nil || p.answers[name] == nil {
		return nil, fmt.Errorf("%s is no longer declared", name.Host)
	}
	known := p.answers[name].addresses
	var accepted []netip.Addr
	for i, a := range found {
		if p.mayLearn(name, a, local[i]) {
			accepted, known[a] = append(accepted, a), now
		}
	}
	if len(accepted) == 0 && len(found) > 0 && p.isOnlyPublic(name) {
		return nil, p.refuseNonPublic(name, found[0], local[0])
	}
	if len(accepted) == 0 {
		return nil, fmt.Errorf("%s resolves only to %v: loopback, link-local and cluster addresses are never reachable, "+
			"and an address of the node needs its own dependency with a /32 CIDR", name.Host, found)
	}
	if excess := len(known) - maxAddresses; excess > 0 {
		for _, a := range slices.SortedFunc(maps.Keys(known), func(a, b netip.Addr) int { return known[a].Compare(known[b]) })[:excess] {
			delete(known, a)
		}
	}
	return accepted, nil
}

// ResolveDeclared opens the current addresses of all hosts that are declared without
// a wildcard, for pods that resolved them before the agent restarted.
func (g *Gateway) ResolveDeclared(ctx context.Context) error {
	g.mu.Lock()
	for _, p := range g.pods {
		for r := range p.rules() {
			name := dns.ExternalName{Host: r.Host, Service: r.service()}
			if r.Host != "" && r.Host[0] != '*' && p.answers[name] == nil {
				p.answers[name] = &answer{addresses: map[netip.Addr]time.Time{}}
			}
		}
	}
	g.mu.Unlock()
	return g.expireAnswers(ctx, time.Now())
}

// expireAnswers closes old addresses. Hosts declared without a wildcard are
// resolved again first, because programs such as nginx resolve only at startup.
func (g *Gateway) expireAnswers(ctx context.Context, now time.Time) error {
	expired := func(t time.Time) bool { return now.Sub(t) > answerLifetime }
	refresh := map[netip.Addr][]dns.ExternalName{}
	g.mu.Lock()
	for ip, p := range g.pods {
		for name, a := range p.answers {
			if p.declaresHost(name.Host) && (len(a.addresses) == 0 || slices.ContainsFunc(slices.Collect(maps.Values(a.addresses)), expired)) {
				refresh[ip] = append(refresh[ip], name)
			}
		}
	}
	g.mu.Unlock()
	for ip, names := range refresh {
		for _, name := range names {
			attempt, cancel := context.WithTimeout(ctx, refreshTimeout)
			if _, err := g.resolveName(attempt, ip, name, now); err != nil {
				g.o.Logger.Debug("refresh DNS answer", "host", name.Host, "error", err.Error())
			}
			cancel()
		}
	}
	g.mu.Lock()
	for _, p := range g.pods {
		for name, a := range p.answers {
			maps.DeleteFunc(a.addresses, func(_ netip.Addr, t time.Time) bool { return expired(t) })
			if len(a.addresses) == 0 && expired(a.asked) && !p.declaresHost(name.Host) {
				delete(p.answers, name)
			}
		}
	}
	g.mu.Unlock()
	return g.programRules()
}
