package admission

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cluster/object"
)

func TestValidateNetworkPolicy(t *testing.T) {
	const aPolicy = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: np, namespace: d}
spec: {podSelector: {}}`
	for _, tt := range []struct {
		change string
		want   []string
	}{
		{``, nil},
		{`spec: {ingress: [{}], egress: [{}], policyTypes: [Egress]}`, nil},
		{`spec: {podSelector: {matchExpressions: [{key: a, operator: In}]}}`, []string{`.spec.podSelector.matchExpressions[0].values: is required with operator In`}},
		{`spec: {ingress: [{ports: [{endPort: 9}, {port: 9, endPort: 8}, {port: web, endPort: 9}, {port: 70000}, {port: a_b}]}]}`, []string{
			`.spec.ingress[0].ports[0].endPort: may not be specified when port is not specified; add port`,
			`.spec.ingress[0].ports[1].endPort: must be greater than or equal to port 9, got 8`,
			`.spec.ingress[0].ports[2].endPort: may not be specified when port is non-numeric; write port as a number`,
			`.spec.ingress[0].ports[3].port: 70000 is not a port number; use 1 to 65535`,
			`.spec.ingress[0].ports[4].port: "a_b": must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)`,
		}},
		{`spec: {egress: [{to: [{}, {podSelector: {}, ipBlock: {cidr: 10.0.0.0/8}}]}]}`, []string{
			`.spec.egress[0].to[0]: must specify a peer; add podSelector, namespaceSelector or ipBlock, or omit the list to match all peers`,
			`.spec.egress[0].to[1]: may not specify both ipBlock and another peer; split it into two peers`,
		}},
		{`spec: {ingress: [{from: [{ipBlock: {cidr: ""}}, {ipBlock: {cidr: 10.0.0.1}}, {ipBlock: {cidr: 10.0.0.0/8, except: [10.0.0.0/8, 11.0.0.0/16, 10.1.0.0/16]}}]}]}`, []string{
			`.spec.ingress[0].from[0].ipBlock.cidr: is required`,
			`.spec.ingress[0].from[1].ipBlock.cidr: "10.0.0.1" is not a valid CIDR value; use an address and a prefix length, such as 10.9.8.0/24`,
			`.spec.ingress[0].from[2].ipBlock.except[0]: must be a strict subset of cidr 10.0.0.0/8, got 10.0.0.0/8`,
			`.spec.ingress[0].from[2].ipBlock.except[1]: must be a strict subset of cidr 10.0.0.0/8, got 11.0.0.0/16`,
		}},
		{`spec: {policyTypes: [Ingress, Egress, Ingress]}`, []string{`.spec.policyTypes: may not specify more than two policyTypes`}},
	} {
		s := built(t, aPolicy, tt.change)
		got := lines(Validate(s.kind, s.object, object.Object{}))
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: -want +got\n%s\n%s", tt.change, diff, strings.Join(got, "\n"))
		}
	}
}
