package nodeagent

import (
	"context"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
)

// programmer brings the kernel and the DNS views to what pods and grants say.
// It always programs the whole, of which the network sends the difference.
type programmer struct {
	a *agent

	mu sync.Mutex
	// asked counts changes, done is the count that the last program includes.
	asked, done uint64
	wake        signal
	// unlisted holds the kinds that the first program waits for: an adopted network
	// keeps its rules until they can be replaced in full.
	unlisted map[string]bool
	// advanced is closed, and replaced, when done grows.
	advanced chan struct{}
	// offers is where the last program leads to, by pod.
	offers map[string][]offer
	// undeclared are the Service names that only observe mode lets pods resolve.
	undeclared map[serviceLookup]bool
}

func newProgrammer(a *agent) *programmer {
	return &programmer{
		a: a, asked: 1, wake: newSignal(), advanced: make(chan struct{}),
		unlisted: map[string]bool{api.Pod.Kind: true, api.GrantKind.Kind: true, api.Service.Kind: true, api.EndpointSlice.Kind: true, api.Ingress.Kind: true},
	}
}

func (p *programmer) markListed(k api.Kind) {
	p.mu.Lock()
	delete(p.unlisted, k.Kind)
	p.mu.Unlock()
	p.poke()
}

// poke says that something has changed.
func (p *programmer) poke() {
	p.mu.Lock()
	p.asked++
	p.mu.Unlock()
	p.wake.raise()
}

// settle waits until everything that has changed so far is programmed.
func (p *programmer) settle(ctx context.Context) error {
	p.mu.Lock()
	want := p.asked
	p.mu.Unlock()
	for {
		p.mu.Lock()
		done, advanced := p.done, p.advanced
		p.mu.Unlock()
		if done >= want {
			return nil
		}
		select {
		case <-advanced:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// offersTo lists the Services through which the last program leads to a pod, and
// returns what is closed when there is a newer one.
func (p *programmer) offersTo(uid string) ([]offer, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.offers[uid], p.advanced
}

// isUndeclared reports whether only observe mode allows a lookup.
func (p *programmer) isUndeclared(l serviceLookup) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.undeclared[l]
}

// run programs whenever something has changed, until ctx ends. After an error
// it tries again, from the whole.
func (p *programmer) run(ctx context.Context) error {
	pause := sleep.NewBackoff(minPause, maxPause)
	for {
		select {
		case <-p.wake:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := p.once(); err != nil {
			p.a.log.Error("program network", "error", err.Error())
			pause.Wait(ctx)
			p.poke()
			continue
		}
		pause.Reset()
	}
}

func (p *programmer) once() error {
	p.mu.Lock()
	count, first, listed := p.asked, p.done == 0, len(p.unlisted) == 0
	p.mu.Unlock()
	nodes := p.a.peers.current.Load()
	if !listed || nodes == nil {
		return nil
	}
	if first {
		// Another pod may have the address of one that was deleted meanwhile.
		if err := p.a.fabric.Prune(func(uid string) bool {
			return slices.ContainsFunc(p.a.pods.hosted(), func(pod *corev1.Pod) bool { return string(pod.UID) == uid })
		}); err != nil {
			return err
		}
	}
	grants, pods := p.a.grants.all(), p.a.pods.tenants()
	state, views := rulesOf(grants, pods)
	nodes.dropUnreachable(state.Services)
	silent := p.a.peers.listSilent()
	dropSilent(state.Services, silent)
	state.Edges = append(state.Edges, p.a.listInboundEdges(nodes.connected, pods)...)
	p.a.ledger.beginProgram(grants, pods)
	defer p.a.ledger.finishProgram()
	// The network first: a name must not lead to what is refused, and what is
	// revoked must not be reached by an address that is known already.
	if err := p.a.fabric.Program(state); err != nil {
		return err
	}
	access := dataplane.Access{Pods: groupExternalGrants(grants, pods, p.a.networks), Views: views}
	p.a.limitPublicHosts(&access, nodes.machines)
	backends := dataplane.Backends{Ports: p.a.services.listBackends(p.a.publisher.ingresses.all()), Silent: silent, Lost: p.a.peers.listLost()}
	if err := p.a.plane.Program(access, backends, p.a.findAPIAddress()); err != nil {
		return err
	}
	for _, pods := range silent {
		if err := p.a.fabric.RebalanceConnects(pods); err != nil {
			p.a.log.Warn("redirect connections from a silent node", "error", err.Error())
		}
	}
	offers, undeclared := offersOf(grants, pods), findUndeclaredNames(grants)
	p.mu.Lock()
	p.done, p.offers, p.undeclared = count, offers, undeclared
	close(p.advanced)
	p.advanced = make(chan struct{})
	p.mu.Unlock()
	return nil
}
