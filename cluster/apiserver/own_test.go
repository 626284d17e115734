package apiserver_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
)

// TestWorkloadReadsItsDependencies: a pod's token reads what its own workload
// has declared, and nothing more, without any role.
func TestWorkloadReadsItsDependencies(t *testing.T) {
	h := start(t)
	ctx, sys := t.Context(), h.registry.As(registry.System)
	if _, err := sys.Create(ctx, must(t, `{"apiVersion":"v1","kind":"Node","metadata":{"name":"n1"}}`)); err != nil {
		t.Fatal(err)
	}
	admin := h.admin(t)
	for _, name := range []string{"web", "other"} {
		for _, doc := range []string{
			`{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"name":"%[1]s","namespace":"default"}}`,
			`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"%[1]s","namespace":"default"},"spec":{"serviceAccountName":"%[1]s","containers":[{"name":"c","image":"` + image + `"}]}}`,
			`{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":"%[1]s-store","namespace":"default"},"spec":{"consumer":{"kind":"Pod","name":"%[1]s"},"target":{"service":{"name":"store"}}}}`,
		} {
			if _, err := admin.Create(ctx, must(t, fmt.Sprintf(doc, name))); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := sys.Bind(ctx, "default", name, "", "n1", registry.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	k := h.kubectl(t)
	pod, err := admin.Get(ctx, api.Pod.Key("default", "web"))
	if err != nil {
		t.Fatal(err)
	}
	token := k.run(t, "", "create", "token", "web", "--bound-object-kind=Pod", "--bound-object-name=web", "--bound-object-uid="+pod.Meta().UID)
	d, err := dynamic.NewForConfig(&rest.Config{Host: h.url, BearerToken: strings.TrimSpace(token), CAData: h.creds.Authority().PEM()})
	if err != nil {
		t.Fatal(err)
	}
	own := d.Resource(api.DependencyKind.GVR()).Namespace("default")
	if l, err := own.List(ctx, metav1.ListOptions{FieldSelector: `metadata.name!=x\`}); err == nil {
		t.Errorf("a selector that goes on: %v", l)
	}
	for _, selector := range []string{"", "metadata.namespace=default"} {
		if l, err := own.List(ctx, metav1.ListOptions{FieldSelector: selector}); err != nil || len(l.Items) != 1 || l.Items[0].GetName() != "web-store" {
			t.Errorf("its own: %v %v", err, l)
		}
	}
	if _, err := own.Get(ctx, "web-store", metav1.GetOptions{}); err != nil {
		t.Errorf("its own by name: %v", err)
	}
	for _, name := range []string{"other-store", "none"} {
		if _, err := own.Get(ctx, name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for what, f := range map[string]func() error{
		"write": func() error { return own.Delete(ctx, "web-store", metav1.DeleteOptions{}) },
		"all namespaces": func() error {
			_, err := d.Resource(api.DependencyKind.GVR()).List(ctx, metav1.ListOptions{})
			return err
		},
		"another namespace": func() error {
			_, err := d.Resource(api.DependencyKind.GVR()).Namespace("kube-system").List(ctx, metav1.ListOptions{})
			return err
		},
		"services": func() error {
			_, err := d.Resource(api.Service.GVR()).Namespace("default").List(ctx, metav1.ListOptions{})
			return err
		},
	} {
		if err := f(); !apierrors.IsForbidden(err) {
			t.Errorf("%s: %v", what, err)
		}
	}
	// A watch that names another's is one of nothing.
	for selector, want := range map[string]string{"": "web-store", "metadata.name=other-store": ""} {
		w, err := own.Watch(ctx, metav1.ListOptions{FieldSelector: selector})
		if err != nil {
			t.Fatal(err)
		}
		patience := 300 * time.Millisecond
		if want != "" {
			patience = time.Minute
		}
		got := ""
		select {
		case e := <-w.ResultChan():
			got = e.Object.(metav1.Object).GetName()
		case <-time.After(patience):
		}
		if w.Stop(); got != want {
			t.Errorf("watched %q, not %q", got, want)
		}
	}
}
