package lower

import (
	"encoding/json"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// FindTarget returns the Service that o leads to if it is the egress policy of a
// Dependency, or else the zero Key.
func FindTarget(o object.Object) object.Key {
	service, _, _ := ReadEgress(o)
	return service
}

// ReadEgress returns the target of o if that is the egress policy of a Dependency. The Service
// is zero for a target outside the cluster.
func ReadEgress(o object.Object) (service object.Key, ports []api.PortName, isEgress bool) {
	if !IsPolicy(o) || o.Meta().Annotations[AnnotationConsumer] == "" {
		return service, nil, false
	}

	var grants []grant
	if err := json.Unmarshal([]byte(o.Meta().Annotations[annotationGrants]), &grants); err != nil || len(grants) == 0 {
		return service, nil, false
	}

	var to access.Destination
	for _, g := range grants {
		ports = append(ports, parseTarget(g.Target, &to)...)
	}
	return to.Key, ports, true
}

// IsAboutService reports whether o is a generated policy that opens a Service to callers other
// than the release's own consumers.
func IsAboutService(o object.Object, service object.Key, selector labels.Set) bool {
	p, err := api.Decode[networkingv1.NetworkPolicy](o)
	isNamed := strings.Contains(o.Name(), service.Name) || len(o.Name()) >= 60 // it may be shortened
	if err != nil || !isNamed || o.Namespace() != service.Namespace || len(p.Spec.Ingress) == 0 || len(selector) == 0 {
		return false
	}

	if strings.HasPrefix(o.Name(), selfPolicy) {
		return strings.HasPrefix(o.Name(), selfPolicy+service.Name+".")
	}
	return includes(p.Spec.PodSelector.MatchLabels, selector)
}

// IsIngressFor reports whether o is the provider's half of a Dependency's egress policy.
func IsIngressFor(o, egress object.Object) bool {
	if !IsPolicy(o) || !IsPolicy(egress) || o.Meta().Annotations[AnnotationConsumer] != egress.Meta().Annotations[AnnotationConsumer] {
		return false
	}
	ingress, err := api.Decode[networkingv1.NetworkPolicy](o)
	if err != nil || len(ingress.Spec.Ingress) == 0 {
		return false
	}

	namespace, pods, _ := readRule(egress)
	return namespace == o.Namespace() && includes(ingress.Spec.PodSelector.MatchLabels, pods)
}

// includes reports whether the selector of a provider's policy has all labels of its Service's selector.
func includes(policy, service labels.Set) bool {
	return labels.SelectorFromValidatedSet(service).Matches(policy)
}
