package dependency

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/store"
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

func TestStoredDependencyKeepsItsAccess(t *testing.T) {
	c := newCluster(t)
	c.deployment("d", "web")
	service := c.service("x", "store")
	// As the last release stored it, without status.consent.
	key := api.DependencyKind.Key("d", "old")
	if _, err := c.proposer.Propose(t.Context(), store.Command{Mutations: []store.Mutation{{Key: key, Object: []byte(
		`{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":"old","namespace":"d","uid":"u"},"spec":{"consumer":{"kind":"Deployment","name":"web"},` +
			`"mode":"enforce","start":"none","target":{"service":{"name":"store","namespace":"x"}}},"status":{"phase":"Ready"}}`),
	}}}); err != nil {
		t.Fatal(err)
	}
	c.run()
	c.until("a grant", func() bool { g := c.grants()["d/old"]; return g != nil && len(g.Spec.Ports) == 1 })
	if got := decode[api.Dependency](t, c.get(key)).Status.Consent.Services[0]; got.By != "upgrade" || got.ServiceUID != service.Meta().UID {
		t.Errorf("consent: %+v", got)
	}
	c.make(`{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: store, namespace: x}, spec: {backend: {workload: {kind: Pod, name: p}}}}`)
	c.until("the Offer to end it", func() bool { return len(c.grants()["d/old"].Spec.Ports) == 0 })
}
