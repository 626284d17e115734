package lower

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// annotationMeshes on a default policy lists the meshes that the release's policies admit.
const annotationMeshes = "writ.dev/meshes"

// Mesh is what a service mesh needs of NetworkPolicies, according to its manual.
type Mesh struct {
	Title string
	// Tunnel is the port to which the mesh may redirect a connection between two of its pods.
	Tunnel int32
	// AlwaysTunnels is false if only the connections to pods of another mode use the tunnel.
	AlwaysTunnels bool
	// ControlPorts are the ports of the control plane that each pod's proxy needs.
	ControlPorts []int32

	controlPods *metav1.LabelSelector
	// probeSources are the addresses that the kubelet's probes come from instead of the node's.
	probeSources []string
}

var meshes = map[string]Mesh{
	render.MeshIstio: {
		Title: "Istio", Tunnel: 15008, ControlPorts: []int32{15012},
		controlPods: &metav1.LabelSelector{MatchLabels: labels.Set{"app": "istiod"}},
	},
	render.MeshIstioAmbient: {
		Title: "Istio's ambient mode", Tunnel: 15008, AlwaysTunnels: true,
		probeSources: []string{"169.254.7.127/32", "fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128"},
	},
	render.MeshLinkerd: {
		Title: "Linkerd", Tunnel: 4143, AlwaysTunnels: true, ControlPorts: []int32{4143, 8080, 8086, 8090},
		controlPods: &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
			{Key: "linkerd.io/control-plane-component", Operator: metav1.LabelSelectorOpIn, Values: []string{"destination", "identity"}},
		}},
	},
}

// LookUpMesh describes a value of render.Facts.Mesh. It reports false for none.
func LookUpMesh(name string) (Mesh, bool) {
	mesh, exists := meshes[name]
	return mesh, exists
}

// ListAdmittedMeshes returns the meshes that the policies beside a default policy admit.
func ListAdmittedMeshes(defaultPolicy object.Object) []string {
	return api.SplitList(defaultPolicy.Meta().Annotations[annotationMeshes])
}

// findMeshes returns the meshes that the workloads of one namespace join.
func (w *policyWriter) findMeshes(workloads []workload) (names []string) {
	namespace := workloads[0].key.Namespace
	document, _ := w.state.Get(api.Namespace.Key("", namespace))
	settings := w.Facts.ReadNamespace(namespace, document)

	isKnown := true
	for _, member := range workloads {
		template := &corev1.PodTemplateSpec{Labels: member.labels, Annotations: member.annotations, Spec: *member.spec}
		mesh := w.Facts.FindMesh(settings, template)
		names = append(names, mesh.Value)
		isKnown = isKnown && mesh.IsKnown()
	}

	// Someone with more rights may have applied the release before.
	if !isKnown {
		if applied := w.readAppliedDefault(workloads); !applied.IsZero() {
			names = append(names, ListAdmittedMeshes(applied)...)
		}
	}

	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return meshes[name].Tunnel == 0 })
}

// admitMeshes lets the pods of a default policy reach their control plane, and be probed.
func (w *policyWriter) admitMeshes(p *policy) {
	for _, name := range w.meshes[p.namespace] {
		mesh := meshes[name]
		if mesh.controlPods != nil {
			control := selectPods(w.Facts.FindMeshNamespace(name), nil)
			control.PodSelector = mesh.controlPods
			p.egress = append(slices.Clip(p.egress), egressRule{To: []peer{control}, Ports: listTCPPorts(mesh.ControlPorts)})
		}

		for _, source := range mesh.probeSources {
			p.ingress = append(p.ingress, ingressRule{From: []peer{{IPBlock: &networkingv1.IPBlock{CIDR: source}}}})
		}
	}
	p.meshes = strings.Join(w.meshes[p.namespace], ",")
}

// admitTunnels gives the pods that a policy names a second rule, for the tunnel of the mesh.
// A rule for every source gets none, because a tunnel leads to all ports of a pod.
func (w *policyWriter) admitTunnels(p *policy) {
	var tunnels []int32
	for _, name := range w.meshes[p.namespace] {
		tunnels = append(tunnels, meshes[name].Tunnel)
	}
	if len(tunnels) == 0 {
		return
	}

	ports := listTCPPorts(slices.Compact(tunnels))
	for _, rule := range p.ingress {
		if pods := listTunnelPeers(rule.From, rule.Ports); len(pods) > 0 {
			p.ingress = append(p.ingress, ingressRule{From: pods, Ports: ports})
		}
	}
	for _, rule := range p.egress {
		if pods := listTunnelPeers(rule.To, rule.Ports); len(pods) > 0 {
			p.egress = append(p.egress, egressRule{To: pods, Ports: ports})
		}
	}
}

// listTunnelPeers returns the peers of a rule whose connections a mesh may carry.
func listTunnelPeers(peers []peer, ports []port) []peer {
	if !slices.ContainsFunc(ports, func(p port) bool { return p.Protocol == nil || *p.Protocol == corev1.ProtocolTCP }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(peers), func(p peer) bool { return p.IPBlock != nil })
}

// isTunnelRule reports whether the ports of a generated rule are a result of admitTunnels.
func isTunnelRule(ports []port) bool {
	isOther := func(p port) bool {
		return p.Port == nil || (p.Port.IntVal != meshes[render.MeshIstio].Tunnel && p.Port.IntVal != meshes[render.MeshLinkerd].Tunnel)
	}
	return len(ports) > 0 && !slices.ContainsFunc(ports, isOther)
}

func listTCPPorts(numbers []int32) []port {
	var ports []corev1.ServicePort
	for _, number := range numbers {
		ports = append(ports, corev1.ServicePort{Port: number})
	}
	return listTargetPorts(ports)
}
