package nodeagent

import (
	"cmp"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/pod"
)

// listServiceLinks returns the Services of a pod's namespace, and their ports,
// that grants let it reach. Like DNS, they reveal no other Service.
func listServiceLinks(grants []*api.Grant, p *corev1.Pod) (links []pod.ServiceLink) {
	ports := map[[2]string][]corev1.ServicePort{} // by name and cluster IP
	slices.SortFunc(grants, func(a, b *api.Grant) int { return cmp.Compare(a.Name, b.Name) })
	for _, grant := range grants {
		g := &grant.Spec
		if g.ServiceNamespace != p.Namespace || g.Denied != "" || !slices.ContainsFunc(g.From, func(f api.GrantSource) bool { return f.PodUID == string(p.UID) }) {
			continue
		}
		if _, err := netip.ParseAddr(g.ClusterIP); err != nil || g.Headless {
			continue // headless or absent
		}
		key := [2]string{g.ServiceName, g.ClusterIP}
		for _, port := range g.Ports {
			// Several grants may allow a port, as a Dependency and observe mode do.
			if linked := (corev1.ServicePort{Name: port.Name, Port: port.Port, Protocol: corev1.Protocol(port.Protocol)}); !slices.Contains(ports[key], linked) {
				ports[key] = append(ports[key], linked)
			}
		}
	}
	for key, list := range ports {
		links = append(links, pod.ServiceLink{Name: key[0], ClusterIP: key[1], Ports: list})
	}
	slices.SortFunc(links, func(a, b pod.ServiceLink) int { return cmp.Compare(a.Name, b.Name) })
	return links
}
