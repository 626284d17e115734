package server_test

import (
	"context"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/server"
)

// TestCompanion runs a loop that is none of the control plane's own: what it
// writes counts as applied by Writ.
func TestCompanion(t *testing.T) {
	copies := func(env controller.Env) (*controller.Controller, error) {
		return controller.New(controller.Options{
			Name: "copies", Env: env, Watches: []controller.Watch{{Kind: api.ConfigMap, Namespace: "default"}},
			Reconciler: controller.Func(func(ctx context.Context, k object.Key) (controller.Result, error) {
				if k.Name == "copy" {
					return controller.Result{}, nil
				}
				_, err := env.Client.Create(ctx, doc(t, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"copy","namespace":"default"},"data":{"a":"1"}}`))
				return controller.Result{}, err
			}),
		})
	}
	s := startWith(t, server.Options{Data: t.TempDir(), Loops: []func(controller.Env) (*controller.Controller, error){copies}})
	c := s.admin(t)
	create(t, c, doc(t, `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"original","namespace":"default"}}`))
	var made object.Object
	eventually(t, c, api.ConfigMap, "the copy is made", func(all []object.Object) bool {
		for _, o := range all {
			if o.Name() == "copy" {
				made = o
			}
		}
		return !made.IsZero()
	})
	if owner, ok := diff.OwnersOf(made).Of(".data.a"); !ok || owner.Manager != api.ManagerApply {
		t.Errorf("the copy's data is of %v", owner)
	}
}
