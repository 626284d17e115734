package dataplane

import (
	"fmt"
	"net/http"
	"sync"
	"time"
)

// agentPatience is how long the health check passes without an agent. It outlasts a
// restart or an upgrade.
const agentPatience = 15 * time.Second

// presence tracks the agents that are connected to writ-proxy. An agent connects
// before it needs a server. The zero value is for a plane in the agent's process.
type presence struct {
	mu        sync.Mutex
	connected int
	changed   time.Time
}

// add changes the number of connected agents, and restarts the time of absence.
func (p *presence) add(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.connected, p.changed = p.connected+n, time.Now()
}

// measureAbsence returns for how long no agent has been connected.
func (p *presence) measureAbsence() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.connected > 0 || p.changed.IsZero() {
		return 0
	}
	return time.Since(p.changed)
}

// answerHealthCheck tells a load balancer whether to send new traffic to this node.
func (p *plane) answerHealthCheck(w http.ResponseWriter, _ *http.Request) {
	fault := p.fault.Load()
	switch absence := p.agents.measureAbsence(); {
	case p.cordoned.Load():
		http.Error(w, "draining", http.StatusServiceUnavailable)
	case fault != nil && *fault != "":
		http.Error(w, *fault, http.StatusServiceUnavailable)
	case absence >= agentPatience:
		http.Error(w, fmt.Sprintf("the node's agent has been down for %s, so routes and endpoints may be stale", absence.Round(time.Second)), http.StatusServiceUnavailable)
	default:
		fmt.Fprintln(w, "ok")
	}
}
