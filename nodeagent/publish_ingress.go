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
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
	"github.com/writ-dev/writ/nodeagent/internal/ingress"
)

// secretRefresh is how often the Secrets of Ingresses are read: nodes cannot watch Secrets.
const secretRefresh = 10 * time.Second

// Proxies lists the load balancers and proxies that tell Ingresses who the client is.
type Proxies struct {
	// Headers are the peers whose X-Forwarded headers are believed.
	Headers []netip.Prefix
	// ProxyProtocol are the peers that must start each connection with the PROXY protocol.
	ProxyProtocol []netip.Prefix
}

type cachedSecret struct {
	secret *corev1.Secret
	read   time.Time
}

// listServedIngresses returns the Ingresses that this node serves, in a stable order.
func (p *publisher) listServedIngresses() []*networkingv1.Ingress {
	if p.buildRoster("").yields {
		return nil
	}
	classes := p.classes.all()
	served := slices.DeleteFunc(p.ingresses.all(), func(in *networkingv1.Ingress) bool { return !api.IsIngressServed(in, classes) })
	slices.SortFunc(served, func(a, b *networkingv1.Ingress) int { return cmp.Compare(a.UID, b.UID) })
	return served
}

// listIngressPorts returns the ports that Ingresses need: HTTP, then HTTPS.
func (p *publisher) listIngressPorts(list ...*networkingv1.Ingress) []dataplane.Port {
	http, _ := p.findIngressPort(dataplane.HTTP)
	https, _ := p.findIngressPort(dataplane.HTTPS)
	switch {
	case len(list) == 0:
		return nil
	case slices.ContainsFunc(list, ingress.NeedsHTTPS):
		return []dataplane.Port{http, https}
	}
	return []dataplane.Port{http}
}

// buildRoutes reads the Secrets and warns about what is not served as written. It
// returns nil while an adopted proxy may have a Secret that cannot be read now.
func (p *publisher) buildRoutes(ctx context.Context, served []*networkingv1.Ingress, cordoned bool) *dataplane.Routes {
	routes := &dataplane.Routes{Ingresses: served, KeyPairs: map[string]dataplane.KeyPair{}, Passwords: map[string]map[string][]byte{}, Cordoned: cordoned}
	if proxies := p.a.o.Proxies; proxies != nil {
		routes.Trust = ingress.Trust(*proxies)
	}

	getSecret, complete := p.newSecretGetter(ctx), true
	warnings := ingress.Check(served, func(namespace, name string) (*corev1.Secret, error) {
		secret, err := getSecret(namespace, name)
		if err == nil {
			routes.AddSecret(secret)
		}
		complete = complete && (err == nil || permanent(err))
		return secret, err
	})
	if !complete && !p.routed && p.a.fabric.Adopted() {
		return nil
	}
	p.routed = true
	for _, w := range warnings {
		p.warnForCluster(referTo(api.Ingress, &w.Ingress.ObjectMeta), w.Reason, w.Message)
	}
	return routes
}

// publishIngresses writes this node's entry. failures has the ports that are not open.
func (p *publisher) publishIngresses(ctx context.Context, served []*networkingv1.Ingress, failures map[dataplane.Port]error) {
	r := p.buildRoster("")
	losers := ingress.FindConflictLosers(served)
	for _, in := range served {
		var portError *string
		if losers[in] {
			portError = new(api.PortErrorRouteConflict)
		}

		entry, open := networkingv1.IngressLoadBalancerIngress{IP: p.advertise(p.address.listen)}, true
		for _, port := range p.listIngressPorts(in) {
			entry.Ports = append(entry.Ports, networkingv1.IngressPortStatus{Port: p.open[port], Protocol: corev1.ProtocolTCP, Error: portError})
			if err := failures[port]; err != nil {
				open = false
				p.warn(referTo(api.Ingress, &in.ObjectMeta), "IngressUnavailable", fmt.Sprintf("%v; choose another port with --%s-port", err, strings.ToLower(string(port.Role))))
			}
		}
		var own []networkingv1.IngressLoadBalancerIngress
		if open && ingress.HasServedHost(in) {
			own = append(own, entry)
		}
		entries := mergeEntries(r, in.Status.LoadBalancer.Ingress, own, func(e networkingv1.IngressLoadBalancerIngress) string { return e.IP })
		if r.own >= 0 && !equality.Semantic.DeepEqual(entries, in.Status.LoadBalancer.Ingress) {
			in = in.DeepCopy()
			in.Status.LoadBalancer.Ingress = entries
			p.updateStatus(ctx, api.Ingress, in, in.UID, fmt.Sprint(r, len(own), &entry))
		}
	}
}

// newSecretGetter returns a getter for one reconcile; Secrets that it is not
// asked for leave the cache. A cached Secret outlasts an unreachable server.
func (p *publisher) newSecretGetter(ctx context.Context) ingress.SecretGetter {
	before := p.secrets
	p.secrets = map[[2]string]cachedSecret{}
	return func(namespace, name string) (*corev1.Secret, error) {
		key := [2]string{namespace, name}
		cached := before[key]
		if time.Since(cached.read) > secretRefresh {
			request, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			secret, err := get[corev1.Secret](request, p.a.o.Client, api.Secret.Key(namespace, name))
			if err == nil {
				cached.secret = secret
			} else if cached.secret == nil || apierrors.IsNotFound(err) {
				return nil, err
			}
			cached.read = time.Now()
		}
		before[key], p.secrets[key] = cached, cached
		return cached.secret, nil
	}
}
