package dependency

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

func TestPortKeepsEndpointsWhileSlicesLag(t *testing.T) {
	c := newCluster(t)
	c.run()
	c.pod("d", "web-1-a", "web", c.deployment("d", "web"))
	c.make(`{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: web-store, namespace: d}, spec: {consumer: {kind: Deployment, name: web}, target: {service: {name: store}}}}`)

	service := c.service("d", "store")
	pod := c.pod("d", "store-1-a", "store", c.deployment("d", "store"))
	c.until("the start of the provider", func() bool { return c.isGranted(pod.Key()) })
	c.setStatus(pod.Key(), func(p *corev1.Pod) {
		p.Status.Conditions = append(p.Status.Conditions, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
	})
	c.endpoints("d", "store", true, pod)

	var port api.GrantPort
	isNamed := func(name string) bool {
		g := c.grants()["d/web-store"]
		if g == nil || len(g.Spec.Ports) == 0 {
			return false
		}
		port = g.Spec.Ports[0]
		return port.Name == name
	}
	c.until("the endpoint", func() bool { return isNamed("redis") && len(port.Endpoints) == 1 })

	// No endpoint controller runs, so the slice keeps the old name.
	renamed := decode[corev1.Service](t, c.get(service.Key())).DeepCopy()
	renamed.Spec.Ports[0].Name = "cache"
	encoded, err := api.Encode(api.Service, renamed)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Update(t.Context(), encoded); err != nil {
		t.Fatal(err)
	}

	c.until("the new name", func() bool { return isNamed("cache") })
	if !slices.ContainsFunc(port.Endpoints, func(e api.GrantEndpoint) bool { return e.PodUID == pod.Meta().UID }) {
		t.Fatalf("the port has lost its endpoint: %+v", port)
	}

	c.remove(pod.Key())
	c.until("the end of the endpoint", func() bool { return isNamed("cache") && len(port.Endpoints) == 0 })
}
