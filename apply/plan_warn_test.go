package apply_test

import (
	"fmt"
	"testing"
)

func TestRemovedIssuerIsReported(t *testing.T) {
	const route = `{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"name":"web","annotations":{%s}},
		"spec":{"tls":[{"hosts":["a.example"],"secretName":"web-tls"}],"rules":[{"host":"a.example"}]}}`
	w := newWorld(t)
	w.apply(bundle(t, fmt.Sprintf(route, `"cert-manager.io/cluster-issuer":"acme"`)))

	wantWarning(t, w.plan(bundle(t, fmt.Sprintf(route, ""))), "no longer renewed")
}
