package apiserver_test

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/testenv"
)

// A tenant may name any controller, and gains nobody's identity by it.
func TestOwnerReferencesConferNoIdentity(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	h := start(t)
	admin, ann := h.kubectl(t), h.kubectlAs(t, "ann")
	bindRole(t, h, "ann", "edit", "default")
	const spec = `spec: {restartPolicy: Never, containers: [{name: c, image: v1}]}`
	createAs(t, h, registry.System, `{apiVersion: batch/v1, kind: Job, metadata: {name: pay, namespace: default}, spec: {template: {%s}}}`, spec)
	uid := admin.run(t, "", "get", "job", "pay", "-o", "jsonpath={.metadata.uid}")
	formatOwner := func(apiVersion, kind string) string {
		return fmt.Sprintf(`[{"apiVersion": %q, "kind": %q, "name": "pay", "uid": %q, "controller": true}]`, apiVersion, kind, uid)
	}
	job := formatOwner("batch/v1", "Job")
	const pod = "---\n{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: default, ownerReferences: %s}, " + spec + "}"
	setOwners := func(name, owners string) {
		ann.run(t, "", "patch", "pod", name, "--type=merge", "-p", `{"metadata": {"ownerReferences": `+owners+`}}`)
	}
	expect := func(name, want string) {
		t.Helper()
		if got, _ := h.registry.WorkloadOf(api.Pod.Key("default", name)); got.String() != want {
			t.Errorf("pod %s acts for %s, want %s", name, got, want)
		}
	}

	ann.run(t, fmt.Sprintf(pod, "operated", formatOwner("cases.example/v1", "Backup")), "create", "-f", "-")
	expect("operated", "Pod/operated")
	ann.run(t, fmt.Sprintf(pod, "forged", job), "create", "-f", "-")
	ann.run(t, "", "label", "pod", "forged", api.LabelAdopted+"-")
	expect("forged", "Pod/forged")
	setOwners("forged", "null")
	setOwners("forged", job)
	expect("forged", "Pod/forged")
	setOwners("operated", "null")
	contains(t, "origin", ann.fails(t, "", "annotate", "pod", "operated", api.AnnotationOrphanedFrom+"=Job/pay"), "reserved")
	setOwners("operated", job)
	expect("operated", "Pod/operated")

	createAs(t, h, registry.System, pod, "genuine", job)
	setOwners("genuine", "null")
	expect("genuine", "Pod/genuine")
	setOwners("genuine", job)
	expect("genuine", "Job/pay")
	setOwners("genuine", "null")
	ann.run(t, "", "set", "image", "pod/genuine", "c=other")
	setOwners("genuine", job)
	expect("genuine", "Pod/genuine")
}
