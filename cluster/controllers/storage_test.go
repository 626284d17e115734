package controllers_test

import (
	"testing"

	"github.com/writ-dev/writ/cluster/controllers/internal/storage"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/volume"
)

func TestStorage(t *testing.T) {
	const pvc, pv = "PersistentVolumeClaim", "PersistentVolume"
	node := Steps(Create("Node/a", `metadata: {labels: {kubernetes.io/hostname: a}}`), Patch("Node", `status: {conditions: [{type: Ready, status: "True"}]}`))
	claim := func(class string) Step {
		return Create(pvc+"/data", `spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: `+class+`}`)
	}
	class := Create("StorageClass/immediate", "allowVolumeExpansion: true, provisioner: "+volume.Provisioner)
	pod := Create("Pod/a", Pod, `spec: {nodeName: a, volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}`)
	wantPhase := func(kind string, phases ...string) Step { return Want(kind, "{.status.phase}", phases...) }
	bind := Steps(node, class, claim("immediate"), wantPhase(pvc, "Bound"), wantPhase(pv, "Bound"))
	Cases{
		"waits for a consumer":      {node, claim("standard"), wantPhase(pvc, "Pending"), pod, wantPhase(pvc, "Bound")},
		"waiting to be scheduled":   {class, claim("immediate"), wantPhase(pvc, "Pending"), node, wantPhase(pvc, "Bound")},
		"waits for its class":       {node, claim("immediate"), Want("Event", "{.reason}", "ProvisioningFailed"), class, wantPhase(pvc, "Bound")},
		"expansion":                 {bind, Patch(pvc, `spec: {resources: {requests: {storage: 2Gi}}}`), Want(pvc, "{.status.capacity.storage}", "2Gi")},
		"bound volume is protected": {bind, Delete(pv), wantPhase(pv, "Bound"), Patch(pv, `metadata: {finalizers: null}`), wantPhase(pvc, "Lost")},
		"claim in use is protected": {
			bind, pod, Delete(pvc), wantPhase(pvc, "Bound"),
			DeleteWith("Pod", registry.DeleteOptions{GracePeriodSeconds: new(int64)}), WantNames(pvc),
		},
		"volume stays until its node deletes the data": {
			bind, Delete(pvc), wantPhase(pv, "Released"), Patch(pv, `metadata: {annotations: {writ.dev/volume-state: deleted}}`), WantNames(pv),
		},
		"retained volume is not reused": {
			bind, Patch(pv, `spec: {persistentVolumeReclaimPolicy: Retain}`), Delete(pvc), claim("immediate"), wantPhase(pv, "Bound", "Released"),
		},
	}.Run(t, storage.New)
}
