package facts

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// FindDNS returns the first of the named Services that exists. With search, it then tries
// the label that most distributions give their DNS Service. The value is nil if there is none.
func (s *Set) FindDNS(names []object.Key, search bool) (found Fact[*corev1.Service]) {
	for _, k := range names {
		o := s.Get(k)
		if !o.Value.IsZero() {
			return Fact[*corev1.Service]{Value: decodeService(o.Value)}
		}
		if !o.IsKnown() {
			found.Unknown = o.Unknown
		}
	}
	if !found.IsKnown() || !search {
		return found
	}

	for _, o := range s.List(api.Service, "kube-system").Value {
		service := decodeService(o)
		if service != nil && service.Labels["k8s-app"] == "kube-dns" && len(access.SelectPorts(service, []api.PortName{"53"})) > 0 {
			return Fact[*corev1.Service]{Value: service}
		}
	}
	return found
}

func decodeService(o object.Object) *corev1.Service {
	service, _ := api.Decode[corev1.Service](o) // the server has validated it
	return service
}

// NodeCache is a DaemonSet of NodeLocal DNSCache.
type NodeCache struct {
	Addresses []string
	// Namespace and Selector name its pods, unless they are on the host network.
	Namespace string
	Selector  map[string]string
}

// ListNodeCaches returns the DNS caches on the nodes.
func (s *Set) ListNodeCaches() Fact[[]NodeCache] {
	daemons := s.List(api.DaemonSet, "kube-system")

	var caches []NodeCache
	for _, o := range daemons.Value {
		template, _ := api.PodTemplate(o)
		if template == nil {
			continue
		}

		cache := NodeCache{Addresses: readLocalAddresses(&template.Spec), Namespace: o.Namespace()}
		if selector := api.WorkloadSelector(o); !template.Spec.HostNetwork && selector != nil {
			cache.Selector = selector.MatchLabels
		}
		if cache.Addresses != nil {
			caches = append(caches, cache)
		}
	}
	return Fact[[]NodeCache]{Value: caches, Unknown: daemons.Unknown}
}

// readLocalAddresses returns the value of the cache's flag -localip, or nil.
func readLocalAddresses(spec *corev1.PodSpec) []string {
	for _, container := range spec.Containers {
		words := strings.FieldsFunc(strings.Join(slices.Concat(container.Command, container.Args), " "), func(r rune) bool { return r == ' ' || r == '=' })
		i := slices.IndexFunc(words, func(word string) bool { return word == "-localip" || word == "--localip" })
		if i >= 0 && i+1 < len(words) {
			return strings.Split(words[i+1], ",")
		}
	}
	return nil
}

// IsOpenShift reports whether the cluster is known to be OpenShift.
func (s *Set) IsOpenShift() bool { return s.Serves("config.openshift.io", "ClusterVersion").Value }

// MayRunPods is false for a bare control plane, as in a test. EKS Auto Mode starts its
// nodes on demand.
func (s *Set) MayRunPods() bool {
	nodes := s.List(api.Node, "")
	return !nodes.IsKnown() || len(nodes.Value) > 0 || s.Serves("eks.amazonaws.com", "NodeClass").Value
}
