package registry_test

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/registry"
)

func TestWorkflowNeedsRightToItsCronJobs(t *testing.T) {
	w := newWorld(t, nil)
	system, tenant := w.As(registry.System), w.As(registry.User{Name: "tenant", Remote: true})
	create(t, system, doc(t, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"Role","metadata":{"name":"own","namespace":"default"},
		"rules":[{"apiGroups":["batch"],"resources":["cronjobs"],"resourceNames":["own"],"verbs":["update"]}]}`))
	create(t, system, doc(t, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"RoleBinding","metadata":{"name":"own","namespace":"default"},
		"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"Role","name":"own"},"subjects":[{"kind":"User","name":"tenant"}]}`))
	const workflow = `{"apiVersion":"writ.dev/v1alpha1","kind":"Workflow","metadata":{"name":%q,"namespace":"default"},"spec":{"steps":{"a":{"cronJob":%[1]q}}}%s}`
	const denied, status = "cannot update CronJob payroll", `,"status":{"runs":[{"number":1,"attempt":1,"phase":"Pending","startTime":"2000-01-01T00:00:00Z"}]}`
	expect := func(what string, err error, want string) {
		t.Helper()
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", what, err, want)
		}
	}
	_, err := tenant.Create(t.Context(), doc(t, workflow, "payroll", ""))
	expect("create", err, denied)
	if own := create(t, tenant, doc(t, workflow, "own", status)); strings.Contains(string(own.JSON()), "Pending") {
		t.Errorf("a new Workflow kept its status: %s", own.JSON())
	}
	_, err = tenant.UpdateStatus(t.Context(), doc(t, workflow, "own", status))
	expect("status", err, "only the control plane")

	other := create(t, system, doc(t, workflow, "payroll", ""))
	for body, want := range map[string]string{
		`{"spec":{"params":{"LD_PRELOAD":"x"}}}`:             denied,
		`{"spec":{"suspend":true}}`:                          "",
		`{"metadata":{"annotations":{"writ.dev/run":"{}"}}}`: "",
	} {
		_, err := tenant.PatchWith(t.Context(), other.Key(), registry.Patch{Type: types.MergePatchType, Data: []byte(body)}, registry.WriteOptions{})
		expect(body, err, want)
	}
}
