package access

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestExternalNameTargets(t *testing.T) {
	for _, c := range []struct{ servicePorts, wanted, want string }{
		{"[]", "[]", "Ready [db.example]"},
		{"[]", "[5432]", "Ready [db.example:5432]"},
		{"[]", "[sql]", "Degraded []"},
		{"[{name: sql, port: 5432}, {name: ntp, port: 123, protocol: UDP}]", "[]", "Ready [db.example:5432 db.example:123/UDP]"},
		{"[{name: sql, port: 5432}, {name: ssh, port: 22}]", "[sql]", "Ready [db.example:5432]"},
	} {
		p := Resolve(state(t,
			"Service store: {spec: {type: ExternalName, clusterIP: '', externalName: db.example., ports: "+c.servicePorts+"}}",
			"Dependency web-store: {spec: {target: {service: {ports: "+c.wanted+"}}}}"), "d")
		var destinations []string
		for _, e := range p.Edges { // the leftover EndpointSlice must add none
			for _, target := range e.Spec.External {
				destinations = append(destinations, target.Destinations()...)
			}
		}
		if got := fmt.Sprint(p.Edges[0].Phase, " ", destinations); got != c.want {
			t.Errorf("ports %s, wanted %s: got %s, want %s", c.servicePorts, c.wanted, got, c.want)
		}
	}
}

func TestNetworkPolicyLimitsExternalTargets(t *testing.T) {
	for egress, want := range map[string]bool{
		"[]": false, "[{}]": true, "[{to: [{namespaceSelector: {}}]}]": false,
		"[{ports: [{port: 400, endPort: 500}]}]": true, "[{ports: [{port: 443, protocol: UDP}]}]": false, "[{ports: [{port: https}]}]": false,
		"[{to: [{ipBlock: {cidr: 192.0.2.0/24}}]}]": true, "[{to: [{ipBlock: {cidr: 0.0.0.0/0, except: [192.0.2.0/30]}}]}]": false,
	} {
		limits := Resolve(state(t,
			"Dependency web-store: {spec: {target: {service: null, external: {host: a.example, ports: [443]}}}}",
			"NetworkPolicy p: {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p, namespace: d}, spec: {policyTypes: [Egress], egress: "+egress+"}}",
		), "d").Edges[0].Spec.Limits
		if len(limits) != 1 || len(limits[0].From) != 2 || limits[0].Allows(netip.MustParseAddrPort("192.0.2.1:443"), "TCP") != want {
			t.Errorf("egress %s: limits %+v, want allowed %v", egress, limits, want)
		}
	}
}

func TestObserveNeedsBothNamespaces(t *testing.T) {
	for _, c := range []struct {
		byDefault        bool
		own, other, want string
	}{
		{false, "", "observe", ""},
		{true, "enforce", "", ""},
		{true, "unknown", "", ""},
		{false, "observe", "", "/ d/store"},
		{true, "", "enforce", "/ d/store"},
		{true, "", "", "/ bank/ledger bank/ledger d/store"},
	} {
		edits := []string{
			"Service ledger: {apiVersion: v1, kind: Service, metadata: {name: ledger, namespace: bank, uid: S-1}, spec: {ports: [{port: 80}]}}",
			"Service alias: {apiVersion: v1, kind: Service, metadata: {name: alias, namespace: d, uid: S-2}, spec: {type: ExternalName, externalName: ledger.bank.svc}}",
		}
		for name, mode := range map[string]string{"d": c.own, "bank": c.other} {
			if mode != "" {
				mode = "writ.dev/access-mode: " + mode
			}
			edits = append(edits, fmt.Sprintf("Namespace %s: {apiVersion: v1, kind: Namespace, metadata: {name: %[1]s, labels: {%s}}}", name, mode))
		}
		var got []string
		for _, e := range (Options{Observe: c.byDefault}).Resolve(state(t, edits...), "d").Edges {
			if e.Spec.Observed {
				got = append(got, e.Spec.ServiceNamespace+"/"+e.Spec.ServiceName)
			}
		}
		if slices.Sort(got); strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
