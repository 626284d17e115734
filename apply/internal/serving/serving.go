// Package serving says how traffic reaches a workload's pods, and whether other pods can
// run beside them. Its functions only compare objects, any of which may be zero.
package serving

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// decode returns nil unless o is a valid object of the kind.
func decode[T any](kind api.Kind, o object.Object) *T {
	if o.IsZero() || !kind.Is(o) {
		return nil
	}

	typed, err := api.Decode[T](o)
	if err != nil {
		return nil
	}
	return typed
}

func findTemplate(workload object.Object) *corev1.PodTemplateSpec {
	if workload.IsZero() {
		return nil
	}
	template, _ := api.PodTemplate(workload)
	return template
}

// IsLongRunning reports whether o is a workload whose pods do not end by themselves.
func IsLongRunning(o object.Object) bool {
	template := findTemplate(o)
	return template != nil && (template.Spec.RestartPolicy == "" || template.Spec.RestartPolicy == corev1.RestartPolicyAlways)
}

// Matches reports whether a selector matches the labels of a workload's pods.
func Matches(selector *metav1.LabelSelector, workload object.Object) bool {
	template := findTemplate(workload)
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && template != nil && parsed.Matches(labels.Set(template.Labels))
}

// Selects reports whether o is a Service or a NetworkPolicy for a workload's pods.
func Selects(o, workload object.Object) bool {
	if o.IsZero() || workload.IsZero() || o.Namespace() != workload.Namespace() {
		return false
	}

	if service := decode[corev1.Service](api.Service, o); service != nil {
		return len(service.Spec.Selector) > 0 && Matches(&metav1.LabelSelector{MatchLabels: service.Spec.Selector}, workload)
	}
	policy := decode[networkingv1.NetworkPolicy](api.NetworkPolicy, o)
	return policy != nil && Matches(&policy.Spec.PodSelector, workload)
}

// Backend is a workload with the Services that select its pods.
type Backend struct {
	Workload object.Object
	Services []object.Key
}

// IsReachedThrough reports whether o sends or admits traffic to the backend.
func (b Backend) IsReachedThrough(o object.Object) bool {
	if o.IsZero() {
		return false
	}

	if offer := decode[api.Offer](api.OfferKind, o); offer != nil {
		named := offer.Spec.Backend.Workload
		isAdmitted := named == nil || named.Kind == b.Workload.Kind() && named.Name == b.Workload.Name()
		return isAdmitted && slices.Contains(b.Services, api.Service.Key(o.Namespace(), o.Name()))
	}
	if IsRoute(o.Key()) { // each kind has its own field for the name
		return slices.ContainsFunc(b.Services, func(k object.Key) bool {
			return k.Namespace == o.Namespace() && bytes.Contains(o.MemberJSON("spec"), []byte(`"name":`+strconv.Quote(k.Name)))
		})
	}
	return Selects(o, b.Workload) || CountSelectors(o, b.Workload) > 0 || slices.Contains(b.Services, FindTarget(o))
}

// IsRoute reports whether k is an Ingress, or a route such as those of the Gateway API.
func IsRoute(k object.Key) bool { return k.Kind == "Ingress" || strings.HasSuffix(k.Kind, "Route") }

// FindTarget returns the Service that o names if it is a Dependency, or else the zero Key.
func FindTarget(o object.Object) object.Key {
	d := decode[api.Dependency](api.DependencyKind, o)
	if d == nil || d.TargetService() == nil {
		return object.Key{}
	}
	return api.Service.Key(cmp.Or(d.TargetService().Namespace, d.Namespace), d.TargetService().Name)
}

// CountSelectors returns how often a NetworkPolicy selects a workload's pods, as its
// subject or as a destination. It is 0 for other kinds.
func CountSelectors(o, workload object.Object) (n int) {
	policy := decode[networkingv1.NetworkPolicy](api.NetworkPolicy, o)
	if policy == nil {
		return 0
	}

	if Selects(o, workload) {
		n++
	}
	for _, rule := range policy.Spec.Egress {
		for _, peer := range rule.To {
			if Matches(peer.PodSelector, workload) {
				n++
			}
		}
	}
	return n
}

// IsForDiscovery reports whether a workload's pods may need a Service to find each other
// before they are ready.
func IsForDiscovery(o, workload object.Object) bool {
	service := decode[corev1.Service](api.Service, o)
	if service == nil || !Selects(o, workload) {
		return false
	}
	return service.Spec.PublishNotReadyAddresses || service.Spec.ClusterIP == corev1.ClusterIPNone && api.StatefulSet.Is(workload)
}
