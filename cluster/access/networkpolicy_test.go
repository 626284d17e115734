package access

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// labelled gives the pods of world what policies look at: web-1-a is in a tier
// of its own, and the store's first pod names its port.
var labelled = []string{
	`Pod web-1-a: {metadata: {labels: {app: web, tier: front}}}`,
	`Pod web-1-b: {metadata: {labels: {app: web}}}`,
	`Pod store-1-a: {spec: {containers: [{name: c, ports: [{name: db, containerPort: 7000, protocol: TCP}, {name: db-udp, containerPort: 7000, protocol: UDP}]}]}}`,
	`Namespace d: {apiVersion: v1, kind: Namespace, metadata: {name: d, labels: {team: shop}}}`,
}

func netpol(name, namespace, spec string) string {
	return fmt.Sprintf(`NetworkPolicy %[1]s: {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: %[1]s, namespace: %[2]s}, spec: %[3]s}`, name, namespace, spec)
}

// TestNetworkPolicies: web (two pods, .9 and .10) has declared store:6379, whose
// pods .20 and .21 listen on 7000. Which may connect to which says the whole.
func TestNetworkPolicies(t *testing.T) {
	const all, none = "a>a a>b b>a b>b", ""
	tests := []struct {
		name string
		spec []string
		want string
	}{
		{"no policy", nil, all},
		{"of another namespace", []string{netpol("p", "x", `{podSelector: {}, policyTypes: [Ingress, Egress]}`)}, all},
		{"deny all ingress", []string{netpol("p", "d", `{podSelector: {}}`)}, none},
		{"deny all egress", []string{netpol("p", "d", `{podSelector: {}, policyTypes: [Egress]}`)}, none},
		{"allow all ingress", []string{netpol("p", "d", `{podSelector: {}, ingress: [{}]}`)}, all},
		{"allow all egress", []string{netpol("p", "d", `{podSelector: {}, policyTypes: [Egress], egress: [{}]}`)}, all},
		{"selects neither end", []string{netpol("p", "d", `{podSelector: {matchLabels: {app: other}}, policyTypes: [Ingress, Egress]}`)}, all},

		// Which directions a policy restricts.
		{"ingress of the client is not asked", []string{netpol("p", "d", `{podSelector: {matchLabels: {app: web}}}`)}, all},
		{"egress of the server is not asked", []string{netpol("p", "d", `{podSelector: {matchLabels: {app: store}}, policyTypes: [Egress]}`)}, all},
		{"egress rules imply the type", []string{netpol("p", "d", `{podSelector: {matchLabels: {app: web}}, egress: [{ports: [{port: 1}]}]}`)}, none},
		{"egress rules without the type", []string{netpol("p", "d", `{podSelector: {matchLabels: {app: web}}, policyTypes: [Ingress], egress: [{ports: [{port: 1}]}]}`)}, all},
		{"both ends must allow", []string{
			netpol("in", "d", `{podSelector: {matchLabels: {app: store}}, ingress: [{from: [{podSelector: {matchLabels: {app: web}}}]}]}`),
			netpol("out", "d", `{podSelector: {matchLabels: {tier: front}}, policyTypes: [Egress]}`)}, "b>a b>b"},

		// Who is a peer.
		{"pods", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{podSelector: {matchLabels: {tier: front}}}]}]}`)}, "a>a a>b"},
		{"pods by expression", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{podSelector: {matchExpressions: [{key: tier, operator: DoesNotExist}]}}]}]}`)}, "b>a b>b"},
		{"pods of the policy's namespace only", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{podSelector: {}}]}]}`)}, all},
		{"one of several peers", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{podSelector: {matchLabels: {app: other}}}, {podSelector: {matchLabels: {tier: front}}}]}]}`)}, "a>a a>b"},
		{"namespaces", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {team: shop}}}]}]}`)}, all},
		{"other namespaces", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {team: none}}}]}]}`)}, none},
		{"all namespaces", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{namespaceSelector: {}}]}]}`)}, all},
		{"pods in namespaces", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {team: shop}}, podSelector: {matchLabels: {tier: front}}}]}]}`)}, "a>a a>b"},
		{"pods, or namespaces", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {team: none}}}, {podSelector: {matchLabels: {tier: front}}}]}]}`)}, "a>a a>b"},
		{"addresses", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.64.0.10/32}}]}]}`)}, "a>a a>b"},
		{"addresses except", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.64.0.0/24, except: [10.64.0.9/32]}}]}]}`)}, "a>a a>b"},
		{"the world but clusters", []string{netpol("p", "d", `{podSelector: {}, policyTypes: [Egress], egress: [{to: [{ipBlock: {cidr: 0.0.0.0/0, except: [10.0.0.0/8]}}]}]}`)}, none},
		{"addresses of IPv6", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: "::/0"}}]}]}`)}, none},
		{"egress to some endpoints", []string{netpol("p", "d", `{podSelector: {}, policyTypes: [Egress], egress: [{to: [{ipBlock: {cidr: 10.64.0.21/32}}]}]}`)}, "a>b b>b"},

		// Ports are those of the pods, not of Services.
		{"a port", []string{netpol("p", "d", `{podSelector: {}, ingress: [{ports: [{port: 7000}]}]}`)}, all},
		{"a Service's port", []string{netpol("p", "d", `{podSelector: {}, ingress: [{ports: [{port: 6379}]}]}`)}, none},
		{"a range of ports", []string{netpol("p", "d", `{podSelector: {}, ingress: [{ports: [{port: 6999, endPort: 7001}]}]}`)}, all},
		{"a range that ends before", []string{netpol("p", "d", `{podSelector: {}, ingress: [{ports: [{port: 6000, endPort: 6999}]}]}`)}, none},
		{"a port's name", []string{netpol("p", "d", `{podSelector: {}, ingress: [{ports: [{port: db}]}]}`)}, "a>a b>a"},
		{"a port's name of another protocol", []string{netpol("p", "d", `{podSelector: {}, ingress: [{ports: [{port: db-udp}, {port: db-udp, protocol: UDP}]}]}`)}, none},
		{"all ports of a protocol", []string{netpol("p", "d", `{podSelector: {}, ingress: [{ports: [{protocol: TCP}]}]}`)}, all},
		{"all ports of another protocol", []string{netpol("p", "d", `{podSelector: {}, ingress: [{ports: [{protocol: UDP}]}]}`)}, none},
		{"egress to a port's name", []string{netpol("p", "d", `{podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: db}]}]}`)}, "a>a b>a"},
		{"peer and port belong together", []string{netpol("p", "d", `{podSelector: {}, ingress: [{from: [{podSelector: {matchLabels: {tier: front}}}], ports: [{port: 1}]}, {from: [{podSelector: {matchLabels: {app: other}}}], ports: [{port: 7000}]}]}`)}, none},

		// Policies add up.
		{"several policies", []string{
			netpol("deny", "d", `{podSelector: {}}`),
			netpol("front", "d", `{podSelector: {matchLabels: {app: store}}, ingress: [{from: [{podSelector: {matchLabels: {tier: front}}}]}]}`)}, "a>a a>b"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := Resolve(state(t, append(append([]string{}, labelled...), tt.spec...)...), "")
			var got []string
			for _, from := range []string{"a 10.64.0.10", "b 10.64.0.9"} {
				for _, to := range []string{"a 10.64.0.20", "b 10.64.0.21"} {
					source, target := strings.Fields(from), strings.Fields(to)
					d := p.Allow(netip.MustParseAddrPort(source[1]+":4000"), netip.MustParseAddrPort(target[1]+":7000"), "TCP")
					if d.Allowed {
						got = append(got, source[0]+">"+target[0])
					} else if !strings.HasPrefix(d.Reason, "NetworkPolicy d/") {
						t.Errorf("%s to %s: %+v", from, to, d)
					}
				}
			}
			if diff := cmp.Diff(tt.want, strings.Join(got, " ")); diff != "" {
				t.Errorf("-want +got\n%s", diff)
			}
		})
	}
}

// TestNetworkPolicyNeverOpens: a policy that allows all allows nothing that is
// not declared.
func TestNetworkPolicyNeverOpens(t *testing.T) {
	p := Resolve(state(t, netpol("open", "d", `{podSelector: {}, policyTypes: [Ingress, Egress], ingress: [{}], egress: [{}]}`)), "")
	if d := p.Allow(netip.MustParseAddrPort("10.64.0.9:1"), netip.MustParseAddrPort("10.64.0.20:9000"), "TCP"); d.Allowed {
		t.Errorf("%+v", d)
	}
}

// TestPodReachesItself whatever policies say, also by its Service.
func TestPodReachesItself(t *testing.T) {
	p := Resolve(state(t, netpol("deny", "d", `{podSelector: {}, policyTypes: [Ingress, Egress]}`)), "")
	for to, want := range map[string]bool{"10.64.0.20:7000": true, "10.96.0.5:6379": true, "10.64.0.21:7000": false} {
		if d := p.Allow(netip.MustParseAddrPort("10.64.0.20:1"), netip.MustParseAddrPort(to), "TCP"); d.Allowed != want {
			t.Errorf("%s: %+v", to, d)
		}
	}
}

// TestClosedDependency: a Dependency says who closed it, and a closure that is
// the same for all is written once.
func TestClosedDependency(t *testing.T) {
	edits := append([]string{netpol("deny", "d", `{podSelector: {matchLabels: {app: store}}}`)}, labelled...)
	for _, e := range Resolve(state(t, edits...), "").Edges {
		if e.Dependency.IsZero() {
			continue
		}
		if e.Phase != Degraded || e.Reason != ReasonClosed || e.Message != "NetworkPolicy d/deny blocks port 6379 of Service d/store for Deployment/web" {
			t.Errorf("%s %s: %s", e.Phase, e.Reason, e.Message)
		}
		if c := e.Spec.Ports[0].Closed; len(c) != 1 || c[0].From != nil || c[0].To != nil || c[0].By != "d/deny" {
			t.Errorf("closures %+v", c)
		}
	}
}

func TestPolicyNamesASidecarPort(t *testing.T) {
	p := Resolve(state(t,
		"Pod store-1-a: {spec: {initContainers: [{name: proxy, restartPolicy: Always, ports: [{name: db, containerPort: 7000}]}]}}",
		"NetworkPolicy p: {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p, namespace: d}, spec: {ingress: [{ports: [{port: db}]}]}}",
	), "d")
	if e := p.Edges[0]; e.Phase != Ready {
		t.Errorf("%s: %s", e.Phase, e.Message)
	}
}
