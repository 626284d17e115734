package apiserver_test

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

// These went wrong elsewhere; each names where.

const twoPorts = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: ` + image + `
        ports: [{containerPort: 93, name: a}, {containerPort: 93, name: b}]
`

// TestEqualKeys: what may be created with two elements of one key can be applied
// afterwards (kubernetes#113482).
func TestEqualKeys(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	k := start(t).kubectl(t)
	if _, refused, err := k.try(t, twoPorts, "create", "-f", "-"); err != nil {
		contains(t, "refused", refused, "spec.template.spec.containers[0].ports[1]", "duplicate")
		return
	}
	label := "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web, namespace: default, labels: {a: b}}\n"
	k.run(t, label, "apply", "--server-side", "--field-manager=other", "-f", "-")
	if got := k.run(t, "", "get", "deploy", "web", "-o", "jsonpath={.spec.template.spec.containers[0].ports[*].name} {.metadata.managedFields[*].manager}"); !strings.HasPrefix(got, "a b ") || !strings.Contains(got, "other") {
		t.Errorf("after an apply of something else: %s", got)
	}
}

// TestPortNumberChanges: a port of a Service gets another number and keeps its
// name (kubernetes#131147).
func TestPortNumberChanges(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	k := start(t).kubectl(t)
	service := "apiVersion: v1\nkind: Service\nmetadata: {name: web, namespace: default}\nspec: {selector: {app: web}, ports: [{name: http, port: 80}]}\n"
	k.run(t, service, "apply", "--server-side", "-f", "-")
	other := strings.Replace(service, "port: 80", "port: 81", 1)
	k.run(t, other, "apply", "--server-side", "-f", "-")
	if got := k.run(t, "", "get", "svc", "web", "-o", "jsonpath={.spec.ports[*].port}"); got != "81" {
		t.Errorf("ports %s", got)
	}
	// To another manager it is a second port of the same name.
	contains(t, "of another manager", k.fails(t, service, "apply", "--server-side", "--field-manager=other", "-f", "-"), "spec.ports[1].name: duplicate value http")
}
