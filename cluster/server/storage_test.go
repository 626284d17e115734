package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
)

func (w *world) makeClaim(name, mode, spec string) object.Key {
	w.t.Helper()
	return w.make(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s, namespace: default}, spec: {accessModes: [%s], resources: {requests: {storage: 1Gi}}, %s}}`, name, mode, spec).Key()
}

func (w *world) makeConsumer(name, claim string) object.Key {
	w.t.Helper()
	return w.make(`{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: default}, spec: {containers: [{name: c, image: v1}], volumes: [{name: v, persistentVolumeClaim: {claimName: %s}}]}}`, name, claim).Key()
}

func (w *world) remove(keys ...object.Key) {
	w.t.Helper()
	for _, k := range keys {
		if err := w.client.Delete(w.t.Context(), k, ""); err != nil {
			w.t.Fatal(err)
		}
	}
}

// expectStorage lets the loops settle, then compares the claims and the volumes.
func (w *world) expectStorage(when, want string) {
	w.t.Helper()
	w.pass(time.Minute)
	var claims, phases []string
	for _, c := range list[corev1.PersistentVolumeClaim](w, api.PersistentVolumeClaim) {
		claims = append(claims, fmt.Sprintf("%s:%s", c.Name, c.Status.Phase))
	}
	volumes, err := controller.List[corev1.PersistentVolume](w.t.Context(), w.client, api.PersistentVolume, "")
	if err != nil {
		w.t.Fatal(err)
	}
	for _, v := range volumes {
		phases = append(phases, fmt.Sprintf("%s:%s", volume.NodeName(v), v.Status.Phase))
	}
	slices.Sort(phases)
	w.expect(when, fmt.Sprint(claims, phases), want)
}

func (w *world) expectEvent(text string) {
	w.t.Helper()
	if !slices.ContainsFunc(list[corev1.Event](w, api.EventKind), func(e *corev1.Event) bool { return strings.Contains(e.Message, text) }) {
		w.t.Errorf("no event contains %q", text)
	}
}

func TestSharedClaimIsProtectedAndExpanded(t *testing.T) {
	inWorld(t, []string{"n1", "n2"}, func(w *world) {
		claim := w.makeClaim("c", "ReadWriteMany", "")
		a, b := w.makeConsumer("a", "c"), w.makeConsumer("b", "c")
		defer w.serve()()
		w.expectStorage("provisioned once", "[c:Bound] [n1:Bound]")
		w.expect("pods follow the volume", w.onNodes(), "n1 v1 ready, n1 v1 ready, ")

		w.edit(claim, func(spec map[string]any) {
			spec["resources"] = map[string]any{"requests": map[string]any{"storage": "2Gi"}}
		})
		w.pass(time.Second)
		c := one[corev1.PersistentVolumeClaim](w, api.PersistentVolumeClaim)
		w.expect("expanded", c.Status.Capacity.Storage().String(), "2Gi")

		w.remove(claim, api.PersistentVolume.Key("", c.Spec.VolumeName), a)
		w.expectStorage("in use", "[c:Bound] [n1:Bound]")
		w.remove(b)
		w.expectStorage("awaiting the node", "[] [n1:Released]")
		w.remove(api.Node.Key("", "n1"))
		w.expectStorage("node removed", "[] []")
	})
}

func TestRetainedVolumeIsBoundAgain(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: vault, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}, provisioner: writ.dev/local, reclaimPolicy: Retain}`)
		claim := w.makeClaim("c", "ReadWriteOnce", "")
		w.expectStorage("immediate", "[c:Bound] [n1:Bound]")
		name := one[corev1.PersistentVolumeClaim](w, api.PersistentVolumeClaim).Spec.VolumeName
		w.remove(claim)
		w.expectStorage("retained", "[] [n1:Released]")
		w.makeClaim("c", "ReadWriteOnce", "volumeName: "+name)
		w.expectStorage("same name, other claim", "[c:Pending] [n1:Released]")
		w.expectEvent("remove its spec.claimRef")
		w.edit(api.PersistentVolume.Key("", name), func(spec map[string]any) { delete(spec, "claimRef") })
		w.expectStorage("bound again", "[c:Bound] [n1:Bound]")
	})
}

func TestReadWriteOncePod(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		a, _ := w.makeConsumer("a", "c"), w.makeConsumer("b", "c")
		w.pass(time.Minute)
		w.expectEvent(`PersistentVolumeClaim "c" not found`)
		w.makeClaim("c", "ReadWriteOncePod", "")
		w.pass(time.Minute)
		w.expect("one user", w.pods(), "a v1 ready, b v1")
		w.expectEvent("in use by another pod")
		w.remove(a)
		w.pass(time.Minute)
		w.expect("next user", w.pods(), "b v1 ready")
	})
}

func TestStatefulSetClaimRetention(t *testing.T) {
	const (
		both  = "[d-a-0:Bound d-a-1:Bound] [n1:Bound n1:Bound]"
		first = "[d-a-0:Bound] [n1:Bound n1:Released]"
	)
	for _, c := range []struct{ policy, scaled, deleted string }{
		{"", both, both},
		{"whenScaled: Delete", first, first},
		{"whenDeleted: Delete", both, "[] [n1:Released n1:Released]"},
		{"whenScaled: Delete, whenDeleted: Delete", first, "[] [n1:Released n1:Released]"},
	} {
		inWorld(t, []string{"n1"}, func(w *world) {
			defer w.serve()()
			key := api.StatefulSet.Key("default", "a")
			w.workload(api.StatefulSet, `replicas: 2, persistentVolumeClaimRetentionPolicy: {`+c.policy+`},
				volumeClaimTemplates: [{metadata: {name: d}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}],`, "")
			w.expectStorage(c.policy+" created", both)
			w.image(key, "v2")
			w.expectStorage(c.policy+" updated", both)
			w.edit(key, func(spec map[string]any) { spec["replicas"] = 1 })
			w.expectStorage(c.policy+" scaled", c.scaled)
			w.remove(key)
			w.expectStorage(c.policy+" deleted", c.deleted)
		})
	}
}

func TestStatefulSetReplacesDeletedClaim(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.workload(api.StatefulSet, `volumeClaimTemplates: [{metadata: {name: d}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}],`, "")
		w.pass(time.Minute)
		w.remove(api.PersistentVolumeClaim.Key("default", "d-a-0"), api.Pod.Key("default", "a-0"))
		w.expectStorage("replaced", "[d-a-0:Bound] [n1:Bound n1:Released]")
		w.expect("pods", w.pods(), "a-0 v1 ready")
	})
}
