package apiserver_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

func TestKubectlServerSideApply(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	k := start(t).kubectl(t)
	out := k.run(t, shop, "apply", "--server-side", "-f", "-")
	contains(t, "apply", out, "namespace/shop serverside-applied", "deployment.apps/web serverside-applied", "dependency.writ.dev/web-to-web serverside-applied")
	version := func() string {
		return k.run(t, "", "get", "-n", "shop", "deploy,svc,cm,secret,sa,job,dep", "-o", "jsonpath={range .items[*]}{.kind} {.metadata.resourceVersion}{\"\\n\"}{end}")
	}
	before := version()
	k.run(t, shop, "apply", "--server-side", "-f", "-")
	if again := version(); again != before {
		t.Errorf("applied twice, not only once:\n%s%s", before, again)
	}
	contains(t, "managers", k.run(t, "", "get", "-n", "shop", "deploy", "web", "-o", "yaml", "--show-managed-fields"),
		"manager: kubectl", "operation: Apply", `k:{"name":"web"}:`, "f:replicas: {}")
	if diff, _, err := k.try(t, shop, "diff", "--server-side", "-f", "-"); err != nil || diff != "" {
		t.Errorf("diff of what was applied: %v\n%s", err, diff)
	}
	k.run(t, "", "scale", "-n", "shop", "deploy", "web", "--replicas=4")
	said := k.fails(t, shop, "apply", "--server-side", "-f", "-")
	contains(t, "conflict", said, `Apply failed with 1 conflict: conflict with "kubectl" with subresource "scale" using apps/v1`, ".spec.replicas")
	contains(t, "forced", k.run(t, shop, "apply", "--server-side", "--force-conflicts", "-f", "-"), "deployment.apps/web serverside-applied")
	if got := k.run(t, "", "get", "-n", "shop", "deploy", "web", "-o", "jsonpath={.spec.replicas}"); got != "2" {
		t.Errorf("%s replicas after a forced apply", got)
	}
	contains(t, "another manager", k.fails(t, strings.Replace(shop, "greeting: hello", "greeting: bye", 1), "apply", "--server-side", "--field-manager=other", "-f", "-"),
		`conflict with "kubectl"`, ".data.greeting")
	// What a manager no longer names goes, unless somebody else owns it.
	without := strings.Replace(shop, "data: {greeting: hello}", "data: {}", 1)
	k.run(t, "", "patch", "-n", "shop", "cm", "settings", "--type=merge", "-p", `{"data":{"mine":"1"}}`)
	k.run(t, without, "apply", "--server-side", "-f", "-")
	if got := k.run(t, "", "get", "-n", "shop", "cm", "settings", "-o", "jsonpath={.data}"); got != `{"mine":"1"}` {
		t.Errorf("data after it was no longer applied: %s", got)
	}
	dry := k.run(t, strings.Replace(without, "replicas: 2", "replicas: 7", 1), "apply", "--server-side", "--dry-run=server", "--force-conflicts", "-f", "-", "-o", "jsonpath={.items[?(@.kind=='Deployment')].spec.replicas}")
	if dry != "7" {
		t.Errorf("dry run: %q", dry)
	}
	contains(t, "unknown field", k.fails(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: x, namespace: shop}\ndatum: {}\n", "apply", "--server-side", "-f", "-"), ".datum: field not declared in schema")
	contains(t, "stays invalid", k.fails(t, "apiVersion: v1\nkind: Service\nmetadata: {name: x, namespace: shop}\nspec: {ports: [{port: 99999}]}\n", "apply", "--server-side", "-f", "-"), "spec.ports[0].port")
}

// TestKubectlNamespaceOfNone: many write a namespace for what lives in none.
func TestKubectlNamespaceOfNone(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	k := start(t).kubectl(t)
	role := "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: reader, namespace: shop}\nrules: [{apiGroups: [''], resources: [pods], verbs: [get]}]\n"
	contains(t, "create", k.run(t, role, "apply", "-f", "-"), "reader created")
	contains(t, "change", k.run(t, strings.Replace(role, "get", "list", 1), "apply", "-f", "-"), "reader configured")
	contains(t, "server-side", k.run(t, role, "apply", "--server-side", "--force-conflicts", "-f", "-"), "reader serverside-applied")
	k.run(t, role, "replace", "-f", "-")
	if got := k.run(t, "", "get", "clusterrole", "reader", "-o", "jsonpath={.metadata.namespace}{.rules[0].verbs}"); got != `["get"]` {
		t.Errorf("after all: %s", got)
	}
}

// TestFromClientSide moves objects from client-side to server-side apply, as
// kubectl does it.
func TestFromClientSide(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	k := start(t).kubectl(t)
	k.run(t, shop, "apply", "-f", "-")
	changed := strings.Replace(shop, "greeting: hello", "other: hello", 1)
	contains(t, "taken over", k.run(t, changed, "apply", "--server-side", "-f", "-"), "configmap/settings serverside-applied")
	if got := k.run(t, "", "get", "-n", "shop", "cm", "settings", "-o", "jsonpath={.data}"); got != `{"other":"hello"}` {
		t.Errorf("what was no longer applied is still there: %s", got)
	}
	// Entries are ordered by their time in seconds, so either can be first.
	managers := strings.Fields(k.run(t, "", "get", "-n", "shop", "cm", "settings", "-o", "jsonpath={.metadata.managedFields[*].manager}", "--show-managed-fields"))
	if slices.Sort(managers); !slices.Equal(managers, []string{"kubectl", "kubectl-last-applied"}) {
		t.Errorf("managers: %q", managers)
	}
}
