// Package published lists the addresses at which this machine reaches the
// Services and Ingresses of a local cluster.
package published

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// addressTimeout bounds the wait for the node to report all addresses.
const addressTimeout = 10 * time.Second

// Address is a place where this machine reaches the application.
type Address struct {
	// URL has no scheme if the protocol is unknown. It is empty if the object has no address.
	URL string
	// IP is where the URL's host must lead, if that is the host of an Ingress.
	IP string
	// Note says what the URL leads to, or why there is none.
	Note string
	// Name is the name of the Ingress or Service.
	Name string
	// Service is the Service that answers, if it is known.
	Service object.Key
}

// String returns the URL, and in parentheses what it leads to.
func (a Address) String() string {
	if a.URL == "" {
		return a.Note
	}
	return fmt.Sprintf("%s  (%s)", a.URL, a.Note)
}

// NodePortLocator returns the port at which a node port is really open, or 0.
type NodePortLocator func(corev1.ServicePort) int32

// List returns the published addresses of some documents. locate is nil unless node ports may move.
func List(ctx context.Context, c api.Client, documents []render.Document, locate NodePortLocator) ([]Address, error) {
	var all []Address
	deadline := time.Now().Add(addressTimeout)
	for _, d := range documents {
		o := d.Object
		if !api.Service.Is(o) && !api.Ingress.Is(o) {
			continue
		}
		addresses, pending, err := describeLive(ctx, c, o.Key(), locate)
		for err == nil && pending && time.Now().Before(deadline) {
			time.Sleep(20 * time.Millisecond)
			addresses, pending, err = describeLive(ctx, c, o.Key(), locate)
		}
		if err != nil {
			return nil, err
		}
		if pending {
			addresses = append(addresses, Address{Note: fmt.Sprintf("%s %s has no address; see 'writ get events -n %s'", o.Kind(), o.Name(), o.Namespace())})
		}
		all = append(all, addresses...)
	}
	return all, nil
}

func describeLive(ctx context.Context, c api.Client, key object.Key, locate NodePortLocator) (addresses []Address, pending bool, err error) {
	live, err := c.Get(ctx, key)
	if err != nil {
		return nil, false, err
	}
	if api.Ingress.Is(live) {
		in, err := api.Decode[networkingv1.Ingress](live)
		if err != nil {
			return nil, false, err
		}
		return describeIngress(in), len(in.Status.LoadBalancer.Ingress) == 0, nil
	}
	s, err := api.Decode[corev1.Service](live)
	if err != nil {
		return nil, false, err
	}
	addresses, pending = describeService(s, locate)
	return addresses, pending, nil
}

func describeService(s *corev1.Service, locate NodePortLocator) (addresses []Address, pending bool) {
	pending = s.Spec.Type == corev1.ServiceTypeLoadBalancer && len(s.Status.LoadBalancer.Ingress) == 0
	for i, p := range s.Spec.Ports {
		host, port, note := "127.0.0.1", p.NodePort, s.Name
		if lb := s.Status.LoadBalancer.Ingress; len(lb) > 0 && i < len(lb[0].Ports) {
			if host, port = lb[0].IP, lb[0].Ports[i].Port; port != p.Port {
				note += fmt.Sprintf("; port %d is privileged or in use", p.Port)
			}
		} else if locate != nil && p.NodePort != 0 {
			port = locate(p)
			pending = pending || port == 0
			if port != p.NodePort {
				note += fmt.Sprintf("; port %d is in use", p.NodePort)
			}
		}
		if port != 0 {
			addresses = append(addresses, Address{URL: fmt.Sprintf("%s%s:%d", GuessScheme(p), host, port), Note: note, Name: s.Name, Service: api.Service.Key(s.Namespace, s.Name)})
		}
	}
	return addresses, pending
}

// GuessScheme returns the likely URL prefix of a port, such as "http://", or "" if
// neither its appProtocol, its name nor its number suggests one.
func GuessScheme(p corev1.ServicePort) string {
	switch {
	case p.Protocol == corev1.ProtocolUDP:
		return "udp://"
	case p.AppProtocol != nil && (*p.AppProtocol == "http" || *p.AppProtocol == "https"):
		return *p.AppProtocol + "://"
	case strings.HasPrefix(p.Name, "https") || p.Port == 443:
		return "https://"
	case strings.HasPrefix(p.Name, "http") || p.Port == 80 || p.Port == 8080:
		return "http://"
	}
	return ""
}

// describeIngress relies on the status listing the HTTP port, then the HTTPS port.
func describeIngress(in *networkingv1.Ingress) []Address {
	rules := in.Spec.Rules
	if len(rules) == 0 {
		rules = []networkingv1.IngressRule{{}} // only a default backend
	}
	var addresses []Address
	for _, address := range in.Status.LoadBalancer.Ingress {
		for i, port := range address.Ports {
			scheme := "http"
			if i > 0 {
				scheme = "https"
			}
			for _, rule := range rules {
				note := "Ingress " + in.Name
				if rule.Host != "" && !strings.HasSuffix("."+rule.Host, ".localhost") {
					note += fmt.Sprintf("; map the host to %s in /etc/hosts or with curl --resolve", address.IP)
				}
				paths := []networkingv1.HTTPIngressPath{{}}
				if in.Spec.DefaultBackend != nil {
					paths[0].Backend = *in.Spec.DefaultBackend
				}
				if rule.HTTP != nil {
					paths = rule.HTTP.Paths
				}
				for _, p := range paths {
					a := Address{Note: note, Name: in.Name}
					a.URL = fmt.Sprintf("%s://%s:%d%s", scheme, cmp.Or(rule.Host, address.IP), port.Port, cmp.Or(p.Path, "/"))
					if rule.Host != "" {
						a.IP = address.IP
					}
					if p.Backend.Service != nil {
						a.Service = api.Service.Key(in.Namespace, p.Backend.Service.Name)
					}
					addresses = append(addresses, a)
				}
			}
		}
	}
	return slices.Compact(addresses)
}
