package index

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Values that are unique only within a namespace start with it.

func newField(values func(object.Object) []string) *object.Field {
	return &object.Field{Values: values}
}

// readTyped returns no values for an object that cannot be decoded.
func readTyped[T any](o object.Object, values func(*T) []string) []string {
	typed, err := api.Decode[T](o)
	if err != nil {
		return nil
	}
	return values(typed)
}

var namespaceField = newField(func(o object.Object) []string { return []string{o.Namespace()} })

// ByNamespace selects the objects of a namespace, which is useful to count them.
func ByNamespace(namespace string) object.Term {
	return object.Term{Field: namespaceField, Value: namespace}
}

var uidField = newField(func(o object.Object) []string { return []string{o.Meta().UID} })

// ByUID selects the object with a UID.
func ByUID(uid string) object.Term { return object.Term{Field: uidField, Value: uid} }

var ownerField = newField(func(o object.Object) (uids []string) {
	for _, ref := range o.Meta().OwnerReferences {
		uids = append(uids, ref.UID)
	}
	return uids
})

// ByOwner selects the objects with an owner reference to a UID.
func ByOwner(uid string) object.Term { return object.Term{Field: ownerField, Value: uid} }

var controllerField = newField(func(o object.Object) []string {
	if ref := o.Controller(); ref != nil {
		return []string{o.Namespace() + "/" + ref.Name}
	}
	return nil
})

// ByControllerName selects the objects whose controller has a name, of any kind and UID.
func ByControllerName(namespace, name string) object.Term {
	return object.Term{Field: controllerField, Value: namespace + "/" + name}
}

var prefixField = newField(func(o object.Object) []string {
	return []string{o.Namespace() + "/" + o.Name()[:max(0, strings.LastIndexByte(o.Name(), '-'))]}
})

// ByNamePrefix selects the objects whose name, up to its last dash, is prefix.
func ByNamePrefix(namespace, prefix string) object.Term {
	return object.Term{Field: prefixField, Value: namespace + "/" + prefix}
}

var labelField = newField(func(o object.Object) (pairs []string) {
	for key, value := range o.Meta().Labels {
		pairs = append(pairs, formatLabel(o.Namespace(), key, value))
	}
	slices.Sort(pairs)
	return pairs
})

func formatLabel(namespace, key, value string) string { return namespace + "/" + key + "=" + value }

// ByLabel selects the objects of a namespace that have a label.
func ByLabel(namespace, key, value string) object.Term {
	return object.Term{Field: labelField, Value: formatLabel(namespace, key, value)}
}

var nodeField = newField(func(o object.Object) []string {
	if api.Pod.Is(o) {
		return readTyped(o, func(p *corev1.Pod) []string { return []string{p.Spec.NodeName} })
	}
	return readTyped(o, func(g *api.Grant) []string {
		if len(g.Spec.Nodes) == 0 && g.Spec.Concerns("") {
			return []string{""}
		}
		return g.Spec.Nodes
	})
})

// ByNode selects the Pods on a node, or the Grants that name it. The empty name selects
// unbound Pods, or the Grants that concern every node.
func ByNode(name string) object.Term { return object.Term{Field: nodeField, Value: name} }

var consumerField = newField(func(o object.Object) []string {
	if api.GrantKind.Is(o) {
		return readTyped(o, func(g *api.Grant) []string { return []string{g.Spec.ConsumerNamespace + "/" + g.Spec.Consumer} })
	}
	return readTyped(o, func(d *api.Dependency) []string {
		return []string{d.Namespace + "/" + d.Spec.Consumer.Kind + "/" + d.Spec.Consumer.Name}
	})
})

// ByConsumer selects the Dependencies or Grants of a consumer such as "Deployment/web".
func ByConsumer(namespace, consumer string) object.Term {
	return object.Term{Field: consumerField, Value: namespace + "/" + consumer}
}

var endpointField = newField(func(o object.Object) []string {
	return readTyped(o, func(s *discoveryv1.EndpointSlice) (uids []string) {
		for _, e := range s.Endpoints {
			if e.TargetRef != nil && e.TargetRef.Kind == api.Pod.Kind {
				uids = append(uids, string(e.TargetRef.UID))
			}
		}
		return uids
	})
})

// ByEndpoint selects the EndpointSlices that name a pod.
func ByEndpoint(podUID string) object.Term { return object.Term{Field: endpointField, Value: podUID} }

var addressField = newField(func(o object.Object) []string {
	return readTyped(o, func(g *api.Grant) (ips []string) {
		for _, ip := range g.Spec.Pods {
			ips = append(ips, ip)
		}
		return ips
	})
})

// ByGrantedAddress selects the Grants that name a pod's address.
func ByGrantedAddress(ip string) object.Term { return object.Term{Field: addressField, Value: ip} }

var offerField = newField(func(o object.Object) []string {
	return readTyped(o, func(d *api.Dependency) (uids []string) {
		if d.Status.Consent == nil {
			return nil
		}
		for _, service := range d.Status.Consent.Services {
			uids = append(uids, service.OfferUID)
		}
		return uids
	})
})

// ByOffer selects the Dependencies whose recorded consent names an Offer.
func ByOffer(uid string) object.Term { return object.Term{Field: offerField, Value: uid} }
