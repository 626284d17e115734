package apiserver_test

import (
	"net/http"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
)

func TestStatusWriteSetsMetadata(t *testing.T) {
	_, r := startRequester(t)
	const patch = `metadata: {annotations: {a: noted}, labels: {a: labelled}, finalizers: [a.example/hold], ownerReferences: [{apiVersion: v1, kind: Node, name: owner, uid: u}]}`
	for _, k := range []api.Kind{api.Job, api.CronJob, api.Ingress, api.Namespace, api.Service, api.Pod} {
		r.expect("PATCH "+r.createSample(k)+"/status", patch, 200, "noted", "labelled", "a.example/hold", "!ownerReferences")
	}
	r.expect("PATCH "+r.createSample(api.Deployment)+"/status", patch, 200, "noted", "!labelled")
	for _, k := range []api.Kind{api.SourceKind, api.AdmissionPolicy} {
		r.expect("PATCH "+r.createSample(k)+"/status", patch, 200, "!noted", "!labelled")
	}
	r.expect("POST "+crdPath, formatThings(`x-kubernetes-preserve-unknown-fields: true`), 201)
	r.expect("POST /apis/a.example/v1/things", `metadata: {name: a}`, 201)
	r.expect("PATCH /apis/a.example/v1/things/a/status", patch, 200, "!noted", "!labelled")

	const job = "/apis/batch/v1/namespaces/default/jobs/a/status"
	r.expect("PATCH "+job, `metadata: {labels: {writ.dev/a: b}}`, 422, "reserved")
	r.expect("PUT "+job, `status: {}`, 200, "noted", "labelled")
}

func TestStatusRightAloneSetsOnlyPlainAnnotations(t *testing.T) {
	h, admin := startRequester(t)
	reporter := admin.withRights(h, "reporter", `{apiGroups: ["*"], resources: [pods/status, namespaces/status, ingresses/status], verbs: [patch]}`)
	const patch = `metadata: {labels: {app: smuggled, pod-security.kubernetes.io/enforce: smuggled}, finalizers: [a.example/smuggled],
  annotations: {a.example/b: noted, ` + api.AnnotationRelease + `: smuggled, ` + api.AnnotationShareHosts + `: smuggled, kubernetes.io/ingress.class: smuggled, meta.helm.sh/release-name: smuggled}}`
	reporter.expect("PATCH "+admin.createSample(api.Pod)+"/status", patch, 200, "noted", "!smuggled")
	reporter.expect("PATCH "+admin.createSample(api.Namespace)+"/status", patch, 200, "noted", "!smuggled")
	reporter.expect("PATCH "+admin.createSample(api.Ingress)+"/status", patch, 200, "!noted", "!smuggled")

	node := requester{t, h.url, &http.Client{Transport: &http.Transport{TLSClientConfig: h.nodeTLS(join(t, h, "a")), DisableKeepAlives: true}}}
	node.expect("PATCH "+admin.createSample(api.Node)+"/status", patch, 200, "!noted", "!smuggled")
}

func TestStatusWriteCannotOrphanPod(t *testing.T) {
	h, r := startRequester(t)
	uid := must(t, r.expect("GET "+r.createSample(api.ReplicaSet), "", 200)).Meta().UID
	createAs(t, h, registry.System, `{apiVersion: v1, kind: Pod, spec: {containers: [{name: a, image: "a:1"}]},
metadata: {name: a, namespace: default, labels: {app: a}, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: a, uid: %q, controller: true}]}}`, uid)
	r.expect("PATCH /api/v1/namespaces/default/pods/a/status", `metadata: {labels: {app: b}}`, 403, "controller")
}

func TestStatusWriteKeepsQuotaEnforced(t *testing.T) {
	_, r := startRequester(t)
	const namespace = "/api/v1/namespaces/default"
	r.expect("POST "+namespace+"/resourcequotas", `{metadata: {name: q}, spec: {hard: {secrets: 1}}}`, 201)
	r.expect("POST "+namespace+"/secrets", `metadata: {name: a}`, 201)
	r.expect("PATCH "+namespace+"/resourcequotas/q/status", `status: {hard: {secrets: 9}, used: {secrets: 0}}`, 200, `"hard":{"secrets":"9"},"used":{"secrets":"1"}`)
	r.expect("POST "+namespace+"/secrets", `metadata: {name: b}`, 403, "exceeded quota")
}
