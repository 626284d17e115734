package apiserver_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/testenv"
)

func doc(t testing.TB, format string, args ...any) object.Object {
	t.Helper()
	o, err := object.Parse(fmt.Appendf(nil, format, args...))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

const rules = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: few}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}]
  validations: [{expression: object.spec.replicas <= 5}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: few-everywhere}
spec: {policyName: few, validationActions: [Deny]}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: compute, namespace: default}
spec: {hard: {pods: "2", limits.cpu: "4"}}
`

const goodbye = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: goodbye}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [configmaps]}]
  validations: [{expression: "false", message: somebody may miss it}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: goodbye}
spec: {policyName: goodbye, validationActions: [Warn]}
`

func TestKubectlPolicies(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	h := start(t)
	k := h.kubectl(t)
	k.run(t, rules, "apply", "-f", "-")
	contains(t, "policies", k.run(t, "", "get", "quota,validatingadmissionpolicy,validatingadmissionpolicybinding"), "REQUEST", "pods: 0/2", "limits.cpu: 0/4", "VALIDATIONS", "few-everywhere", "POLICYNAME")
	k.run(t, shop, "apply", "-f", "-")
	contains(t, "scale", k.fails(t, "", "scale", "-n", "shop", "deploy", "web", "--replicas=9"),
		`ValidatingAdmissionPolicy 'few' with binding 'few-everywhere' denied request: failed expression: object.spec.replicas <= 5`)
	k.run(t, goodbye, "apply", "-f", "-")
	k.run(t, "", "create", "configmap", "a")
	_, warnings, _ := k.try(t, "", "delete", "configmap", "a")
	contains(t, "delete", warnings, "Warning: Validation failed for ValidatingAdmissionPolicy 'goodbye'", "somebody may miss it")
	k.run(t, "", "create", "configmap", "a")
	req, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, h.url+"/api/v1/namespaces/default/configmaps", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := httpClient(t, h).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	contains(t, "delete all", strings.Join(resp.Header["Warning"], "\n"), "somebody may miss it")
	contains(t, "describe quota", k.run(t, "", "describe", "quota", "compute"), "Used", "limits.cpu  0")
}

// TestKubectlNetworkPolicies: a usual manifest is taken, shown as in Kubernetes,
// and tells what it cannot open.
func TestKubectlNetworkPolicies(t *testing.T) {
	k := start(t).kubectl(t)
	k.run(t, "", "create", "namespace", "shop")
	for _, name := range []string{"web", "store"} {
		k.run(t, "", "create", "deployment", name, "-n", "shop", "--image=registry.example/a@sha256:0000000000000000000000000000000000000000000000000000000000000000")
	}
	const policy = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: store, namespace: shop}
spec:
  podSelector: {matchLabels: {app: store}}
  ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: 6379}]}]
`
	_, warnings, err := k.try(t, policy, "apply", "-f", "-")
	if err != nil {
		t.Fatal(err, warnings)
	}
	contains(t, "apply", warnings, "Warning: .spec: allows Deployment/web to use Deployment/store, but no Dependency declares it, so it is still denied (DEP017); add a Dependency")
	contains(t, "get", k.run(t, "", "get", "netpol", "-n", "shop"), "POD-SELECTOR", "app=store")
	contains(t, "describe", k.run(t, "", "describe", "netpol", "store", "-n", "shop"), "Allowing ingress traffic:", "To Port: 6379/TCP", "PodSelector: app=web", "Not affecting egress traffic")
	contains(t, "wrong", k.fails(t, strings.Replace(policy, "port: 6379", "port: 6379, endPort: 80", 1), "apply", "-f", "-"),
		"spec.ingress[0].ports[0].endPort", "must be greater than or equal to port 6379")
}

// TestKubectlDrain drains a node of an application whose budget allows one pod to
// go; what cannot become healthy does not hold the node.
func TestKubectlDrain(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	h := start(t)
	k, c := h.kubectl(t), h.registry.As(registry.System)
	for _, o := range []object.Object{
		doc(t, `{"apiVersion":"v1","kind":"Node","metadata":{"name":"n1"},"spec":{},"status":{"conditions":[{"type":"Ready","status":"True"}]}}`),
		doc(t, `{"apiVersion":"policy/v1","kind":"PodDisruptionBudget","metadata":{"name":"web","namespace":"default"},"spec":{"minAvailable":2,"selector":{"matchLabels":{"app":"web"}}}}`),
	} {
		if _, err := c.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	status := func(name, ready string) {
		t.Helper()
		o, err := c.Get(t.Context(), api.Pod.Key("default", name))
		if err != nil {
			t.Fatal(err)
		}
		tree := o.Tree()
		tree["status"] = map[string]any{"phase": "Running", "conditions": []any{map[string]any{"type": "Ready", "status": ready}}}
		next, err := object.FromTree(tree)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.UpdateStatus(t.Context(), next); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 3 {
		name := fmt.Sprint("web-", i)
		if _, err := c.Create(t.Context(), doc(t, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":%q,"namespace":"default","labels":{"app":"web"}},"spec":{"nodeName":"n1","containers":[{"name":"c","image":%q}]}}`, name, image)); err != nil {
			t.Fatal(err)
		}
		status(name, "True")
	}
	said := k.fails(t, "", "drain", "n1", "--force", "--grace-period=0", "--timeout=1s")
	contains(t, "drain", said, "Cannot evict pod as it would violate the pod's disruption budget.")
	left, err := c.List(t.Context(), api.Pod, api.ListOptions{})
	if err != nil || len(left.Items) != 2 {
		t.Fatalf("%d pods are left, want the 2 of the budget: %v", len(left.Items), err)
	}
	if out := k.run(t, "", "get", "pdb"); !strings.Contains(out, "ALLOWED DISRUPTIONS") || !strings.Contains(out, "web    2               N/A               0") {
		t.Errorf("get pdb: %s", out)
	}
	_, err = c.Evict(t.Context(), "default", left.Items[0].Name(), registry.DeleteOptions{})
	if !apierrors.IsTooManyRequests(err) || !apierrors.HasStatusCause(err, "DisruptionBudget") {
		t.Errorf("evict: %v", err)
	}
	for _, o := range left.Items {
		status(o.Name(), "False")
	}
	k.run(t, "", "drain", "n1", "--force", "--grace-period=0", "--timeout=60s")
	contains(t, "node", k.run(t, "", "get", "node", "n1"), "Ready,SchedulingDisabled")
}
