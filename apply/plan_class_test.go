package apply_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/lang/diag"
)

func newBootstrappedWorld(t *testing.T) *world {
	w := newWorld(t)
	if err := w.registry.As(registry.System).Bootstrap(t.Context()); err != nil {
		t.Fatal(err)
	}
	return w
}

func defaultStorageClass(name string) string {
	return `{"apiVersion":"storage.k8s.io/v1","kind":"StorageClass","provisioner":"writ.dev/local",
		"metadata":{"name":"` + name + `","annotations":{"storageclass.kubernetes.io/is-default-class":"true"}}}`
}

func TestDefaultClassesOfTheSameApply(t *testing.T) {
	w := newBootstrappedWorld(t)
	claim := func(name string) string {
		return `{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"` + name + `"},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}}`
	}
	expect := func(k object.Key, field, want string) {
		t.Helper()
		if got := w.get(k).Tree()["spec"].(map[string]any)[field]; got != want {
			t.Errorf("%s has class %v, want %s", k, got, want)
		}
	}
	b := bundle(t, claim("a"), defaultStorageClass("mine"),
		`{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"name":"a"},"spec":{"defaultBackend":{"service":{"name":"a","port":{"number":80}}}}}`,
		`{"apiVersion":"networking.k8s.io/v1","kind":"IngressClass","spec":{"controller":"example.com/ingress"},
			"metadata":{"name":"mine","annotations":{"ingressclass.kubernetes.io/is-default-class":"true"}}}`)
	w.apply(b)
	expect(api.PersistentVolumeClaim.Key("default", "a"), "storageClassName", "mine")
	expect(api.Ingress.Key("default", "a"), "ingressClassName", "mine")
	if p := w.plan(b); !p.Empty() || p.Record != nil {
		t.Error("the next plan is not empty")
	}
	w.apply(bundle(t, claim("a"), claim("b"))) // deletes the class
	expect(api.PersistentVolumeClaim.Key("default", "b"), "storageClassName", "standard")
}

func TestStorageClassWithBuiltInName(t *testing.T) {
	w, b := newBootstrappedWorld(t), bundle(t, defaultStorageClass("standard"))
	_, err := apply.Compute(t.Context(), w.user, b, apply.Options{Release: "app"})
	var list diag.List
	if !errors.As(err, &list) || !strings.Contains(list[0].Message, "built-in") || !strings.Contains(list[0].Hint, "--adopt") {
		t.Fatalf("error is %v", err)
	}
	p, err := apply.Compute(t.Context(), w.user, b, apply.Options{Release: "app", Adopt: true})
	if err == nil {
		_, err = applyWithoutWait(t.Context(), w.user, p, apply.CommitOptions{Bundle: b})
	}
	if err != nil || !w.plan(b).Empty() {
		t.Errorf("adopting the class does not converge: %v", err)
	}
}
