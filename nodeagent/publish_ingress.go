package nodeagent

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/ingress"
)

// secretRefresh is how often TLS Secrets are read: nodes cannot watch Secrets.
const secretRefresh = 10 * time.Second

type cachedSecret struct {
	secret *corev1.Secret
	read   time.Time
}

// publishIngresses configures the proxy and keeps its ports open while an
// Ingress needs them. The status lists the HTTP port, then the HTTPS port.
func (p *publisher) publishIngresses(ctx context.Context, entry bool) {
	classes := p.classes.all()
	known, _ := p.classes.complete(1)
	served := slices.DeleteFunc(p.ingresses.all(), func(in *networkingv1.Ingress) bool {
		return !entry || !known || !ingress.IsServed(in, classes)
	})
	for _, w := range p.proxy.Configure(served, p.newSecretGetter(ctx)) {
		p.warn(referTo(api.Ingress, &w.Ingress.ObjectMeta), w.Reason, w.Message)
	}
	secure := slices.DeleteFunc(slices.Clone(served), func(in *networkingv1.Ingress) bool { return len(in.Spec.TLS) == 0 })
	p.http = p.ensureIngressPort(ctx, p.http, served, false)
	p.https = p.ensureIngressPort(ctx, p.https, secure, true)
	for _, in := range served {
		needed := []*hostPort{p.http}
		if len(in.Spec.TLS) > 0 {
			needed = append(needed, p.https)
		}
		var status networkingv1.IngressLoadBalancerStatus
		if !slices.Contains(needed, nil) {
			address := networkingv1.IngressLoadBalancerIngress{IP: p.advertise(p.a.o.Publish)}
			for _, port := range needed {
				address.Ports = append(address.Ports, networkingv1.IngressPortStatus{Port: port.number, Protocol: corev1.ProtocolTCP})
			}
			status.Ingress = append(status.Ingress, address)
		}
		if !equality.Semantic.DeepEqual(status, in.Status.LoadBalancer) {
			in = in.DeepCopy()
			in.Status.LoadBalancer = status
			p.updateStatus(ctx, api.Ingress, in)
		}
	}
}

// ensureIngressPort returns the proxy's HTTP or HTTPS port, open if it has users.
func (p *publisher) ensureIngressPort(ctx context.Context, open *hostPort, users []*networkingv1.Ingress, secure bool) *hostPort {
	if len(users) == 0 {
		if open != nil {
			open.stop()
		}
		return nil
	}
	if open != nil {
		return open
	}
	flag := "--http-port"
	if secure {
		flag = "--https-port"
	}
	open, err := openHostPort(corev1.ProtocolTCP, p.a.o.Publish, p.listIngressPorts(secure), nil)
	if err != nil {
		for _, in := range users {
			p.warn(referTo(api.Ingress, &in.ObjectMeta), "IngressUnavailable", fmt.Sprintf("%v; choose another port with %s", err, flag))
		}
		return nil
	}
	open.start(ctx, func(ctx context.Context) {
		if err := p.proxy.Serve(ctx, open.tcp, secure); err != nil {
			p.a.log.Error("serve Ingresses", "error", err.Error())
		}
	})
	return open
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
