package lower

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// findPublishedPorts returns the ports that an ingress controller or the API server connects to.
func (c *compiler) findPublishedPorts() map[object.Key][]api.PortName {
	published := map[object.Key][]api.PortName{}
	for _, d := range c.documents {
		for _, ref := range reference.List(d.Object, reference.Published) {
			if ref.Target.Kind == api.Service.Kind {
				k := api.Service.Key(ref.Target.Namespace, ref.Target.Name)
				published[k] = append(published[k], api.PortName(cmp.Or(ref.Port, "443")))
			}
		}
	}
	return published
}

// allowPublic admits every source to the ports that are published outside the cluster.
func (c *compiler) allowPublic(k object.Key, service *corev1.Service, referenced []api.PortName) {
	var ports []corev1.ServicePort
	if t := service.Spec.Type; t == corev1.ServiceTypeNodePort || t == corev1.ServiceTypeLoadBalancer || len(service.Spec.ExternalIPs) > 0 {
		ports = service.Spec.Ports
	} else if len(referenced) > 0 {
		ports = access.SelectPorts(service, referenced)
	}
	if len(ports) > 0 {
		c.addPolicy(policy{cause: k, namespace: k.Namespace, name: "writ-public-" + k.Name, pods: c.selectBackends(service), ingress: []ingressRule{{Ports: listTargetPorts(ports)}}})
	}
}

func (c *compiler) allowHostPorts() {
	for _, namespace := range c.listNamespaces() {
		for _, w := range c.workloads[namespace] {
			var ports []corev1.ServicePort
			for _, container := range slices.Concat(w.spec.InitContainers, w.spec.Containers) {
				for _, p := range container.Ports {
					if p.HostPort != 0 {
						ports = append(ports, corev1.ServicePort{Port: p.ContainerPort, Protocol: p.Protocol})
					}
				}
			}
			if w.spec.HostNetwork {
				c.warn("%s uses the host network, where NetworkPolicies do not apply", w.key)
			} else if len(ports) > 0 {
				c.addPolicy(policy{
					cause: w.key, namespace: namespace, name: "writ-hostport-" + strings.ToLower(w.key.Kind) + "-" + w.key.Name,
					pods: selectWorkload(w.key.Kind, w.key.Name), ingress: []ingressRule{{Ports: listTargetPorts(ports)}},
				})
			}
		}
	}
}
