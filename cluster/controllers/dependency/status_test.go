package dependency

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

func TestStatusCountsTheNodesThatApplied(t *testing.T) {
	c := newCluster(t)
	c.run()
	web := c.deployment("d", "web")
	c.pod("d", "web-1-a", "web", web)
	key := c.make(webStore).Key()
	awaitApplied := func(n int32) {
		c.until(fmt.Sprint(n, " of 1 nodes"), func() bool {
			return decode[api.Dependency](t, c.get(key)).Status.Nodes == api.NodeCounts{Total: 1, Applied: n}
		})
	}
	awaitApplied(0)
	c.make(fmt.Sprintf(`{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: node, namespace: kube-node-lease, annotations: {%s: %q}}}`,
		api.AnnotationApplied, c.grants()["d/web-store"].ResourceVersion))
	awaitApplied(1)
	c.pod("d", "web-1-b", "web", web)
	awaitApplied(0)

	for node, want := range map[string]int{"node": 1, "another": 0} {
		if list, err := c.List(t.Context(), api.GrantKind, api.ListOptions{FieldSelector: "spec.nodes=" + node}); err != nil || len(list.Items) != want {
			t.Errorf("Grants of %s: got %v, %v; want %d", node, list, err, want)
		}
	}
}
