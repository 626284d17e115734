package lower

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

// TestPoliciesFitEveryEngine asserts, on random graphs, what the sources and manuals of the
// network plugins require of a policy.
func TestPoliciesFitEveryEngine(t *testing.T) {
	var services, named, everywhere int
	for seed := range uint64(25) {
		documents := newGraph(t, seed).compileReleases()
		state := indexDocuments(append(documents, parseDocuments(t, kubeDNS)...))
		for o := range state.List(api.NetworkPolicy.Group, api.NetworkPolicy.Kind, "") {
			p := access.Find[networkingv1.NetworkPolicy](state, o.Key())
			for _, rule := range p.Spec.Ingress {
				checkPorts(t, p, rule.Ports)
			}
			for _, rule := range p.Spec.Egress {
				// An engine without ranges still has the present numbers.
				numbers := slices.DeleteFunc(slices.Clone(rule.Ports), func(p port) bool { return p.EndPort != nil })
				checkPorts(t, p, numbers)
				everywhere += checkAddresses(t, p, rule.To)
			}

			if service := findUsedService(state, p); service != nil {
				checkServiceAddress(t, p, service)
				services++
				if service.Spec.Ports[0].TargetPort.Type == intstr.String {
					named++
				}
			}
		}
	}

	if services < 100 || named < 50 || everywhere < 10 {
		t.Errorf("the graphs are too simple: %d rules for Services, %d with named ports, %d for every address", services, named, everywhere)
	}
}

// checkPorts covers OVN-Kubernetes, which lacks named ports, and GKE's Dataplane V2, which lacks ranges.
func checkPorts(t *testing.T, p *networkingv1.NetworkPolicy, ports []port) {
	t.Helper()
	if len(ports) == 0 {
		t.Errorf("%s has a rule for all ports", p.Name)
	}
	for _, x := range ports {
		if x.Protocol == nil || x.Port == nil || x.Port.Type != intstr.Int || x.EndPort != nil {
			t.Errorf("%s has the port %v, want a protocol and one number", p.Name, x)
		}
	}
}

// checkAddresses covers Cilium, where a range never matches a pod, and Calico, which
// keeps the rules of the two IP families apart. It counts the rules for every address.
func checkAddresses(t *testing.T, p *networkingv1.NetworkPolicy, peers []peer) (everywhere int) {
	t.Helper()
	reaches := func(address string) bool {
		return slices.ContainsFunc(peers, func(x peer) bool { return holdsAddress(x, netip.MustParseAddr(address)) })
	}

	for _, x := range peers {
		if x.IPBlock == nil {
			continue
		}
		if slices.ContainsFunc(peers, func(other peer) bool { return other.PodSelector != nil }) {
			t.Errorf("%s mixes pods and addresses in one rule", p.Name)
		}
		for _, except := range x.IPBlock.Except {
			if !holdsAddress(x, netip.MustParsePrefix(except).Addr()) {
				t.Errorf("%s leaves %s out of %s", p.Name, except, x.IPBlock.CIDR)
			}
		}
		if x.IPBlock.CIDR == "0.0.0.0/0" {
			everywhere++
		}
	}

	if reaches("2001:db8::1") != (everywhere > 0) || reaches("fd00:ec2::254") || reaches("fe80::1") {
		t.Errorf("%s has the peers %v, want the internet in both IP families or in none", p.Name, peers)
	}
	return everywhere
}

// findUsedService returns the Service whose address a policy's pods must be able to use, or nil.
func findUsedService(state access.State, p *networkingv1.NetworkPolicy) *corev1.Service {
	if name, isSelf := strings.CutPrefix(p.Name, selfPolicy); isSelf {
		name, _, _ = strings.Cut(name, ".")
		k := api.Service.Key(p.Namespace, name)
		if len(access.NewOutlook(state).ListBackends(k)) > 1 {
			return nil
		}
		return access.Find[corev1.Service](state, k)
	}

	o, _ := state.Get(api.NetworkPolicy.Key(p.Namespace, p.Name))
	if FindBackendNamespace(o) == "" || len(p.Spec.Egress) == 0 {
		return nil
	}
	return access.Find[corev1.Service](state, FindTarget(o))
}

// checkServiceAddress covers EKS, which sees a packet before the Service's address is
// translated. It opens that address if the rule's selector matches the Service's selector.
func checkServiceAddress(t *testing.T, p *networkingv1.NetworkPolicy, service *corev1.Service) {
	t.Helper()
	selector, err := metav1.LabelSelectorAsSelector(p.Spec.Egress[0].To[0].PodSelector)
	if err != nil || !selector.Matches(labels.Set(service.Spec.Selector)) {
		t.Errorf("%s selects %v, and Service %s only %v", p.Name, selector, service.Name, service.Spec.Selector)
	}
}
