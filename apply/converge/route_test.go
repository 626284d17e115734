package converge

import (
	"fmt"
	"strings"
	"testing"
)

func formatParentStatus(gateway string, generation int, accepted, resolved string) string {
	return fmt.Sprintf(`{"parentRef": {"name": %q, "namespace": "shop", "kind": "Gateway"}, "conditions": [
		{"type": "Accepted", "status": %[3]q, "observedGeneration": %[2]d, "reason": "NotAllowedByListeners", "message": "not allowed"},
		{"type": "ResolvedRefs", "status": %[4]q, "observedGeneration": %[2]d, "reason": "BackendNotFound", "message": "no backend"}]}`,
		gateway, generation, accepted, resolved)
}

func TestGatewayRoute(t *testing.T) {
	ready := formatParentStatus("a", 2, "True", "True")

	for name, c := range map[string]struct {
		parents []string
		want    Status
	}{
		"no status":     {nil, Status{Moving, ReasonNoStatus, "waiting for Gateway shop/a to accept it"}},
		"one of two":    {[]string{ready}, Status{Moving, ReasonNoStatus, "waiting for Gateway shop/b to accept it"}},
		"both":          {[]string{ready, formatParentStatus("b", 2, "True", "True")}, Status{Done, "", "accepted by Gateway shop/a"}},
		"former parent": {[]string{ready, formatParentStatus("b", 2, "True", "True"), formatParentStatus("c", 1, "False", "True")}, Status{Done, "", "accepted by Gateway shop/a"}},
		"refused":       {[]string{formatParentStatus("b", 2, "False", "True")}, Status{Stuck, "NotAllowedByListeners", "Gateway shop/b: not allowed"}},
		"unresolved":    {[]string{ready, formatParentStatus("b", 2, "True", "False")}, Status{Stuck, "BackendNotFound", "Gateway shop/b: no backend"}},
		"undecided":     {[]string{ready, formatParentStatus("b", 2, "Unknown", "True")}, Status{Moving, "NoCondition", "waiting for Gateway shop/b to report Accepted"}},
		"outdated":      {[]string{ready, formatParentStatus("b", 1, "False", "True")}, describeUnobserved(2)},
		"no generation": {[]string{ready, formatParentStatus("b", 0, "True", "True")}, Unverified("Gateway shop/b accepts it, but does not say for which generation")},
	} {
		route := parse(t, `{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "HTTPRoute", "metadata": {"name": "web", "namespace": "shop", "generation": 2},
			"spec": {"parentRefs": [{"name": "a"}, {"name": "b"}]}, "status": {"parents": [`+strings.Join(c.parents, ",")+`]}}`)
		if got := Of(route, View{}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
