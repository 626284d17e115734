package registry_test

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/feature"
	"github.com/writ-dev/writ/cluster/registry"
)

func TestFeatureNeedsEveryMember(t *testing.T) {
	servers := []feature.Server{{Address: "s1", Features: feature.ListNames()}}
	asked := 0
	w := newWorld(t, func(o *registry.Options) {
		o.ListServers = func() []feature.Server {
			asked++
			return servers
		}
	})
	c := w.As(registry.User{Name: "ann"})

	plain := create(t, c, service(t, "plain", `{"clusterIP":"None","selector":{"a":"b"}}`))
	if asked > 0 {
		t.Error("the servers were asked about an object without features")
	}

	addFeature := func(tree map[string]any) {
		tree["metadata"].(map[string]any)["annotations"] = map[string]any{"writ.dev/stable-address": "true"}
	}
	stable := create(t, c, edit(t, service(t, "stable", `{"clusterIP":"None","selector":{"a":"b"}}`), addFeature))

	servers = append(servers, feature.Server{Address: "s2"})
	node := create(t, c, doc(t, `{"apiVersion":"v1","kind":"Node","metadata":{"name":"n1"}}`))
	node = edit(t, node, func(tree map[string]any) {
		tree["status"] = map[string]any{"nodeInfo": map[string]any{"kubeletVersion": "(devel)"}}
	})
	if _, err := c.UpdateStatus(t.Context(), node); err != nil {
		t.Fatal(err)
	}

	for _, isDryRun := range []bool{true, false} {
		_, err := c.UpdateWith(t.Context(), edit(t, plain, addFeature), registry.WriteOptions{DryRun: isDryRun})
		const want = "(feature stable-address): an older release runs on server s2, and an older agent runs on node n1; upgrade"
		if !apierrors.IsInvalid(err) || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("dry run %t: got %v", isDryRun, err)
		}
	}

	relabelled := edit(t, stable, func(tree map[string]any) { tree["metadata"].(map[string]any)["labels"] = map[string]any{"a": "b"} })
	if _, err := c.Update(t.Context(), relabelled); err != nil {
		t.Errorf("change an object that has the feature: %v", err)
	}
	if err := c.Delete(t.Context(), stable.Key(), ""); err != nil {
		t.Errorf("delete an object that has the feature: %v", err)
	}
}
