package gitsync_test

import (
	"context"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// withoutStatus serves Sources as they were stored before their status had a field.
type withoutStatus struct {
	api.Client
	field string
}

// unconfine makes the loop treat Sources like those of a version that did not confine them.
func (w *world) unconfine() {
	w.endTerm()
	w.env.Client = withoutStatus{w.env.Client, "confined"}
	w.beginTerm(w.hooks)
}

func (c withoutStatus) Get(ctx context.Context, k object.Key) (object.Object, error) {
	o, err := c.Client.Get(ctx, k)
	if err != nil {
		return o, err
	}
	tree := o.Tree()
	unstructured.RemoveNestedField(tree, "status", c.field)
	return object.FromTree(tree)
}

func TestStoredSourceIsFlagged(t *testing.T) {
	w := newWorld(t)
	w.commit(configMap("a", "red"))
	if s := w.source("shop", defaults); s.Status.Author.Username != "ann" || meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceUnrestricted) {
		t.Errorf("status %+v", s.Status)
	}
	w.endTerm()
	w.repo.Git("update-index", "--add", "--cacheinfo", "160000,"+w.commit(configMap("a", "blue"))+",lib")
	w.repo.Git("commit", "--quiet", "-m", "submodule")
	w.env.Client = withoutStatus{w.env.Client, "author"}
	w.beginTerm(w.hooks)
	s := w.sync("shop", unchanged)
	if w.color("a") != "blue" || len(s.Status.SkippedSubmodules) != 1 || !meta.IsStatusConditionTrue(s.Status.Conditions, api.SourceUnrestricted) {
		t.Errorf("a is %q, status %+v", w.color("a"), s.Status)
	}
}

func TestUnusableServiceAccount(t *testing.T) {
	w := newWorld(t)
	w.commit(configMap("a", "red"))
	wantReady(t, w.source("shop", func(s *api.SourceSpec) { s.ServiceAccountName = "dev" }), false, "IdentityUnavailable", "not found")
	w.create(`{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"namespace":"default","name":"dev"}}`)
	wantReady(t, w.sync("shop", unchanged), false, "IdentityUnavailable", "cannot impersonate")
}
