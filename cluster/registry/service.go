package registry

import (
	"encoding/json"
	"net/netip"
	"reflect"
	"slices"
	"strconv"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// serviceAddresses lists the cluster IPs and node ports in a Service's spec.
func serviceAddresses(spec map[string]any) (ips, ports []string) {
	if ip, _ := spec["clusterIP"].(string); ip != "" && ip != "None" {
		ips = append(ips, ip)
	}
	list, _ := spec["ports"].([]any)
	for _, p := range list {
		port, _ := p.(map[string]any)
		if n := number(port["nodePort"]); n != 0 && !slices.Contains(ports, strconv.Itoa(n)) {
			ports = append(ports, strconv.Itoa(n))
		}
	}
	return ips, ports
}

// hasClusterIP says whether Services of this type have a cluster IP, and
// hasNodePorts whether node ports.
func hasClusterIP(spec map[string]any) bool { return spec["type"] != "ExternalName" }
func hasNodePorts(spec map[string]any) bool {
	return spec["type"] == "NodePort" || spec["type"] == "LoadBalancer"
}

func (t *tx) carryService(tree, was map[string]any) {
	spec, old := child(tree, "spec"), child(was, "spec")
	carryServiceAddresses(spec, old)
	carryAnnotation(api.AnnotationAddress)(t, tree, was)
	if spec["type"] == old["type"] {
		return
	}
	// A change of type drops the unchanged fields that the new type cannot have.
	drop := func(names ...string) {
		for _, name := range names {
			if reflect.DeepEqual(spec[name], old[name]) {
				delete(spec, name)
			}
		}
	}
	if old["type"] == "LoadBalancer" {
		drop("allocateLoadBalancerNodePorts", "loadBalancerClass")
		tree["status"] = map[string]any{"loadBalancer": map[string]any{}}
	}
	if !hasClusterIP(spec) {
		drop("clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy")
	}
	if hasNodePorts(old) && !hasNodePorts(spec) {
		drop("externalTrafficPolicy")
		_, allocated := serviceAddresses(old)
		ports, _ := spec["ports"].([]any)
		for _, p := range ports {
			if port, _ := p.(map[string]any); slices.Contains(allocated, strconv.Itoa(number(port["nodePort"]))) {
				delete(port, "nodePort")
			}
		}
	}
}

// carryServiceAddresses keeps the live addresses where an update leaves them out. Who
// changes clusterIP alone, as old clients do, means clusterIPs too.
func carryServiceAddresses(spec, was map[string]any) {
	if ip, _ := spec["clusterIP"].(string); ip != "" && ip != was["clusterIP"] && reflect.DeepEqual(spec["clusterIPs"], was["clusterIPs"]) {
		spec["clusterIPs"] = []any{ip}
	}
	if hasClusterIP(spec) && hasClusterIP(was) && spec["clusterIP"] == nil {
		copyField(spec, was, "clusterIP")
		copyField(spec, was, "clusterIPs")
	}
	if !hasNodePorts(spec) || !hasNodePorts(was) {
		return
	}
	ports, _ := spec["ports"].([]any)
	old, _ := was["ports"].([]any)
	for _, p := range ports {
		port, _ := p.(map[string]any)
		if port == nil || port["nodePort"] != nil {
			continue
		}
		for _, o := range old {
			op, _ := o.(map[string]any)
			if op["port"] == port["port"] && protocol(op) == protocol(port) && op["nodePort"] != nil {
				port["nodePort"] = op["nodePort"]
			}
		}
	}
}

func protocol(port map[string]any) string {
	if p, _ := port["protocol"].(string); p != "" {
		return p
	}
	return "TCP"
}

// allocateService gives a Service its cluster IP and node ports, takes those
// that its author chose, and gives back those that it no longer has.
func (t *tx) allocateService(k api.Kind, next, live object.Object, tree map[string]any) error {
	spec, uid := child(tree, "spec"), next.Meta().UID
	if err := t.serviceIP(k, next.Key(), uid, spec); err != nil {
		return err
	}
	if err := t.servicePorts(k, next.Key(), uid, spec); err != nil {
		return err
	}
	if err := t.allocateStableAddress(next, live, tree); err != nil {
		return err
	}
	if live.IsZero() {
		return nil
	}
	oldIPs, oldPorts := serviceAddresses(child(live.Tree(), "spec"))
	ips, ports := serviceAddresses(spec)
	for _, ip := range oldIPs {
		if !slices.Contains(ips, ip) {
			t.give(t.clusterIPPool(), ip, uid)
		}
	}
	for _, p := range oldPorts {
		if !slices.Contains(ports, p) {
			t.give(nodePortPool, p, uid)
		}
	}
	return nil
}

// allocateStableAddress keeps an address for a headless Service as long as it asks for one.
// No writer chooses the address.
func (t *tx) allocateStableAddress(next, live object.Object, tree map[string]any) (err error) {
	uid, address := next.Meta().UID, ""
	if !live.IsZero() {
		address = live.Meta().Annotations[api.AnnotationAddress]
	}

	annotations, _ := metadata(tree)["annotations"].(map[string]any)
	if annotations[api.AnnotationStableAddress] != "true" || child(tree, "spec")["clusterIP"] != "None" {
		if address != "" {
			t.give(t.clusterIPPool(), address, uid)
		}
		delete(annotations, api.AnnotationAddress)
		if address != "" && len(annotations) == 0 {
			delete(metadata(tree), "annotations")
		}
		return nil
	}

	if address == "" {
		address, err = t.pick(t.clusterIPPool(), uid)
	}
	annotations[api.AnnotationAddress] = address
	return err
}

func (t *tx) serviceIP(k api.Kind, key object.Key, uid string, spec map[string]any) error {
	name := key.Name
	if !hasClusterIP(spec) {
		delete(spec, "clusterIP")
		delete(spec, "clusterIPs")
		return nil
	}
	ip, _ := spec["clusterIP"].(string)
	switch {
	case ip == "None":
	case ip == api.APIServiceIP && key == api.Service.Key(api.APIServiceNamespace, api.APIServiceName):
	case ip == "":
		seed := uid
		if t.r.o.BalancerSeed != "" && spec["type"] == "LoadBalancer" {
			seed = t.r.o.BalancerSeed + key.String()
		}
		free, err := t.pick(t.clusterIPPool(), seed)
		if err != nil {
			return err
		}
		t.record(t.clusterIPPool(), free, uid)
		ip = free
	case !t.isServiceAddress(ip):
		p := t.clusterIPPool()
		return invalid(k, name, problem(api.CodeInvalid, ".spec.clusterIP", "%s is not in the Service IP range, %s to %s", ip, p.value(0), p.value(p.size-1)))
	case !t.take(t.clusterIPPool(), ip, uid):
		return invalid(k, name, problem(api.CodeInvalid, ".spec.clusterIP", "%s is already allocated", ip))
	}
	spec["clusterIP"], spec["clusterIPs"] = ip, []any{ip}
	return nil
}

func (t *tx) isServiceAddress(ip string) bool {
	services := t.readNetworks().Services
	a, _ := netip.ParseAddr(ip)
	return services.Contains(a.Next()) && !a.Less(addressAt(services, firstClusterIP))
}

func (t *tx) servicePorts(k api.Kind, key object.Key, uid string, spec map[string]any) error {
	name := key.Name
	list, _ := spec["ports"].([]any)
	for i, p := range list {
		port, _ := p.(map[string]any)
		if port == nil {
			continue
		}
		if !hasNodePorts(spec) {
			delete(port, "nodePort")
			continue
		}
		path := ".spec.ports[" + strconv.Itoa(i) + "].nodePort"
		switch n := number(port["nodePort"]); {
		case n == 0:
			free, err := t.pickNodePort(key, number(port["port"]), uid+"/"+strconv.Itoa(i))
			if err != nil {
				return err
			}
			t.record(nodePortPool, free, uid)
			port["nodePort"] = json.Number(free)
		case n < firstNodePort || n > lastNodePort:
			return invalid(k, name, problem(api.CodeInvalid, path, "%d is not in the NodePort range, %d to %d", n, firstNodePort, lastNodePort))
		case !t.take(nodePortPool, strconv.Itoa(n), uid):
			return invalid(k, name, problem(api.CodeInvalid, path, "%d is already allocated", n))
		}
	}
	return nil
}

func (t *tx) pickNodePort(service object.Key, port int, seed string) (string, error) {
	if propose := t.r.o.ProposeNodePort; propose != nil {
		n := int(propose(service, int32(port)))
		if _, isTaken := t.holder(nodePortPool, strconv.Itoa(n)); !isTaken && n >= firstNodePort && n <= lastNodePort {
			return strconv.Itoa(n), nil
		}
	}
	return t.pick(nodePortPool, seed)
}
