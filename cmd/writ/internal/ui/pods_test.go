package ui

import "testing"

func TestBatchTierIsShown(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.create(`{apiVersion: v1, kind: Pod, metadata: {name: p, namespace: default, annotations: {writ.dev/tier: batch}},
  spec: {nodeName: one, restartPolicy: Never, containers: [{name: c, image: a}]}}`)
	f.answer("/nodes/one", 200, `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "one"},
  "status": {"allocatable": {"writ.dev/reclaimable-cpu": "400m", "writ.dev/reclaimable-memory": "2Gi"}}}`)
	expect(t, get(f.start(Options{})+"default/Pod/p?section=pods"), "Tier: batch", "reclaimable: 400m CPU, 2Gi memory")
}
