package controllers_test

import (
	"testing"

	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/controllers/internal/namespace"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestNamespace(t *testing.T) {
	const team, account = "Namespace/team", "ServiceAccount/team/default"
	Cases{
		"keeps the default ServiceAccount": {Create(team), Delete(account), WantNames(account, "default")},
		"deletes only its own objects": {
			Create(team), Create("Pod/team/a", Pod), Create("Pod/a", Pod), Delete(team),
			WantNames(team), WantNames(account), WantNames("Pod/team/a"), WantNames("Pod", "a"),
		},
		"waits for finalizers": {
			Create(team), Create("Secret/team/a", `metadata: {finalizers: [example.com/hold]}`), Delete(team),
			Want(team, "{.status.phase}", "Terminating"), WantError(Create("Secret/team/b"), "terminated"),
			Patch("Secret/team/a", `metadata: {finalizers: null}`), WantNames(team),
		},
		"deletes pods first": {
			Create(team), Create("Pod/team/a", Pod, `metadata: {finalizers: [example.com/hold]}`), Create("Secret/team/a"), Delete(team),
			WantNames("Secret/team/a", "a"), Want(team, `{.status.conditions[?(@.type=="NamespaceDeletionContentFailure")].status}`, "False"),
			Patch("Pod/team/a", `metadata: {finalizers: null}`), WantNames("Secret/team/a"), WantNames(team),
		},
		"leaves other finalizers": {
			Create(team, `spec: {finalizers: [example.com/hold]}`), Delete(team), WantNames(account), Want(team, "{.spec.finalizers[*]}", "example.com/hold"),
		},
		"can be recreated": {Create(team), Delete(team), Create(team), WantNames(account, "default")},
	}.Run(t, namespace.New)
}

func TestRootCA(t *testing.T) {
	published := Want("ConfigMap/team/kube-root-ca.crt", `{.data.ca\.crt}`, "PEM")
	Cases{
		"restored after a change and a deletion": {
			Create("Namespace/team"), published,
			Patch("ConfigMap/team/kube-root-ca.crt", `data: {ca.crt: forged}`), published,
			Patch("ConfigMap/team/kube-root-ca.crt", `immutable: true, data: {ca.crt: forged}`), published,
			Delete("ConfigMap/team/kube-root-ca.crt"), published,
			Delete("Namespace/team"), WantNames("Namespace/team"),
		},
	}.Run(t, namespace.New, func(env controller.Env) (*controller.Controller, error) {
		return namespace.NewRootCAPublisher(env, []byte("PEM"))
	})
}
