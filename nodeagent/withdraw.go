package nodeagent

import (
	"context"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	// answerTime is for how long a connection counts as just made: who opened it
	// is about to ask.
	answerTime = time.Second
	// withdrawPause is how often endpoints are looked at that lag behind grants.
	withdrawPause = 10 * time.Millisecond
)

// withdraw returns when nobody is sent to a pod any more that is being deleted,
// and who was just sent has been served, or when ctx ends. Packet rules, names and
// published ports change, on every node, when the cluster has taken the pod out of
// its Services.
func (a *agent) withdraw(ctx context.Context, p *corev1.Pod) {
	uid := string(p.UID)
	for {
		offers, advanced := a.programs.offersTo(uid)
		if len(offers) == 0 {
			return // it serves nobody
		}
		offered := slices.ContainsFunc(offers, func(o offer) bool { return o.ready && !a.services.publishesAll(o.service) })
		if !offered && !a.services.offers(uid) {
			break
		}
		select {
		case <-advanced:
		case <-time.After(withdrawPause):
		case <-ctx.Done():
			a.log.Warn("stopping a pod that may still receive traffic", "pod", p.Namespace+"/"+p.Name)
			return
		}
	}
	// Published ports follow the endpoints with the next program.
	a.services.slices.readProgress()
	if a.programs.settle(ctx) != nil {
		return
	}
	if behind := a.awaitPeers(ctx, uid); len(behind) > 0 {
		a.log.Warn("stopping a pod that may still receive traffic", "pod", p.Namespace+"/"+p.Name, "nodes", behind)
	}
	ip, _ := netip.ParseAddr(p.Status.PodIP)
	if err := a.fabric.AwaitAnswers(ctx, ip, answerTime); err != nil && ctx.Err() == nil {
		a.log.Warn("drain pod connections", "pod", p.Namespace+"/"+p.Name, "error", err.Error())
	}
}

// offer is a pod's place behind a Service, "namespace/name".
type offer struct {
	service string
	// ready endpoints get new connections.
	ready bool
}

// offersOf lists by pod, of those on this node, the Services that it is behind.
func offersOf(grants []*api.Grant, pods tenants) map[string][]offer {
	out := make(map[string][]offer, len(pods))
	for _, p := range pods {
		out[p.uid] = nil
	}
	for _, g := range grants {
		service := g.Spec.ServiceNamespace + "/" + g.Spec.ServiceName
		add := func(list []api.GrantEndpoint, ready bool) {
			for _, e := range list {
				if have, here := out[e.PodUID]; here && !slices.Contains(have, offer{service, ready}) {
					out[e.PodUID] = append(have, offer{service, ready})
				}
			}
		}
		for _, p := range g.Spec.Ports {
			add(p.Endpoints, true)
			add(p.NotReady, false)
		}
	}
	return out
}

// offers reports whether a pod is a ready endpoint of any Service.
func (t *serviceTable) offers(uid string) bool {
	for _, s := range t.slices.all() {
		for _, e := range s.Endpoints {
			leaving := e.Conditions.Terminating != nil && *e.Conditions.Terminating
			if e.TargetRef != nil && string(e.TargetRef.UID) == uid && !leaving && (e.Conditions.Ready == nil || *e.Conditions.Ready) {
				// Such a Service also lists a pod that a shutdown has made unready.
				if !t.publishesAll(s.Namespace + "/" + s.Labels[discoveryv1.LabelServiceName]) {
					return true
				}
			}
		}
	}
	return false
}

// publishesAll reports whether a Service wants its pods known to the end.
func (t *serviceTable) publishesAll(service string) bool {
	return slices.ContainsFunc(t.services.all(), func(s *corev1.Service) bool {
		return s.Spec.PublishNotReadyAddresses && s.Namespace+"/"+s.Name == service
	})
}
