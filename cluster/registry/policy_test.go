package registry_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

// policies creates a policy and its binding from the specs in YAML.
func policies(t testing.TB, c *registry.Client, name, policy, binding string) object.Object {
	t.Helper()
	parse := func(text string, args ...any) object.Object {
		j, err := yaml.YAMLToJSONStrict(fmt.Appendf(nil, text, args...))
		if err != nil {
			t.Fatal(err)
		}
		return doc(t, "%s", j)
	}
	const head = "apiVersion: admissionregistration.k8s.io/v1\nkind: ValidatingAdmissionPolicy%s\nmetadata: {name: %s}\nspec: %s\n"
	p := create(t, c, parse(head, "", name, strings.ReplaceAll(policy, "\n", "\n  ")))
	create(t, c, parse(head, "Binding", name, strings.ReplaceAll("\npolicyName: "+name+"\n"+binding, "\n", "\n  ")))
	return p
}

const onConfigMaps = `
matchConstraints:
  resourceRules: [{apiGroups: [""], apiVersions: ["*"], operations: ["*"], resources: [configmaps]}]
`

func TestPolicyDenies(t *testing.T) {
	w := newWorld(t, nil)
	notes := map[string]string{}
	c := w.As(registry.User{Name: "jane", Groups: []string{"system:masters", "team-a"}, Annotate: func(k, v string) { notes[k] = v }})
	policies(t, c, "short", onConfigMaps+`
matchConditions: [{name: not-free, expression: 'request.name != "free"'}]
variables:
- {name: value, expression: "object == null ? '' : object.data.v"}
- {name: size, expression: size(variables.value)}
validations:
- {expression: "variables.size < 5"}
- expression: variables.value != "bad"
  reason: Forbidden
  messageExpression: "request.userInfo.username + ' may not write ' + variables.value + ' in ' + namespaceObject.metadata.name"
- {expression: 'request.operation != "DELETE" || oldObject.data.v != "stay"', message: it stays}
auditAnnotations: [{key: size, valueExpression: "variables.size > 2 ? string(variables.size) : dyn(null)"}]
`, "validationActions: [Deny, Audit]")

	_, err := c.Create(t.Context(), configMap(t, "a", "longer"))
	const want = `configmaps "a" is forbidden: ValidatingAdmissionPolicy 'short' with binding 'short' denied request: failed expression: variables.size < 5`
	if !apierrors.IsInvalid(err) || err.Error() != want {
		t.Errorf("got %v\nwant %s", err, want)
	}
	if n := notes["validation.policy.admission.k8s.io/validation_failure"]; !strings.Contains(n, `"expressionIndex":0,"validationActions":["Deny","Audit"]`) {
		t.Errorf("audit annotation %q", n)
	}
	_, err = c.Create(t.Context(), configMap(t, "a", "bad"))
	wantForbidden(t, err, "denied request: jane may not write bad in default")
	create(t, c, configMap(t, "free", "longer"))
	create(t, c, configMap(t, "a", "stay"))
	if notes["short/size"] != "4" {
		t.Errorf("annotations %v", notes)
	}
	if _, err := c.Update(t.Context(), configMap(t, "a", "longer")); !apierrors.IsInvalid(err) {
		t.Errorf("update: %v", err)
	}
	if err := c.Delete(t.Context(), configMap(t, "a", "").Key(), ""); err == nil || !strings.HasSuffix(err.Error(), "it stays") {
		t.Errorf("delete: %v", err)
	}

	// One breach refuses the whole transaction, and the answer names it.
	_, err = c.Transact(t.Context(), api.Transaction{Operations: []api.Operation{
		{Action: api.ActionCreate, Object: configMap(t, "b", "ok")}, {Action: api.ActionCreate, Object: configMap(t, "c", "longer")}}})
	if err == nil || !strings.Contains(err.Error(), "operations[1]") || !strings.Contains(err.Error(), "denied request") {
		t.Errorf("transaction: %v", err)
	}
	if _, err := c.Get(t.Context(), configMap(t, "b", "").Key()); !apierrors.IsNotFound(err) {
		t.Errorf("half of a transaction: %v", err)
	}

	// What the policies are can always be changed, and a server can start.
	if err := w.As(registry.System).Bootstrap(t.Context()); err != nil {
		t.Error(err)
	}
	if err := c.Delete(t.Context(), api.PolicyBinding.Key("", "short"), ""); err != nil {
		t.Error(err)
	}
	create(t, c, configMap(t, "d", "longer"))
}

func TestPolicyParameters(t *testing.T) {
	w := newWorld(t, nil)
	c := w.As(user)
	policies(t, c, "most", `
paramKind: {apiVersion: v1, kind: ConfigMap}
matchConstraints:
  resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}]
validations: [{expression: "object.spec.replicas <= int(params.data.v)"}]
`, "validationActions: [Deny]\nparamRef: {name: most, parameterNotFoundAction: Deny}")
	deployment := func(replicas int) object.Object {
		return doc(t, `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"web","namespace":"default"},"spec":{"replicas":%d,"selector":{"matchLabels":{"a":"b"}},
			"template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":%q}]}}}}`, replicas, image)
	}
	if _, err := c.Create(t.Context(), deployment(1)); err == nil || !strings.Contains(err.Error(), "no params found for policy binding with `Deny` parameterNotFoundAction") {
		t.Errorf("without its parameter: %v", err)
	}
	create(t, c, configMap(t, "most", "3"))
	if _, err := c.Create(t.Context(), deployment(4)); !apierrors.IsInvalid(err) {
		t.Errorf("too many: %v", err)
	}
	create(t, c, deployment(3))
	// To scale is to change the workload.
	_, _, err := c.UpdateScale(t.Context(), deployment(3).Key(), registry.WriteOptions{}, func(s *autoscalingv1.Scale) (*autoscalingv1.Scale, error) {
		s.Spec.Replicas = 4
		return s, nil
	})
	if !apierrors.IsInvalid(err) {
		t.Errorf("scale: %v", err)
	}
	if _, err := c.Update(t.Context(), configMap(t, "most", "many")); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Update(t.Context(), deployment(1)); err == nil || !strings.Contains(err.Error(), "expression 'object.spec.replicas <= int(params.data.v)' resulted in error") {
		t.Errorf("with a parameter that is no number: %v", err)
	}
}

func TestPolicyWarnsAndIgnores(t *testing.T) {
	w := newWorld(t, nil)
	c := w.As(user)
	policies(t, c, "warns", onConfigMaps+`validations: [{expression: 'object.data.v == "x"', message: use x}]`, "validationActions: [Warn]")
	policies(t, c, "broken", onConfigMaps+"failurePolicy: Ignore\nvalidations: [{expression: object.data.nothing == 'x'}]", "validationActions: [Deny]")
	policies(t, c, "costly", onConfigMaps+"failurePolicy: Ignore\nvalidations: [{expression: '[1,2,3,4,5,6,7,8,9,10].all(a, [1,2,3,4,5,6,7,8,9,10].all(b, [1,2,3,4,5,6,7,8,9,10].all(c, [1,2,3,4,5,6,7,8,9,10].all(d, [1,2,3,4,5,6,7,8,9,10].all(e, [1,2,3,4,5,6,7,8,9,10].all(f, a + b + c + d + e + f > 0))))))'}]",
		"validationActions: [Deny]")
	out, err := c.CreateWith(t.Context(), configMap(t, "a", "y"), registry.WriteOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"Validation failed for ValidatingAdmissionPolicy 'warns' with binding 'warns': use x"}; !slices.Equal(out.Warnings, want) {
		t.Errorf("warnings %q", out.Warnings)
	}
}

func TestPolicyTypes(t *testing.T) {
	w := newWorld(t, nil)
	c := w.As(user)
	p := policies(t, c, "typed", `
matchConstraints:
  resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments, replicasets]}]
validations:
- {expression: object.spec.replica > 1}
- {expression: 'object.spec.strategy.type == "Recreate" && object.metadata.namespace != "x" && object.spec.template.spec.containers.all(c, c.resources.limits["cpu"] != "")'}
`, "validationActions: [Audit]")
	s := decode[admissionv1.ValidatingAdmissionPolicy](t, p).Status
	if s.ObservedGeneration != 1 || s.TypeChecking == nil || len(s.TypeChecking.ExpressionWarnings) != 2 {
		t.Fatalf("status %+v", s)
	}
	for i, want := range []string{
		"apps/v1, Kind=Deployment: 1:12: undefined field 'replica'\napps/v1, Kind=ReplicaSet: 1:12: undefined field 'replica'",
		"apps/v1, Kind=ReplicaSet: 1:12: undefined field 'strategy'",
	} {
		if got := s.TypeChecking.ExpressionWarnings[i]; got.Warning != want || got.FieldRef != fmt.Sprintf("spec.validations[%d].expression", i) {
			t.Errorf("warning %+v, want %s", got, want)
		}
	}
	for expression, want := range map[string]string{
		"object.spec.replicas >":               "syntax error",
		"object.spec.replicas + 1 == request":  "no matching overload",
		"request.user == 'a'":                  "undefined field 'user'",
		"variables.x == 1":                     "undeclared reference to 'variables'",
		"authorizer.requestResource.allowed()": "the CEL authorizer is not supported",
		"'a'":                                  "must evaluate to bool",
	} {
		_, err := c.Create(t.Context(), doc(t, `{"apiVersion":"admissionregistration.k8s.io/v1","kind":"ValidatingAdmissionPolicy","metadata":{"name":"wrong"},"spec":{
			"matchConstraints":{"resourceRules":[{"apiGroups":["*"],"apiVersions":["*"],"operations":["*"],"resources":["*"]}]},"validations":[{"expression":%q}]}}`, expression))
		if !apierrors.IsInvalid(err) || !strings.Contains(err.Error(), want) || statusOf(err).Details.Causes[0].Field != "spec.validations[0].expression" {
			t.Errorf("%s: %v, want %s", expression, err, want)
		}
	}
}

func statusOf(err error) metav1.Status {
	s, ok := err.(apierrors.APIStatus)
	if !ok {
		return metav1.Status{}
	}
	return s.Status()
}
