package kube

import (
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func TestClassesPrecedeTheirUsers(t *testing.T) {
	for _, kinds := range [][2]api.Kind{{api.PersistentVolumeClaim, api.StorageClass}, {api.Ingress, api.IngressClass}} {
		var ops []api.Operation
		for _, k := range kinds {
			o, err := object.FromTree(map[string]any{"apiVersion": k.APIVersion(), "kind": k.Kind, "metadata": map[string]any{"name": "a"}})
			if err != nil {
				t.Fatal(err)
			}
			ops = append(ops, api.Operation{Action: api.ActionCreate, Object: o})
		}
		if w := newWork(nil, ops); w.stage(1) >= w.stage(0) {
			t.Errorf("%s is not applied before %s", kinds[1].Kind, kinds[0].Kind)
		}
	}
}
