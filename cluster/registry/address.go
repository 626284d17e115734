package registry

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Addresses are handed out through records in the store, written in the same
// command as their holder: "10.64.3.7 belongs to pod UID". The precondition on
// the record is what keeps two holders apart, whoever proposes them. A pod's
// record stays when the pod is gone, as released, so that the address unused
// for longest is taken next.
const (
	recordGroup   = "internal.writ.dev"
	recordVersion = "v1"
	recordKind    = "Address"

	poolClusterIP = "cluster-ips"
	poolNodePort  = "node-ports"
	poolPodCIDR   = "pod-cidrs"

	firstNodePort, lastNodePort = api.FirstNodePort, api.LastNodePort
	// The first addresses of the Service range are kept for the cluster itself.
	firstClusterIP = 16
	// Of a node's /24, .0 and .255 are no host addresses and .1 is the node's.
	firstPodIP, podIPs = 2, 253
)

func nodePort(i int) string { return strconv.Itoa(firstNodePort + i) }

// addressAt returns the ith address of a range.
func addressAt(p netip.Prefix, i int) netip.Addr {
	b := p.Addr().As4()
	binary.BigEndian.PutUint32(b[:], binary.BigEndian.Uint32(b[:])+uint32(i))
	return netip.AddrFrom4(b)
}

// pool is one range of values.
type pool struct {
	name string
	size int
	// value is the i-th of the range, and the name of its record.
	value func(i int) string
	// remember keeps records of released values.
	remember bool
	// what names the values in errors.
	what string
	// node is set to allocate a pod address on that node.
	node string
}

var nodePortPool = pool{name: poolNodePort, size: lastNodePort - firstNodePort + 1, value: nodePort, what: "node ports"}

func (t *tx) clusterIPPool() pool {
	services := t.readNetworks().Services
	return pool{
		name: poolClusterIP, size: 1<<(32-services.Bits()) - firstClusterIP - 1, what: "addresses of --service-cidr " + services.String(),
		value: func(i int) string { return addressAt(services, firstClusterIP+i).String() },
	}
}

// podCIDRPool holds the nodes' ranges, named by their address: a name has no slash.
func (t *tx) podCIDRPool() pool {
	pods := t.readNetworks().Pods
	return pool{
		name: poolPodCIDR, size: 1 << (24 - pods.Bits()), remember: true, what: "node ranges of --pod-cidr " + pods.String(),
		value: func(i int) string { return addressAt(pods, i<<8).String() },
	}
}

// podPool is the range of a node's CIDR, which must be an IPv4 /24.
func podPool(cidr string) (pool, error) {
	p, err := netip.ParsePrefix(cidr)
	if err != nil || !p.Addr().Is4() || p.Bits() != 24 {
		return pool{}, fmt.Errorf("pod CIDR %q is not an IPv4 /24", cidr)
	}
	a := p.Masked().Addr().As4()
	return pool{
		name: fmt.Sprintf("pods-%d-%d-%d", a[0], a[1], a[2]), size: podIPs, remember: true, what: "pod addresses of " + cidr,
		value: func(i int) string { return fmt.Sprintf("%d.%d.%d.%d", a[0], a[1], a[2], firstPodIP+i) },
	}, nil
}

func (p pool) key(value string) object.Key {
	return object.Key{Group: recordGroup, Kind: recordKind, Namespace: p.name, Name: value}
}

// holder returns the UID that holds the value; known is false when there is
// no record of it.
func (t *tx) holder(p pool, value string) (uid string, known bool) {
	o, ok := t.get(p.key(value))
	if !ok {
		return "", false
	}
	spec, _ := o.Tree()["spec"].(map[string]any)
	uid, _ = spec["uid"].(string)
	return uid, true
}

// take makes uid the holder of value; false when another one is.
func (t *tx) take(p pool, value, uid string) bool {
	if held, known := t.holder(p, value); known && held != "" && held != uid {
		return false
	}
	t.record(p, value, uid)
	return true
}

// give releases value, if uid holds it.
func (t *tx) give(p pool, value, uid string) {
	if held, known := t.holder(p, value); !known || held != uid {
		return
	}
	if p.remember {
		t.setRecordField(p.key(value), "uid", "")
	} else {
		t.stage(p.key(value), object.Object{})
	}
}

func newRecord(key object.Key) map[string]any {
	return map[string]any{
		"apiVersion": recordGroup + "/" + recordVersion, "kind": recordKind,
		"metadata": map[string]any{"namespace": key.Namespace, "name": key.Name},
	}
}

// record makes uid the holder of a value.
func (t *tx) record(p pool, value, uid string) {
	tree := newRecord(p.key(value))
	child(tree, "spec")["uid"] = uid
	if p.node != "" {
		child(tree, "spec")["takenAt"] = t.now.Format(time.RFC3339)
	}
	t.stageRecord(tree)
}

// setRecordField changes a record, if it exists.
func (t *tx) setRecordField(key object.Key, name, value string) {
	if o, ok := t.get(key); ok {
		tree := o.Versioned(0).Tree()
		child(tree, "spec")[name] = value
		t.stageRecord(tree)
	}
}

func (t *tx) stageRecord(tree map[string]any) {
	if o, err := object.FromTree(tree); err == nil { // Strings always encode.
		t.stage(o.Key(), o)
	}
}

// pick finds a free value for uid: one never used if there is, else the one
// released longest ago. It starts at a place that depends on uid, so that
// writers at the same time seldom want the same.
func (t *tx) pick(p pool, uid string) (string, error) {
	h := fnv.New32a()
	_, _ = h.Write([]byte(uid))
	start := int(h.Sum32() % uint32(p.size))
	for i := range p.size {
		value := p.value((start + i) % p.size)
		if _, known := t.holder(p, value); !known {
			t.record(p, value, uid)
			return value, nil
		}
	}
	var released []object.Object
	for o := range t.each(recordGroup, recordKind, p.name) {
		if held, _ := t.holder(p, o.Name()); held == "" && revisionOf(o) != 0 && !t.isOutsideNetworks(o.Name()) {
			released = append(released, o)
		}
	}
	if len(released) == 0 {
		return "", newExhausted("all %d %s are in use", p.size, p.what)
	}
	slices.SortStableFunc(released, func(a, b object.Object) int { return cmp.Compare(revisionOf(a), revisionOf(b)) })
	value := released[0].Name()
	if p.node != "" {
		var waitingFor string
		if value, waitingFor = t.findReusable(released, p.node); value == "" {
			return "", newExhausted("the free %s are waiting for %s", p.what, waitingFor)
		}
	}
	t.record(p, value, uid)
	return value, nil
}

// isOutsideNetworks finds the records that an earlier --pod-cidr left behind.
func (t *tx) isOutsideNetworks(address string) bool {
	ip, _ := netip.ParseAddr(address)
	return !t.readNetworks().Pods.Contains(ip)
}

// newExhausted is a 403, like an exceeded quota.
func newExhausted(format string, args ...any) error {
	return apierrors.NewForbidden(schema.GroupResource{}, "", fmt.Errorf(format, args...))
}

// allocate gives next the addresses its kind has. live is zero on create.
func (t *tx) allocate(k api.Kind, next, live object.Object) (object.Object, error) {
	allocate := findHooks(k.Group, k.Kind).allocate
	if allocate == nil {
		return next, nil
	}
	tree := next.Tree()
	if err := allocate(t, k, next, live, tree); err != nil {
		return next, err
	}
	return object.FromTree(tree)
}

func (t *tx) allocateNode(k api.Kind, next, live object.Object, tree map[string]any) error {
	spec, uid := child(tree, "spec"), next.Meta().UID
	cidr, _ := spec["podCIDR"].(string)
	if !live.IsZero() {
		if was, _ := child(live.Tree(), "spec")["podCIDR"].(string); was != "" && was != cidr {
			return invalid(k, next.Name(), problem(api.CodeImmutable, ".spec.podCIDR", "pod CIDR %s is immutable", was))
		}
	}
	if cidr == "" {
		name, err := t.pickCIDR(uid)
		if err != nil {
			return err
		}
		cidr = name
	} else if !t.takeCIDR(cidr, uid) {
		return invalid(k, next.Name(), problem(api.CodeInvalid, ".spec.podCIDR", "%s is in use by another node, or not a /24 of %s", cidr, t.readNetworks().Pods))
	}
	if n := t.readNetworks(); n != api.ReadNetworks(next.Meta().Annotations) {
		annotateNetworks(tree, n)
	}
	spec["podCIDR"], spec["podCIDRs"] = cidr, []any{cidr}
	return nil
}

func (t *tx) pickCIDR(uid string) (string, error) {
	p := t.podCIDRPool()
	// Node networks are handed out in order, so that addresses are easy to read.
	for i := range p.size {
		if _, known := t.get(p.key(p.value(i))); !known {
			t.record(p, p.value(i), uid)
			return p.value(i) + "/24", nil
		}
	}
	name, err := t.pick(p, uid)
	return name + "/24", err
}

func (t *tx) takeCIDR(cidr, uid string) bool {
	address := strings.TrimSuffix(cidr, "/24")
	return ip24(address) == cidr && !t.isOutsideNetworks(address) && t.take(t.podCIDRPool(), address, uid)
}

// assignAddress writes an address on a node into the tree of the pod next.
func (t *tx) assignAddress(k api.Kind, next object.Object, tree map[string]any, node string) error {
	n, ok := t.get(api.Node.Key("", node))
	if !ok {
		return invalid(k, next.Name(), problem(api.CodeNotFound, ".spec.nodeName", "node %q does not exist", node))
	}
	if next.Meta().DeletionTimestamp != "" {
		return conflict(k, next.Name(), fmt.Sprintf("pod %s is being deleted, cannot be assigned to a host", next.Name()))
	}
	typed, err := api.Decode[corev1.Node](n)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	p, err := podPool(typed.Spec.PodCIDR)
	if err != nil {
		return apierrors.NewInternalError(fmt.Errorf("node %s: %w", node, err))
	}
	p.node = node
	ip, err := t.pick(p, next.Meta().UID)
	if err != nil {
		return err
	}
	status := child(tree, "status")
	status["podIP"], status["podIPs"] = ip, []any{map[string]any{"ip": ip}}
	setCondition(status, map[string]any{"type": "PodScheduled", "status": "True", "lastTransitionTime": t.now.Format(time.RFC3339)})
	return nil
}

// setCondition replaces the condition of c's type, or adds it.
func setCondition(status, c map[string]any) {
	list, _ := status["conditions"].([]any)
	for i := range list {
		if have, _ := list[i].(map[string]any); have["type"] == c["type"] {
			list[i] = c
			return
		}
	}
	status["conditions"] = append(list, c)
}

// release gives back what a removed object held.
func (t *tx) release(k api.Kind, o object.Object) {
	if release := findHooks(k.Group, k.Kind).release; release != nil {
		release(t, o.Meta().UID, o.Tree())
	}
}

func (t *tx) releaseService(uid string, tree map[string]any) {
	ips, ports := serviceAddresses(child(tree, "spec"))
	annotations, _ := metadata(tree)["annotations"].(map[string]any)
	if address, ok := annotations[api.AnnotationAddress].(string); ok {
		ips = append(ips, address)
	}

	for _, ip := range ips {
		t.give(t.clusterIPPool(), ip, uid)
	}
	for _, port := range ports {
		t.give(nodePortPool, port, uid)
	}
}

func (t *tx) releaseNode(uid string, tree map[string]any) {
	if cidr, _ := child(tree, "spec")["podCIDR"].(string); cidr != "" {
		t.give(t.podCIDRPool(), strings.TrimSuffix(cidr, "/24"), uid)
	}
}

func (t *tx) releasePod(uid string, tree map[string]any) {
	ip, _ := child(tree, "status")["podIP"].(string)
	if p, err := podPool(ip24(ip)); err == nil {
		t.give(p, ip, uid)
	}
}

// ip24 returns the /24 that an IPv4 address is in, or "".
func ip24(ip string) string {
	a, err := netip.ParseAddr(ip)
	if err != nil {
		return ""
	}
	p, err := a.Prefix(24)
	if err != nil {
		return ""
	}
	return p.String()
}

func number(v any) int {
	n, _ := v.(json.Number)
	i, _ := strconv.Atoi(string(n))
	return i
}
