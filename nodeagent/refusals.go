package nodeagent

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/internal/dns"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

// refusalPeriod is how often the counters of refused attempts are read.
const refusalPeriod = 200 * time.Millisecond

// watchRefusals turns what network and DNS refused into events, until ctx ends.
func (a *agent) watchRefusals(ctx context.Context) error {
	tick := time.NewTicker(refusalPeriod)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		names, err := a.plane.Poll(a.findAPIAddress())
		if err != nil {
			a.log.Warn("poll the data plane", "error", err.Error())
		}
		refused, err := a.fabric.Refusals()
		if err != nil {
			a.log.Warn("read refused attempts", "error", err.Error())
			sleep.For(ctx, maxPause)
			continue
		}
		for _, r := range refused {
			a.reportPackets(r)
		}
		a.reportObservations()
		for _, r := range names {
			if p := a.pods.at(r.From); p != nil {
				a.reportLookup(p, r)
			}
		}
	}
}

// reportLookup reports a refused name, unless it is a declared host or ExternalName.
// When the lookup of one fails, resolvers try it below each search domain and are
// refused there. The gateway has reported the cause of the failure.
func (a *agent) reportLookup(p *corev1.Pod, r dns.Refusal) {
	target := a.services.named(r.Name, p.Namespace)
	namespace, service := splitServiceName(r.Name, p.Namespace)
	for _, grant := range a.grants.all() {
		g := &grant.Spec
		isAlias := g.ServiceNamespace == namespace && g.ServiceName == service
		declared := slices.ContainsFunc(g.External, func(t api.ExternalTarget) bool { return isAlias || target == r.Name && t.MatchesHost(r.Name) })
		isPublicHost := !r.InCluster && slices.ContainsFunc(g.Public, func(t api.ExternalTarget) bool { return t.MatchesHost(r.Name) })
		if (declared || isPublicHost) && g.Dependency != "" && grantedTo(g, r.From, string(p.UID)) {
			return
		}
	}
	a.reportUndeclared(p, target, fmt.Sprintf("looked up %q", r.Name), r.Attempts)
}

// splitServiceName returns the Service that a pod in a namespace may mean by a DNS name.
func splitServiceName(name, own string) (namespace, service string) {
	service, namespace, ok := strings.Cut(strings.TrimSuffix(strings.TrimSuffix(name, ".cluster.local"), ".svc"), ".")
	if !ok {
		namespace = own
	}
	return namespace, service
}

// reportPackets reports refused packets, unless a grant allows the access and
// only an endpoint is missing.
func (a *agent) reportPackets(r network.Refusal) {
	p := a.pods.at(r.From)
	if p == nil {
		return
	}
	grants := a.grants.all()
	declared, closedBy := declares(grants, r.From, string(p.UID), r)
	if declared && closedBy == "" {
		enforced := slices.DeleteFunc(grants, func(g *api.Grant) bool { return g.Spec.Observed })
		if declared, _ := declares(enforced, r.From, string(p.UID), r); !declared {
			a.reportObservedPackets(p, r)
		}
		return
	}
	address := netip.AddrPortFrom(r.To, r.Port)
	to, how := a.plane.Describe(r), fmt.Sprintf("tried %s over %s", address, r.Proto)
	if r.Proto != network.TCP && r.Proto != network.UDP {
		to = r.To.String()
		how = fmt.Sprintf("sent %s (IP protocol %d) to %s", r.Proto, uint8(r.Proto), to)
	}
	target := a.services.addressed(r)
	if target == "" {
		target = to
	}
	if declared {
		a.reportClosed(p, target, how, closedBy, r.Packets)
		return
	}
	a.reportUndeclared(p, target, how, r.Packets)
}

// reportUndeclared records that a pod tried to use something undeclared.
func (a *agent) reportUndeclared(p *corev1.Pod, target, how string, attempts uint64) {
	from := workload(a.grants.all(), p)
	service, _, _ := strings.Cut(target, ":")
	ip, _ := netip.ParseAddr(p.Status.PodIP)
	for _, g := range a.grants.all() {
		if g.Spec.Denied != "" && g.Spec.Denied == service && grantedTo(&g.Spec, ip, string(p.UID)) {
			a.reportAccess(p, api.ReasonDenied, from, target, fmt.Sprintf("%s has no consent for %s: refused (%s); see Dependency %s", from, target, how, g.Spec.Dependency), attempts)
			return
		}
	}
	message := fmt.Sprintf("%s does not declare %s: refused (%s)", from, target, how)
	if api.IsAdopted(p.Labels) {
		message += "; it was adopted, so delete it to get a pod with its workload's access"
	}
	a.reportAccess(p, api.ReasonUndeclared, from, target, message, attempts)
}

// reportClosed records that a pod tried to use what it declares and
// NetworkPolicies close.
func (a *agent) reportClosed(p *corev1.Pod, target, how, by string, attempts uint64) {
	from := workload(a.grants.all(), p)
	a.reportAccess(p, api.ReasonClosed, from, target, fmt.Sprintf("NetworkPolicy %s blocks access to %s from %s: refused (%s)", by, target, from, how), attempts)
}

func (a *agent) reportAccess(p *corev1.Pod, reason, from, target, message string, attempts uint64) {
	a.events.pod(p, event{
		kind: corev1.EventTypeWarning, reason: reason, key: target, message: message, count: int32(min(attempts, 1<<30)),
		annotations: map[string]string{api.AnnotationFrom: from, api.AnnotationTo: target},
	})
}

// addressed names the Service port behind a refused address, "" if there is
// none.
func (t *serviceTable) addressed(r network.Refusal) string {
	proto := r.Proto.String()
	for _, s := range t.services.all() {
		if api.FindStableAddress(s) == r.To.String() && (r.Proto == network.TCP || r.Proto == network.UDP) {
			return fmt.Sprintf("%s/%s:%d", s.Namespace, s.Name, r.Port)
		}
		for _, p := range s.Spec.Ports {
			if s.Spec.ClusterIP == r.To.String() && p.Port == int32(r.Port) && string(p.Protocol) == proto {
				return fmt.Sprintf("%s/%s:%d", s.Namespace, s.Name, p.Port)
			}
		}
	}
	// A pod's address most likely came from a headless Service: "None" sorts first.
	services := t.services.all()
	slices.SortFunc(services, func(a, b *corev1.Service) int {
		return cmp.Or(cmp.Compare(b.Spec.ClusterIP, a.Spec.ClusterIP), cmp.Compare(a.Name, b.Name))
	})
	for _, s := range services {
		for _, p := range s.Spec.Ports {
			for _, e := range t.endpoints(s, p.Name) {
				if e.address == netip.AddrPortFrom(r.To, r.Port) && string(p.Protocol) == proto {
					return fmt.Sprintf("%s/%s:%d", s.Namespace, s.Name, p.Port)
				}
			}
		}
	}
	return ""
}

// named names the Service port that a pod in namespace means by a DNS name;
// the name itself if there is no such Service.
func (t *serviceTable) named(name, namespace string) string {
	ns, service := splitServiceName(name, namespace)
	for _, s := range t.services.all() {
		if s.Namespace != ns || s.Name != service {
			continue
		}
		if len(s.Spec.Ports) == 0 {
			return ns + "/" + service
		}
		return fmt.Sprintf("%s/%s:%d", ns, service, s.Spec.Ports[0].Port)
	}
	return name
}
