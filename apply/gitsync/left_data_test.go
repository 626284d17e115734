package gitsync_test

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

// formatConsumer returns an app without pods that has a dedicated instance.
func formatConsumer(name string) string {
	return fmt.Sprintf(`
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, annotations: {writ.dev/wait: "false"}}
spec:
  replicas: 0
  selector: {matchLabels: {app: %[1]s}}
  template: {metadata: {labels: {app: %[1]s}}, spec: {containers: [{name: main, image: "app:1"}]}}
---
apiVersion: writ.dev/v1alpha1
kind: Dependency
metadata: {name: %[1]s-db, annotations: {writ.dev/wait: "false"}}
spec: {consumer: {kind: Deployment, name: %[1]s}, target: {class: store}}
`, name)
}

func (w *world) createStoreClass() {
	w.create(`{"apiVersion":"writ.dev/v1alpha1","kind":"ServiceClass","metadata":{"name":"store"},"spec":{"blueprint":"store"}}`)
	w.create(`{"apiVersion":"writ.dev/v1alpha1","kind":"Blueprint","metadata":{"name":"store"},"spec":{"objects":[
		{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":{"$name":""}},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Mi"}}}},
		{"apiVersion":"v1","kind":"Service","metadata":{"name":{"$name":""}},"spec":{"ports":[{"port":1}]}},
		{"apiVersion":"writ.dev/v1alpha1","kind":"Offer","metadata":{"name":{"$name":""}},"spec":{"backend":{"workload":{"kind":"Pod","name":"server"}}}}]}}`)
}

func TestLeavingDataNeedsOneApproval(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.unconfine()
	w.create(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"other"}}`)
	w.createStoreClass()
	w.commit(formatConsumer("web"))
	w.source("shop", defaults)

	old := "default/web-db"
	for _, next := range []struct{ project, namespace, app string }{
		{"shop", "default", "site"},
		{"shop", "other", "site"},
		{"market", "other", "front"},
	} {
		project := fmt.Sprintf("name: %s\nnamespace: %s\n", next.project, next.namespace)
		w.repo.Commit(map[string]string{"writ.yaml": project, "manifests.yaml": formatConsumer(next.app)})
		claim := api.PersistentVolumeClaim.Key(next.namespace, next.app+"-db")

		wantReady(t, w.sync("shop", unchanged), false, "ApprovalNeeded", "leaves the data of the store instance "+old+" behind")
		if _, err := w.client.Get(t.Context(), claim); err == nil {
			t.Fatalf("%s was created without an approval", claim)
		}

		w.sync("shop", approve)
		w.awaitReason("Succeeded")
		if _, err := w.client.Get(t.Context(), claim); err != nil {
			t.Fatalf("%s is missing after the approval", claim)
		}
		old = claim.Namespace + "/" + claim.Name
	}
}
