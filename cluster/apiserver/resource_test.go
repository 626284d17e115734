package apiserver_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
)

// requester sends YAML bodies as JSON, and checks the answers.
type requester struct {
	t      *testing.T
	url    string
	client *http.Client
}

func startRequester(t *testing.T) (*harness, requester) {
	t.Parallel()
	h := start(t)
	return h, requester{t, h.url, httpClient(t, h)}
}

// withRights returns a requester for a user who has the given rules in every namespace.
func (r requester) withRights(h *harness, user, rules string) requester {
	createAs(r.t, h, registry.System, `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: %s}, rules: [%s]}`, user, rules)
	createAs(r.t, h, registry.System, `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: %s}, roleRef: {kind: ClusterRole, name: %[1]s}, subjects: [{kind: User, name: %[1]s}]}`, user)
	r.client = h.as(r.t, user)
	return r
}

// expect requires a status code and texts in the answer; a text after "!" must be absent.
func (r requester) expect(request, body string, code int, texts ...string) string {
	r.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	media := "application/json"
	if method == "PATCH" {
		media = "application/merge-patch+json"
	}
	if body != "" {
		body = convertYAML(r.t, body)
	}
	got, answer := raw(r.t, r.client, method, r.url+path, media, []byte(body))
	if got != code {
		r.t.Errorf("%s: got %d, want %d: %s", request, got, code, answer)
		return string(answer)
	}
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(string(answer), text) == absent {
			r.t.Errorf("%s: %s must be present: %t, in %s", request, text, !absent, answer)
		}
	}
	return string(answer)
}

// createSample creates the sample of a kind, and returns its path.
func (r requester) createSample(k api.Kind) string {
	r.t.Helper()
	namespace := ""
	if k.Namespaced {
		namespace = "default"
	}
	r.expect("POST "+endpoint{kind: k}.path(namespace, ""), manifest(k, sampleBodies()), 201)
	return endpoint{kind: k}.path(namespace, "a")
}

const crdPath = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"

func formatThings(schema string) string {
	return `{metadata: {name: things.a.example}, spec: {group: a.example, scope: Cluster, names: {kind: Thing, plural: things},
versions: [{name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, ` + schema + `}}}]}}`
}

func TestCustomDefaultsOnRead(t *testing.T) {
	_, r := startRequester(t)
	const things = "/apis/a.example/v1/things"
	r.expect("POST "+crdPath, formatThings(`properties: {a: {type: string}}`), 201)
	r.expect("POST "+things, `{metadata: {name: x}}`, 201)
	r.expect("PATCH "+crdPath+"/things.a.example", formatThings(`properties: {a: {type: string, default: A}}`), 200)
	r.expect("GET "+things, "", 200, `"a":"A"`)
	read := r.expect("GET "+things+"/x", "", 200, `"a":"A"`)
	r.expect("PUT "+things+"/x", read, 200, `"generation":1`)
}

func TestCustomValidationMessages(t *testing.T) {
	_, r := startRequester(t)
	r.expect("POST "+crdPath, formatThings(`required: [a], properties: {a: {type: string}, b: {type: string, enum: [up]}}`), 201)
	r.expect("POST /apis/a.example/v1/things", `{metadata: {name: x}, b: down}`, 422, `a: Required value`, `Unsupported value: \"down\"`)
}

func TestCustomOpenAPIV2(t *testing.T) {
	_, r := startRequester(t)
	r.expect("POST "+crdPath, formatThings(`properties: {not: {type: string, description: kept}, open: {type: object, x-kubernetes-preserve-unknown-fields: true, properties: {hiddenField: {type: string}}}}`), 201)
	r.expect("GET /openapi/v2", "", 200, `"not":{"description":"kept"`, `"open":{"x-kubernetes-preserve-unknown-fields":true}`)
	r.expect("GET /openapi/v3/apis/a.example/v1", "", 200, "hiddenField", "!APIVersion is the")
	r.expect("PATCH "+crdPath+"/things.a.example", formatThings(`x-kubernetes-preserve-unknown-fields: true`), 200)
	r.expect("GET /openapi/v2", "", 200, `"example.a.v1.Thing":{"type":"object","x-kubernetes-group`)
}

func TestUnknownFieldBesideDuplicate(t *testing.T) {
	h, r := startRequester(t)
	_, answer := raw(t, r.client, "POST", h.url+"/apis/apps/v1/namespaces/default/deployments?fieldValidation=Strict", "application/json",
		[]byte(`{"metadata":{"name":"a"},"spec":{"other":1,"replicas":1,"replicas":2}}`))
	contains(t, "answer", string(answer), `strict decoding error: unknown field \"spec.other\", duplicate field \"spec.replicas\"`)
}

func TestEventsV1FieldSelectors(t *testing.T) {
	_, r := startRequester(t)
	const events = "/apis/events.k8s.io/v1/namespaces/default/events"
	r.expect("POST "+events, newEvent, 201)
	r.expect("GET "+events+"?fieldSelector=reportingController%3Da.example/c,regarding.name%3Dweb", "", 200, `"name":"a"`)
	r.expect("GET "+events+"?fieldSelector=reportingController%3Dother", "", 200, `"items":[]`)
}

func TestLoadBalancerClass(t *testing.T) {
	_, r := startRequester(t)
	const services = "/api/v1/namespaces/default/services"
	r.expect("POST "+services, `{metadata: {name: a}, spec: {type: LoadBalancer, loadBalancerClass: a.example/vip, ports: [{port: 80}]}}`, 201)
	r.expect("PATCH "+services+"/a", `spec: {loadBalancerClass: null}`, 422, "cannot be changed")
	r.expect("PATCH "+services+"/a", `spec: {type: ClusterIP}`, 200, "!a.example/vip")
}

func TestFinalizeNamespace(t *testing.T) {
	h, r := startRequester(t)
	namespace := r.createSample(api.Namespace)
	finalize := "PUT " + namespace + "/finalize"
	r.withRights(h, "updater", `{apiGroups: [""], resources: [namespaces], verbs: ["*"]}`).expect(finalize, `spec: {}`, 403)
	r.expect(finalize, `{metadata: {labels: {smuggled: a}}, spec: {finalizers: [a.example/hold]}}`, 200, `"finalizers":["a.example/hold"]`, "!smuggled")
	r.expect(finalize, `spec: {finalizers: [unqualified]}`, 422)
	r.expect(finalize, `{metadata: {resourceVersion: "1"}}`, 409)

	// A later namespace of the same name must not inherit the Secret.
	r.expect("POST "+namespace+"/secrets", `metadata: {name: s}`, 201)
	r.expect("DELETE "+namespace, "", 200)
	r.expect(finalize, `spec: {}`, 200)
	r.expect("GET "+namespace, "", 200, "Terminating")
	r.expect("DELETE "+namespace+"/secrets/s", "", 200)
	r.expect(finalize, `spec: {}`, 200)
	r.expect("GET "+namespace, "", 404)
}

func TestControllerRevisionWriters(t *testing.T) {
	h, admin := startRequester(t)
	const revisions, rule = "/apis/apps/v1/namespaces/default/controllerrevisions", `{apiGroups: [apps], resources: [controllerrevisions], verbs: ["*"]}`
	uid := must(t, admin.expect("GET "+admin.createSample(api.StatefulSet), "", 200)).Meta().UID
	owned := func(name, kind, data string) string {
		return `{apiVersion: apps/v1, kind: ControllerRevision, revision: 1, data: {a: ` + data + `}, metadata: {name: ` + name +
			`, namespace: default, ownerReferences: [{apiVersion: apps/v1, kind: ` + kind + `, name: a, uid: "` + uid + `", controller: true}]}}`
	}
	createAs(t, h, registry.System, "%s", owned("first", "StatefulSet", "old"))

	writer := admin.withRights(h, "writer", rule)
	writer.expect("POST "+revisions, `{metadata: {name: free}, revision: 1, data: {a: new}}`, 201)
	writer.expect("PATCH "+revisions+"/free", `revision: 2`, 200)
	writer.expect("PATCH "+revisions+"/free", owned("free", "StatefulSet", "new"), 403)
	writer.expect("POST "+revisions, owned("second", "StatefulSet", "old"), 403)
	writer.expect("POST "+revisions, owned("second", "Disguised", "new"), 403)
	writer.expect("PATCH "+revisions+"/first", `revision: 9`, 403)
	writer.expect("PATCH "+revisions+"/first", `metadata: {ownerReferences: null}`, 403)

	editor := admin.withRights(h, "editor", rule+`, {apiGroups: [apps], resources: [statefulsets], verbs: [update]}`)
	editor.expect("POST "+revisions, owned("second", "StatefulSet", "new"), 403, "template")
	editor.expect("POST "+revisions, owned("second", "StatefulSet", "old"), 201)
	editor.expect("PATCH "+revisions+"/first", `metadata: {labels: {a: b}}`, 200)
	admin.expect("PATCH "+revisions+"/first", `data: {a: new}`, 422, "cannot be changed")
}

func TestUnservedResourcesAreNamed(t *testing.T) {
	_, r := startRequester(t)
	for path, kind := range map[string]string{
		"/api/v1/componentstatuses":                                          "ComponentStatus",
		"/api/v1/namespaces/default/bindings":                                "Binding",
		"/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies":    "MutatingAdmissionPolicy",
		"/apis/apps/v1beta1/deployments":                                     "use apps/v1",
		"/apis/certificates.k8s.io/v1/certificatesigningrequests/a/approval": "CertificateSigningRequest",
		"/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas":                  "FlowSchema",
		"/apis/networking.k8s.io/v1/ipaddresses":                             "IPAddress",
		"/apis/node.k8s.io/v1":                                               "node.k8s.io/v1",
		"/apis/resource.k8s.io/v1/namespaces/default/resourceclaims/a":       "ResourceClaim",
		"/apis/storage.k8s.io/v1/namespaces/a/csistoragecapacities/a":        "CSIStorageCapacity",
		"/apis/storagemigration.k8s.io/v1/storageversionmigrations":          "StorageVersionMigration",
		"/apis/apiregistration.k8s.io/v1/apiservices/a":                      "APIService",
	} {
		r.expect("GET "+path, "", 404, "not supported by Writ", kind)
	}
	for path, name := range map[string]string{
		"/api/v1/nodes/a/proxy/metrics":                                         "nodes/proxy",
		"/api/v1/namespaces/default/pods/a/resize":                              "pods/resize",
		"/api/v1/namespaces/default/pods/a/ephemeralcontainers":                 "pods/ephemeralcontainers",
		"/apis/apiregistration.k8s.io/v1/apiservices/a/status":                  "APIService",
		"/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations": "ValidatingWebhookConfiguration",
	} {
		r.expect("GET "+path, "", 400, "not supported by Writ", name)
	}
	r.expect("GET /apis/a.example/v1/things", "", 404, "!Writ")
}
