package apply_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// confinedClient may list one kind in only one namespace.
type confinedClient struct {
	api.Client
	kind      api.Kind
	namespace string
}

func (c confinedClient) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if k.Kind == c.kind.Kind && o.Namespace != c.namespace {
		return nil, apierrors.NewForbidden(schema.GroupResource{Resource: k.Resource}, "", errors.New("no role"))
	}
	return c.Client.List(ctx, k, o)
}

func wantWarning(t *testing.T, p *apply.Plan, text string) {
	t.Helper()
	if strings.Count(fmt.Sprint(p.Warnings), text) != 1 {
		t.Errorf("the warnings are %q, want one with %q", p.Warnings, text)
	}
}

func TestAdoptionFromUnreadableRelease(t *testing.T) {
	w := newWorld(t)
	w.create(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"billing"}}`)
	formatSettings := func(value string) string {
		return strings.Replace(configMap("settings", "k", value), `"name"`, `"namespace":"billing","name"`, 1)
	}
	billing := confinedClient{w.user, api.ReleaseKind, "billing"}
	w.user = confinedClient{w.user, api.ReleaseKind, "default"}
	w.apply(bundle(t, formatSettings("1")))

	for _, value := range []string{"1", "2"} {
		p, err := apply.Compute(t.Context(), billing, bundle(t, formatSettings(value)), apply.Options{Release: "new", Namespace: "billing", Adopt: value == "1"})
		if err == nil {
			_, err = applyWithoutWait(t.Context(), billing, p, apply.CommitOptions{})
		}
		if err != nil {
			t.Fatal(err)
		}

		wantWarning(t, w.plan(bundle(t, configMap("other", "k", "1"))), "is not pruned: release billing/new has adopted it")
	}

	_, err := apply.Compute(t.Context(), w.user, bundle(t, formatSettings("3")), apply.Options{Release: "app"})
	if !strings.Contains(fmt.Sprint(err), "belongs to release billing/new") {
		t.Errorf("the old release may still change it: %v", err)
	}
}
