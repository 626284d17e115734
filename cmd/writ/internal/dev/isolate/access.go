package isolate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

func formatServiceEntry(namespace, name string) string { return "Service/" + namespace + "/" + name }

func isAPI(namespace, service string) bool {
	return namespace == metav1.NamespaceDefault && service == "kubernetes"
}

func formatHostEntry(t *api.ExternalTarget) string {
	return "host/" + cmp.Or(t.Host, strings.TrimSuffix(t.CIDR, "/32"))
}

// guardAccess finds the ways from a document to data outside the copy.
func (x *deriver) guardAccess(it *item) {
	switch {
	case it.is(api.DependencyKind):
		x.guardDependency(it)
	case it.is(api.Service):
		x.guardExternalName(it)
	case it.is(api.Endpoints), it.is(api.EndpointSlice):
		x.require(it.String(), it, "", "reach the same addresses as the environment")
	case it.is(api.OfferKind): // no other namespace may come to depend on a copy
		it.root.Get("spec").Remove("visibility", "approval", "approved")
	}

	for _, spec := range listClaimSpecs(it) {
		if spec.Has("dataSource") || spec.Has("dataSourceRef") {
			x.require(it.String(), it, spec.Path, "start from existing data")
		}
	}
	for _, volume := range findPodSpec(it).Find("volumes") {
		if kind := findExistingVolume(volume); kind != "" {
			x.require(it.String(), it, volume.Path, "mount the environment's "+kind+" volume")
		}
	}
}

// existingVolumes are the volume types that name storage outside of any namespace.
var existingVolumes = []string{"hostPath", "nfs", "iscsi", "fc", "cephfs", "rbd", "awsElasticBlockStore", "gcePersistentDisk", "azureDisk", "azureFile", "csi"}

func findExistingVolume(volume reference.Node) string {
	if i := slices.IndexFunc(existingVolumes, volume.Has); i >= 0 {
		return existingVolumes[i]
	}
	return ""
}

func findPodSpec(it *item) reference.Node {
	path, hasPods := reference.FindPodTemplate(it.key)
	if !hasPods {
		return reference.Node{}
	}
	return it.root.Get(path).Get("spec")
}

func listClaimSpecs(it *item) []reference.Node {
	if it.is(api.PersistentVolumeClaim) {
		return it.root.Find("spec")
	}
	return it.root.Find("spec.volumeClaimTemplates.spec")
}

func (x *deriver) guardDependency(it *item) {
	d := render.DecodeDependency(it.Object)
	if d == nil || isProvisioned(d) {
		return
	}

	switch target := d.Spec.Target; {
	case target.External != nil:
		x.guardHost(it, ".spec.target", target.External)
	case target.Instance == api.InstanceAny:
		x.guardAnyInstance(it, target)
	case d.TargetService() != nil:
		x.guardService(it, d)
	}
}

// guardHost lets web APIs pass, whose data needs credentials. Any other port may be a database's.
func (x *deriver) guardHost(it *item, path string, t *api.ExternalTarget) {
	entry := formatHostEntry(t)
	name := strings.TrimPrefix(entry, "host/")
	isWeb := len(t.Ports) > 0 && !slices.ContainsFunc(t.Ports, func(port int32) bool { return port != 80 && port != 443 })
	if isWeb {
		x.externalHosts = append(x.externalHosts, name)
		return
	}

	if name == api.AnyPublicHost {
		name = "any public host"
	}
	x.require(entry, it, path, "reach "+name+", like the environment")
}

// guardAnyInstance limits the choice to the copy's own Offers, if it has any.
func (x *deriver) guardAnyInstance(it *item, target api.DependencyTarget) {
	namespace := it.root.Text("spec.target.where.namespace")
	if x.inventory.offeredClasses[target.Class] && (namespace == "" || x.inventory.hasNamespace(namespace)) {
		it.root.Get("spec.target").EnsureMap("where").SetText("namespace", x.Namespace)
		return
	}
	x.require(it.String(), it, ".spec.target", "use an existing instance of "+target.Class)
}

func (x *deriver) guardService(it *item, d *api.Dependency) {
	service := d.TargetService()
	namespace := x.findOriginal(cmp.Or(service.Namespace, d.Namespace))
	if x.inventory.hasService(namespace, service.Name) {
		return
	}
	if !isAPI(namespace, service.Name) && !x.requireService(it, ".spec.target", namespace, service.Name) {
		return
	}

	// Pods call a neighbor by its short name, which only an alias gives a meaning in the copy.
	// A guest in the neighbor's namespace needs none.
	isNeighbor := namespace != x.Namespace && namespace == x.findOriginal(d.Namespace) && d.Spec.Binding == nil && d.Spec.Target.Service != nil
	target := it.root.Get("spec.target.offer")
	if d.Spec.Target.Service != nil {
		target = it.root.Get("spec.target.service")
	}
	if isNeighbor && !isAPI(namespace, service.Name) {
		target.Remove("namespace")
		x.addAlias(it, namespace, service.Name)
		return
	}
	target.SetText("namespace", namespace)
}

func (x *deriver) requireService(it *item, path, namespace, name string) bool {
	consequence := fmt.Sprintf("use the Service %s/%s, which is not among its documents", namespace, name)
	return x.require(formatServiceEntry(namespace, name), it, path, consequence)
}

func (x *deriver) addAlias(cause *item, namespace, name string) {
	o, err := api.Encode(api.Service, &corev1.Service{
		Namespace: x.Namespace, Name: name, Labels: map[string]string{Label: x.Name},
		Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: name + "." + namespace + ".svc.cluster.local"},
	})
	if err != nil {
		x.reject(cause, ".spec.target", err.Error(), "")
		return
	}
	x.aliases[name] = render.Document{Object: o, Origin: render.Origin{Pos: cause.Origin.Field(".spec.target")}}
}

func (x *deriver) guardExternalName(it *item) {
	const path = ".spec.externalName"

	host := strings.TrimSuffix(it.root.Text("spec.externalName"), ".")
	if host == "" {
		return
	}

	if r, ok := reference.ParseServiceAddress("", host); ok && api.IsClusterName(host) {
		if !x.inventory.hasService(r.Target.Namespace, r.Target.Name) {
			x.requireService(it, path, r.Target.Namespace, r.Target.Name)
		}
		return
	}

	target := &api.ExternalTarget{Host: host}
	if service, err := api.Decode[corev1.Service](it.Object); err == nil {
		for _, port := range service.Spec.Ports {
			target.Ports = append(target.Ports, port.Port)
		}
	}
	x.guardHost(it, path, target)
}

// exclusiveAnnotations name an address, or give away hosts, that only the environment may have.
var exclusiveAnnotations = []string{
	api.AnnotationShareHosts,
	"external-dns.alpha.kubernetes.io/hostname", "external-dns.alpha.kubernetes.io/internal-hostname",
	"kubernetes.io/ingress.global-static-ip-name", "kubernetes.io/ingress.regional-static-ip-name",
	"metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs", "lbipam.cilium.io/ips",
	"service.beta.kubernetes.io/aws-load-balancer-eip-allocations", "service.beta.kubernetes.io/aws-load-balancer-name",
	"service.beta.kubernetes.io/azure-load-balancer-ipv4", "service.beta.kubernetes.io/azure-pip-name",
	"alb.ingress.kubernetes.io/load-balancer-name", "nginx.ingress.kubernetes.io/server-alias",
}

// releaseExclusive removes the claims to ports, addresses and volumes that one cluster has only once.
func (x *deriver) releaseExclusive(it *item) {
	var removed []string
	remove := func(n reference.Node, names ...string) {
		for _, name := range names {
			if n.Member(name).Value != nil {
				n.Remove(name)
				removed = append(removed, name)
			}
		}
	}

	remove(it.root.Get("metadata.annotations"), exclusiveAnnotations...)
	if spec := it.root.Get("spec"); it.is(api.Service) {
		remove(spec, "loadBalancerIP", "externalIPs", "healthCheckNodePort")
		if spec.Text("clusterIP") != corev1.ClusterIPNone {
			remove(spec, "clusterIP", "clusterIPs")
		}
		for _, port := range spec.Find("ports") {
			remove(port, "nodePort")
		}
	}

	for _, spec := range listClaimSpecs(it) {
		isStatic := spec.Has("volumeName") || spec.Has("selector")
		if isStatic { // its class, if any, may have only the environment's volumes
			remove(spec, "volumeName", "selector", "storageClassName")
		}
	}

	if pod := findPodSpec(it); pod.IsTrue("hostNetwork") {
		x.require(it.String(), it, pod.Path+".hostNetwork", "use the same ports of the nodes as the environment")
	} else {
		for _, container := range reference.ListContainers(pod) {
			for _, port := range container.Find("ports") {
				remove(port, "hostPort", "hostIP")
			}
		}
	}

	if len(removed) > 0 {
		x.notef("%s omits %s, which only the environment can have", it, strings.Join(slices.Compact(removed), ", "))
	}
}

// unpublish leaves no way into the copy from outside the cluster.
func (x *deriver) unpublish() {
	x.items = slices.DeleteFunc(x.items, func(it *item) bool { return reference.IsRoute(it.key) })
	for _, it := range x.items {
		spec := it.root.Get("spec")
		serviceType := corev1.ServiceType(spec.Text("type"))
		if it.is(api.Service) && (serviceType == corev1.ServiceTypeNodePort || serviceType == corev1.ServiceTypeLoadBalancer) {
			spec.Remove("type", "externalTrafficPolicy", "loadBalancerClass", "loadBalancerSourceRanges", "allocateLoadBalancerNodePorts")
		}
	}
}
