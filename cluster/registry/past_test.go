package registry_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

// TestExpiredPages: a list in parts whose state is forgotten ends with an error
// that holds a token for the rest, as it is now.
func TestExpiredPages(t *testing.T) {
	w := newWorld(t, func(o *registry.Options) {
		o.Store = store.New(store.Options{HistoryEvents: 10})
		o.Proposer = store.Local(o.Store)
	})
	c := w.As(user)
	for i := range 5 {
		create(t, c, configMap(t, fmt.Sprintf("c%d", i), "1"))
	}
	page, err := c.ListPage(t.Context(), api.ConfigMap, api.ListOptions{}, registry.PageOptions{Limit: 2})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 {
		create(t, c, configMap(t, fmt.Sprintf("d%d", i), "1"))
	}
	if err := c.Delete(t.Context(), api.ConfigMap.Key("default", "c3"), ""); err != nil {
		t.Fatal(err)
	}
	w.pass(time.Hour)
	_, err = c.ListPage(t.Context(), api.ConfigMap, api.ListOptions{}, registry.PageOptions{Continue: page.Continue})
	var status apierrors.APIStatus
	if !apierrors.IsResourceExpired(err) || !errors.As(err, &status) || status.Status().ListMeta.Continue == "" {
		t.Fatalf("an old token: %v", err)
	}
	rest, err := c.ListPage(t.Context(), api.ConfigMap, api.ListOptions{}, registry.PageOptions{Continue: status.Status().ListMeta.Continue, Limit: 3})
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, o := range rest.Items {
		names = append(names, o.Name())
	}
	if diff := cmp.Diff([]string{"c2", "c4", "d0"}, names); diff != "" || rest.Revision != w.Revision() {
		t.Errorf("the rest, at %d: %s", rest.Revision, diff)
	}
	if _, err := c.ListPage(t.Context(), api.ConfigMap, api.ListOptions{}, registry.PageOptions{ResourceVersion: "1", Match: "Exact"}); !apierrors.IsResourceExpired(err) {
		t.Errorf("a state that is forgotten: %v", err)
	}
}

func TestContinueTokenExpiresWhileInUse(t *testing.T) {
	w := newWorld(t, nil)
	c := w.As(user)
	for _, name := range []string{"a", "b", "c"} {
		create(t, c, configMap(t, name, "1"))
	}
	first, err := c.ListPage(t.Context(), api.ConfigMap, api.ListOptions{}, registry.PageOptions{Limit: 1})
	if err != nil {
		t.Fatal(err)
	}
	create(t, c, configMap(t, "d", "1"))
	for _, want := range []bool{false, true} {
		w.pass(3 * time.Minute)
		if _, err := c.ListPage(t.Context(), api.ConfigMap, api.ListOptions{}, registry.PageOptions{Limit: 1, Continue: first.Continue}); apierrors.IsResourceExpired(err) != want {
			t.Errorf("got %v, want expired = %t", err, want)
		}
	}
}

// TestChanges asks by time and by revision.
func TestChanges(t *testing.T) {
	w := newWorld(t, nil)
	c := w.As(user)
	create(t, c, configMap(t, "old", "1"))
	w.pass(10 * time.Minute)
	create(t, c, configMap(t, "a", "1"))
	first := w.Revision()
	w.pass(10 * time.Minute)
	if _, err := c.Update(t.Context(), configMap(t, "a", "2")); err != nil {
		t.Fatal(err)
	}
	if err := c.Delete(t.Context(), api.ConfigMap.Key("default", "old"), ""); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		from, to string
		want     []string
	}{
		{"5m", "", []string{"a: 1 2", "old: 1 "}},
		{fmt.Sprint(first), "", []string{"a: 1 2", "old: 1 "}},
		{"15m", "", []string{"a:  2", "old: 1 "}},
		{"15m", "5m", []string{"a:  1"}},
		{"0s", "", nil},
	} {
		list, err := c.Changes(test.from, test.to, "default")
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, ch := range list.Items {
			was, is := "", ""
			if !ch.Before.IsZero() {
				was = value(ch.Before)
			}
			if !ch.After.IsZero() {
				is = value(ch.After)
			}
			got = append(got, fmt.Sprintf("%s: %s %s", ch.Object().Name(), was, is))
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("from %s to %s: %s", test.from, test.to, diff)
		}
	}
}
