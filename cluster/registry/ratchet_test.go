package registry_test

import (
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/rbac"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

func TestObjectStoredUnderOlderRulesStaysUsable(t *testing.T) {
	const spec = `{"containers":[{"name":"c","image":"i","resources":{"limits":{"memroy":"1Gi"}}}]}`
	const set = `{"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"name":"a","namespace":"default","uid":"u","finalizers":[%s]},
"spec":{"replicas":%d,"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},"spec":` + spec + `}},"status":{"replicas":1}}`
	const pod = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p","namespace":"default","ownerReferences":[%s]},"spec":` + spec + `}`
	w, ctx := newWorld(t, nil), t.Context()
	old, err := admission.Default(api.ReplicaSet, doc(t, set, `"mine"`, 1))
	if err != nil {
		t.Fatal(err)
	}
	w.storeUnvalidated(t, old)
	c, system := w.As(user), w.As(registry.System)
	if _, err := c.Update(ctx, doc(t, set, `"mine"`, 2)); err != nil {
		t.Errorf("scale: %v", err)
	}
	if _, err := c.Update(ctx, doc(t, set, `"mine"`, -1)); !apierrors.IsInvalid(err) {
		t.Errorf("new problem: got %v, want Invalid", err)
	}
	if _, err := c.UpdateStatus(ctx, old); err != nil {
		t.Errorf("update status: %v", err)
	}
	if _, err := system.Create(ctx, doc(t, pod, "")); !apierrors.IsInvalid(err) {
		t.Errorf("pod without an owner: got %v, want Invalid", err)
	}
	if _, err := system.Create(ctx, doc(t, pod, `{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"a","uid":"u","controller":true}`)); err != nil {
		t.Errorf("replacement pod: %v", err)
	}
	if err := c.Delete(ctx, old.Key(), ""); err != nil {
		t.Errorf("delete: %v", err)
	}
	if out, err := c.UpdateWith(ctx, doc(t, set, "", 2), registry.WriteOptions{}); err != nil || !out.Removed {
		t.Errorf("remove the finalizer: removed %t, %v", out.Removed, err)
	}
}

func (w *world) storeUnvalidated(t *testing.T, old object.Object) {
	t.Helper()
	if _, err := store.Local(w.store).Propose(t.Context(), store.Command{Mutations: []store.Mutation{{Key: old.Key(), Object: old.JSON()}}}); err != nil {
		t.Fatal(err)
	}
}

func TestCustomResourceStoredUnderOlderRulesStaysUsable(t *testing.T) {
	const crd = `{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"widgets.example.com","uid":"d","labels":{"a":%q}},
"spec":{"group":"example.com","scope":"Cluster","names":{"plural":"widgets","kind":"Widget"},"versions":[{"name":"v1","served":true,"storage":true,"subresources":{"status":{}},
"schema":{"openAPIV3Schema":{"type":"object","properties":{
  "n":{"type":"integer"},
  "color":{"type":"string","format":"hexcolor","default":%q},
  "broken":{"type":"string","x-kubernetes-validations":[{"rule":"self.find('(') == ''"}]},
  "costly":{"type":"string","x-kubernetes-validations":[{"rule":"!self.contains(self + 'x')"}]},
  "items":{"type":"array","x-kubernetes-list-type":"map","x-kubernetes-list-map-keys":["key"],"items":{"type":"object","properties":{"key":{"type":"string","format":"hexcolor"}}}},
  "status":{"type":"object","properties":{"n":{"type":"integer"},"color":{"type":"string","format":"hexcolor"}}}}}}}]}}`
	text := `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w","uid":"u","finalizers":["example.com/f"]},
"n":1,"color":"red","broken":"old","costly":"` + strings.Repeat("z", 20000) + `","items":[{"key":"green"}],"status":{"n":7,"color":"pink"}}`
	widget := func(from, to string) object.Object { return doc(t, "%s", strings.Replace(text, from, to, 1)) }
	w, ctx := newWorld(t, nil), t.Context()
	c, old := w.As(user), widget("", "")
	if _, err := c.Create(ctx, doc(t, crd, "a", "red")); !apierrors.IsInvalid(err) {
		t.Fatalf("create the CRD: got %v, want Invalid", err)
	}
	w.storeUnvalidated(t, doc(t, crd, "a", "red"))
	w.storeUnvalidated(t, old)
	if _, err := c.Update(ctx, doc(t, crd, "b", "red")); err != nil {
		t.Errorf("label the CRD: %v", err)
	}
	if _, err := c.Update(ctx, doc(t, crd, "b", "blue")); !apierrors.IsInvalid(err) {
		t.Errorf("new problem in the CRD: got %v, want Invalid", err)
	}
	for _, tc := range []struct{ from, to, wantErr string }{
		{`"n":1`, `"n":2`, ""},
		{`[{`, `[{"key":"#fff"},{`, ""},
		{"green", "blue", "hexcolor"},
		{"red", "blue", "hexcolor"},
		{"old", "new", "no longer compiles"},
		{"zz", "z", "cost"},
	} {
		_, err := c.Update(ctx, widget(tc.from, tc.to))
		if (err == nil) != (tc.wantErr == "") || err != nil && !strings.Contains(err.Error(), tc.wantErr) {
			t.Errorf("change %s to %s: got %v, want %q", tc.from, tc.to, err, tc.wantErr)
		}
	}
	if _, err := c.UpdateStatus(ctx, widget(`"n":7`, `"n":8`)); err != nil {
		t.Errorf("update status: %v", err)
	}
	if _, err := c.UpdateStatus(ctx, widget("pink", "blue")); !apierrors.IsInvalid(err) {
		t.Errorf("new problem in the status: got %v, want Invalid", err)
	}
	if err := c.Delete(ctx, old.Key(), ""); err != nil {
		t.Errorf("delete: %v", err)
	}
	if out, err := c.UpdateWith(ctx, widget(`"example.com/f"`, ""), registry.WriteOptions{}); err != nil || !out.Removed {
		t.Errorf("remove the finalizer: removed %t, %v", out.Removed, err)
	}
}

func TestBootstrapAddsStorageClassAccessToStoredRoles(t *testing.T) {
	w := newWorld(t, nil)
	allowed := func(verb string) bool {
		jane := rbac.User{Name: "jane", Groups: []string{"system:authenticated"}}
		return w.Roles().Decide(jane, rbac.Request{Verb: verb, Group: "storage.k8s.io", Resource: "storageclasses"}).Allowed
	}
	w.storeUnvalidated(t, doc(t, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"ClusterRole","metadata":{"name":"system:basic-user","uid":"u"}}`))
	if allowed("get") {
		t.Fatal("the old role already allows get")
	}
	if err := w.As(registry.System).Bootstrap(t.Context()); err != nil {
		t.Fatal(err)
	}
	for verb, want := range map[string]bool{"get": true, "list": true, "create": false, "delete": false} {
		if got := allowed(verb); got != want {
			t.Errorf("%s: allowed %t, want %t", verb, got, want)
		}
	}
}
