package egress

import (
	"maps"
	"net/netip"
	"time"

	"github.com/writ-dev/writ/nodeagent/internal/dns"
)

// Answer is what a pod has learned about a name, for another Gateway to inherit.
type Answer struct {
	From   netip.Addr
	PodUID string
	Name   dns.ExternalName
	Asked  time.Time
	// Addresses holds when each was last returned.
	Addresses map[netip.Addr]time.Time
	Used      bool
}

// Retire leaves the packet rules to a successor, and returns the answers for it.
// SetPods still closes the connections that lose their grant.
func (g *Gateway) Retire() []Answer {
	g.programming.Lock()
	defer g.programming.Unlock()
	g.retired = true
	g.mu.Lock()
	defer g.mu.Unlock()
	var list []Answer
	for ip, p := range g.pods {
		for name, a := range p.answers {
			list = append(list, Answer{ip, p.UID, name, a.asked, maps.Clone(a.addresses), a.used})
		}
	}
	return list
}

// Inherit takes the answers of a predecessor, before the first SetPods. They allow
// nothing by themselves: SetPods keeps only those that its grants cover.
func (g *Gateway) Inherit(answers []Answer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, a := range answers {
		if g.pods[a.From] == nil {
			g.pods[a.From] = newPodState(Pod{UID: a.PodUID})
		}
		inherited := &answer{asked: a.Asked, addresses: map[netip.Addr]time.Time{}, used: a.Used}
		maps.Copy(inherited.addresses, a.Addresses)
		g.pods[a.From].answers[a.Name] = inherited
	}
}
