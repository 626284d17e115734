package registry_test

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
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
	if _, err := store.Local(w.store).Propose(ctx, store.Command{Mutations: []store.Mutation{{Key: old.Key(), Object: old.JSON(), ExpectAbsent: true}}}); err != nil {
		t.Fatal(err)
	}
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
