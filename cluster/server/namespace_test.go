package server

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// TestNamespaceSaysWhatItWaitsFor deletes a namespace that somebody's finalizers
// hold: on what is in it, and on itself.
func TestNamespaceSaysWhatItWaitsFor(t *testing.T) {
	inWorld(t, nil, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: v1, kind: Namespace, metadata: {name: shop, finalizers: [example.com/billing]}}`)
		w.make(`{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: shop}}`)
		w.make(`{apiVersion: v1, kind: ConfigMap, metadata: {name: b, namespace: shop, finalizers: [example.com/backup]}}`)
		key, held := api.Namespace.Key("", "shop"), api.ConfigMap.Key("shop", "b")
		if err := w.client.Delete(t.Context(), key, ""); err != nil {
			t.Fatal(err)
		}
		w.pass(time.Minute)
		said := func() string {
			o, err := w.client.Get(t.Context(), key)
			if err != nil {
				return err.Error()
			}
			ns, err := api.Decode[corev1.Namespace](o)
			if err != nil {
				t.Fatal(err)
			}
			out := string(ns.Status.Phase)
			for _, c := range ns.Status.Conditions {
				if c.Status == corev1.ConditionTrue {
					out += "; " + c.Message
				}
			}
			return out
		}
		w.expect("held", said(), "Terminating; Some resources are remaining: configmaps has 1 resource instances; "+
			"Some content in the namespace has finalizers remaining: example.com/backup in 1 resource instances")
		free := func(k object.Key) {
			o, err := w.client.Get(t.Context(), k)
			if err != nil {
				t.Fatal(err)
			}
			tree := o.Tree()
			delete(tree["metadata"].(map[string]any), "finalizers")
			if o, err = object.FromTree(tree); err == nil {
				_, err = w.client.Update(t.Context(), o)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		free(held)
		w.pass(time.Minute)
		w.expect("empty", said(), "Terminating")
		free(key)
		if _, err := w.client.Get(t.Context(), key); !apierrors.IsNotFound(err) || !strings.Contains(err.Error(), "shop") {
			t.Errorf("after its own finalizer: %v", err)
		}
	})
}
