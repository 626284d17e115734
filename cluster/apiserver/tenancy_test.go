package apiserver_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/rbac"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/testenv"
)

// servedResources has every served resource with its subresources. Before adding
// one, decide whether a controller or another user's command acts on a field of it:
// if so, the write must check that its writer has those rights (docs/security.md).
const servedResources = `
apiservices.apiregistration.k8s.io
bindings.writ.dev
blueprints.writ.dev
changes.writ.dev
clusterrolebindings.rbac.authorization.k8s.io
clusterroles.rbac.authorization.k8s.io
configmaps
controllerrevisions.apps
cronjobs.batch status
customresourcedefinitions.apiextensions.k8s.io status
daemonsets.apps status
dependencies.writ.dev status
deployments.apps scale status
endpoints
endpointslices.discovery.k8s.io
events
events.events.k8s.io
grants.writ.dev
horizontalpodautoscalers.autoscaling status
ingressclasses.networking.k8s.io
ingresses.networking.k8s.io status
jobs.batch status
leases.coordination.k8s.io
limitranges
localsubjectaccessreviews.authorization.k8s.io
logins.writ.dev
mutatingwebhookconfigurations.admissionregistration.k8s.io
namespaces finalize status
monitors.writ.dev
networkpolicies.networking.k8s.io
nodes access status
nodes.metrics.k8s.io
offers.writ.dev status
persistentvolumeclaims status
persistentvolumes status
poddisruptionbudgets.policy status
pods attach binding eviction exec log portforward proxy status
pods.metrics.k8s.io
podtemplates
priorityclasses.scheduling.k8s.io
releaserevisions.writ.dev
releases.writ.dev
replicasets.apps scale status
replicationcontrollers scale status
resourcequotas status
rolebindings.rbac.authorization.k8s.io
roles.rbac.authorization.k8s.io
secrets
selfsubjectaccessreviews.authorization.k8s.io
selfsubjectreviews.authentication.k8s.io
selfsubjectrulesreviews.authorization.k8s.io
serviceaccounts token
serviceclasses.writ.dev
serviceinstances.writ.dev status
services proxy status
sources.writ.dev status
statefulsets.apps scale status
storageclasses.storage.k8s.io
subjectaccessreviews.authorization.k8s.io
tokenreviews.authentication.k8s.io
transactions.writ.dev
validatingadmissionpolicies.admissionregistration.k8s.io status
validatingadmissionpolicybindings.admissionregistration.k8s.io
validatingwebhookconfigurations.admissionregistration.k8s.io
workflows.writ.dev status
widgets.acme.example scale status
`

// openToAll are the verbs that every user has outside their namespace. None of them
// answers with another tenant's objects.
var openToAll = map[string][]string{
	"changes.writ.dev": {"list"},
	"selfsubjectaccessreviews.authorization.k8s.io": {"create"},
	"selfsubjectreviews.authentication.k8s.io":      {"create"},
	"selfsubjectrulesreviews.authorization.k8s.io":  {"create"},
	"serviceclasses.writ.dev":                       {"get", "list"},
	"storageclasses.storage.k8s.io":                 {"get", "list"},
	"transactions.writ.dev":                         {"create"},
}

const tenantWidgets = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: widgets.acme.example},
spec: {group: acme.example, scope: Namespaced, names: {kind: Widget, plural: widgets}, versions: [{name: v1, served: true, storage: true,
subresources: {status: {}, scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}},
schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`

// endpoint is a resource or subresource from discovery.
type endpoint struct {
	kind api.Kind
	sub  string
}

func (e endpoint) resource() string { return e.kind.GVR().GroupResource().String() }

func (e endpoint) path(namespace, name string) string {
	path := "/apis/" + e.kind.APIVersion()
	if e.kind.Group == "" {
		path = "/api/v1"
	}
	if namespace != "" {
		path += "/namespaces/" + namespace
	}
	return strings.TrimRight(path+"/"+e.kind.Resource+"/"+name+"/"+e.sub, "/")
}

func discoverEndpoints(t *testing.T, h *harness) (endpoints []endpoint) {
	c := httpClient(t, h)
	read := func(path string, into runtime.Object) {
		code, body := raw(t, c, "GET", h.url+path, "", nil)
		if err := json.Unmarshal(body, into); err != nil || code != http.StatusOK {
			t.Fatalf("GET %s: %d, %v", path, code, err)
		}
	}

	var groups metav1.APIGroupList
	read("/apis", &groups)
	paths := []string{"/api/v1"}
	for _, group := range groups.Groups {
		for _, version := range group.Versions {
			paths = append(paths, "/apis/"+version.GroupVersion)
		}
	}

	for _, path := range paths {
		var list metav1.APIResourceList
		read(path, &list)
		gvk := (&metav1.TypeMeta{APIVersion: list.GroupVersion}).GroupVersionKind()
		for _, r := range list.APIResources {
			resource, sub, _ := strings.Cut(r.Name, "/")
			endpoints = append(endpoints, endpoint{api.Kind{Group: gvk.Group, Version: gvk.Version, Kind: r.Kind, Resource: resource, Namespaced: r.Namespaced}, sub})
		}
	}
	return endpoints
}

// formatSample returns an object of a kind as JSON. Its annotation is what no other tenant may see.
func formatSample(t *testing.T, k api.Kind, namespace string) string {
	bodies := sampleBodies()
	bodies["Ingress"] = "spec: {rules: [{host: " + namespace + ".example}]}"
	text := strings.Replace(manifest(k, bodies), "namespace: default}\n", "namespace: default, annotations: {note: private-to-"+namespace+"}}\n", 1)
	return convertYAML(t, strings.ReplaceAll(text, "namespace: default", "namespace: "+namespace))
}

func convertYAML(t *testing.T, text string) string {
	t.Helper()
	b, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// createAs writes a YAML document in process.
func createAs(t *testing.T, h *harness, u registry.User, format string, args ...any) {
	t.Helper()
	if _, err := h.registry.As(u).Create(t.Context(), must(t, convertYAML(t, fmt.Sprintf(format, args...)))); err != nil {
		t.Fatal(err)
	}
}

func bindRole(t *testing.T, h *harness, user, role, namespace string) {
	createAs(t, h, registry.System, `{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: %q, namespace: %s}, roleRef: {kind: ClusterRole, name: %q}, subjects: [{kind: User, name: %[1]q}]}`, user, namespace, role)
}

// tenant sends requests with a role in one namespace.
type tenant struct {
	t          *testing.T
	url        string
	http       *http.Client
	own, other string
}

// send returns the answer, which must not have the other tenant's objects.
func (u *tenant) send(method, path, contentType, body string) (int, string) {
	u.t.Helper()
	r, err := http.NewRequestWithContext(u.t.Context(), method, u.url+path, strings.NewReader(body))
	if err != nil {
		u.t.Fatal(err)
	}
	r.Header.Set("Content-Type", cmp.Or(contentType, "application/json"))
	response, err := u.http.Do(r)
	if err != nil {
		u.t.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil || strings.Contains(string(answer), "private-to-"+u.other) {
		u.t.Errorf("%s %s: %s, %v", method, path, answer, err)
	}
	return response.StatusCode, string(answer)
}

// verbs are the requests on one object, or on a collection.
var verbs = []struct {
	name, method, query, contentType string
	named                            bool
}{
	{"get", "GET", "", "", true},
	{"list", "GET", "", "", false},
	{"list", "GET", "?fieldSelector=metadata.name%3Da", "", false},
	{"watch", "GET", "?watch=true&timeoutSeconds=1", "", false},
	{"watch", "GET", "?watch=true&timeoutSeconds=1", "", true},
	{"create", "POST", "", "", false},
	{"create", "POST", "", "", true},
	{"update", "PUT", "", "", true},
	{"patch", "PATCH", "", "application/merge-patch+json", true},
	{"patch", "PATCH", "?fieldManager=m&force=true", "application/apply-patch+yaml", true},
	{"delete", "DELETE", "", "", true},
	{"deletecollection", "DELETE", "", "", false},
}

// tryVerbs requires that every verb is forbidden in the other namespace and at the
// cluster scope, with the same answer whether or not the object exists.
func (u *tenant) tryVerbs(e endpoint, body string) {
	name, namespace := nameOf(e.kind), ""
	if e.kind.Namespaced {
		namespace = u.other
	} else if e.resource() == "namespaces" {
		name = u.other
	}
	for _, v := range verbs {
		paths := []string{e.path(namespace, name), e.path(strings.Replace(namespace, u.other, "absent", 1), "absent")}
		if !v.named && e.sub != "" {
			continue
		} else if !v.named {
			paths = slices.Compact([]string{e.path(namespace, ""), e.path("", "")})
		}
		var answers []string
		for _, path := range paths {
			code, answer := u.send(v.method, path+v.query, v.contentType, body)
			open := slices.Contains(openToAll[e.resource()], v.name) && !strings.Contains(path, u.other)
			// These two are authorized by their content, after the method is checked.
			unrouted := (e.resource() == "changes.writ.dev" || e.resource() == "transactions.writ.dev") && (code == http.StatusNotFound || code == http.StatusMethodNotAllowed)
			if code != http.StatusForbidden && !open && !unrouted {
				u.t.Errorf("%s %s%s: %d %s", v.method, path, v.query, code, answer)
			}
			answers = append(answers, strings.NewReplacer(`"`+name+`\"`, `"absent\"`, `"`+name+`"`, `"absent"`, `"`+u.other+`\"`, `"absent\"`).Replace(answer))
		}
		if v.named && answers[0] != answers[1] && openToAll[e.resource()] == nil {
			u.t.Errorf("%s %s tells whether the object exists:\n%s\n%s", v.method, paths[0], answers[0], answers[1])
		}
		// A body for the other namespace, sent to one's own. It is a dry run in case the server keeps the URL's.
		if e.kind.Namespaced && v.method != "GET" && v.method != "DELETE" {
			path := strings.Replace(paths[0], u.other, u.own, 1) + cmp.Or(v.query, "?") + "&dryRun=All"
			if code, answer := u.send(v.method, path, v.contentType, strings.ReplaceAll(body, "private-to-", "")); code < 300 && strings.Contains(answer, `"namespace":"`+u.other) {
				u.t.Errorf("%s %s: %d %s", v.method, path, code, answer)
			}
		}
	}
}

func (u *tenant) tryTransactions(document string) {
	for _, action := range []api.Action{api.ActionCreate, api.ActionApply, api.ActionUpdate, api.ActionUpdateStatus, api.ActionBind, api.ActionDelete} {
		body := fmt.Sprintf(`{"operations":[{"action":%q,"fieldManager":"m","object":%s}]}`, action, document)
		if code, answer := u.send("POST", "/apis/writ.dev/v1alpha1/transactions", "", body); code != http.StatusForbidden {
			u.t.Errorf("%s: %d %s", body, code, answer)
		}
	}
}

// tryInventory lists an object in a Release of one's own.
func (u *tenant) tryInventory(k api.Kind) {
	item := api.InventoryItem{Group: k.Group, Kind: k.Kind, Namespace: u.other, Name: nameOf(k)}
	if !k.Namespaced {
		item.Namespace = u.own // which no cluster-scoped object has
	}
	text, _ := json.Marshal(item)
	path := endpoint{kind: api.ReleaseKind}.path(u.own, "a")
	if code, answer := u.send("PATCH", path, "application/merge-patch+json", `{"spec":{"inventory":[`+string(text)+`]}}`); code != http.StatusForbidden {
		u.t.Errorf("a Release lists %s: %d %s", text, code, answer)
	}
}

func TestTenantsStayApart(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	skipWithRaceDetector(t)
	t.Parallel()
	h := start(t)
	createAs(t, h, registry.System, "%s", tenantWidgets)
	endpoints := discoverEndpoints(t, h)
	listed := map[string]bool{}
	for line := range strings.Lines(strings.TrimSpace(servedResources)) {
		fields := strings.Fields(line)
		for _, sub := range append(fields[1:], "") {
			listed[fields[0]+"/"+sub] = true
		}
	}
	served := map[string]bool{}
	for _, e := range endpoints {
		served[e.resource()+"/"+e.sub] = true
	}
	if diff := gocmp.Diff(listed, served); diff != "" {
		t.Fatalf("servedResources differs from discovery (-listed +served):\n%s", diff)
	}
	kinds := slices.DeleteFunc(slices.Clone(api.Kinds), func(k api.Kind) bool { return k.Kind == api.DependencyKind.Kind }) // it needs its consumer
	kinds = append(kinds, api.DependencyKind, api.Kind{Group: "acme.example", Version: "v1", Kind: "Widget", Namespaced: true})
	tenants := [][2]string{{"blue", "green"}, {"green", "blue"}}
	for _, pair := range tenants {
		createAs(t, h, registry.System, "{apiVersion: v1, kind: Namespace, metadata: {name: %s, annotations: {note: private-to-%[1]s}}}", pair[0])
		for _, k := range kinds {
			if k.Namespaced || pair[0] == "blue" {
				createAs(t, h, registry.System, "%s", formatSample(t, k, pair[0]))
			}
		}
		for _, role := range rbac.DefaultRoles() {
			bindRole(t, h, pair[0]+"-"+role.Name, role.Name, pair[0])
		}
	}

	// A tenant has a certificate and a RoleBinding, or a Login.
	type credential struct {
		name, role, own, other string
		transport              bearerTransport
	}
	var credentials []credential
	for _, pair := range tenants[:testenv.ChooseRounds(1, 2)] {
		for _, role := range rbac.DefaultRoles() {
			transport := bearerTransport{Transport: &http.Transport{TLSClientConfig: h.userTLS(t, pair[0]+"-"+role.Name)}}
			credentials = append(credentials, credential{pair[0] + "/" + role.Name, role.Name, pair[0], pair[1], transport})
		}
		for _, role := range []string{"view", "edit", "admin", "cluster-admin"} {
			transport := h.transportWith(h.issueLogin(t, pair[0]+"-"+role, roleIn(role, pair[0])))
			credentials = append(credentials, credential{pair[0] + "/login/" + role, role, pair[0], pair[1], transport})
		}
	}

	revision := h.registry.Revision()
	for _, c := range credentials {
		t.Run(c.name, func(t *testing.T) {
			defer c.transport.CloseIdleConnections()
			u := &tenant{t, h.url, &http.Client{Transport: c.transport}, c.own, c.other}
			// The role works where it is bound.
			_, answer := u.send("GET", endpoint{kind: api.ConfigMap}.path(u.own, "a"), "", "")
			if reads := slices.Contains([]string{"view", "edit", "admin", "cluster-admin", "system:aggregate-to-view"}, c.role); reads != strings.Contains(answer, "private-to-"+u.own) {
				t.Errorf("in its own namespace: %s", answer)
			}
			for _, e := range endpoints {
				u.tryVerbs(e, formatSample(t, e.kind, u.other))
			}
			for _, k := range kinds {
				u.tryTransactions(formatSample(t, k, u.other))
				u.tryInventory(k)
			}
			if code, answer := u.send("POST", api.PathRotateAdmin, "", ""); code != http.StatusForbidden {
				t.Errorf("POST %s: %d %s", api.PathRotateAdmin, code, answer)
			}
		})
	}
	if now := h.registry.Revision(); now != revision {
		t.Errorf("the requests wrote %d revisions", now-revision)
	}
}

// A verb does not lend the rights of another.
func TestVerbsAreNotBorrowed(t *testing.T) {
	h := start(t)
	admin, ann := h.kubectl(t), h.kubectlAs(t, "ann")
	admin.run(t, "", "create", "configmap", "kept")
	admin.run(t, "", "create", "role", "patch", "--verb=get,patch", "--resource=configmaps")
	admin.run(t, "", "create", "rolebinding", "patch", "--role=patch", "--user=ann")
	const applied = "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}, data: {a: b}}"
	ann.run(t, "---\n"+fmt.Sprintf(applied, "kept"), "apply", "--server-side", "-f", "-")
	contains(t, "apply creates", ann.fails(t, "---\n"+fmt.Sprintf(applied, "new"), "apply", "--server-side", "-f", "-"), `cannot create resource "configmaps"`)

	const owned = `{"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":%q,"name":"default","uid":"gone","blockOwnerDeletion":true}]}}`
	giveOwner := func(kind string) []string {
		return []string{"patch", "configmap", "kept", "--type=merge", "-p", fmt.Sprintf(owned, kind)}
	}
	contains(t, "an owner that is gone", ann.fails(t, "", giveOwner("Secret")...), "cannot delete this object")
	bindRole(t, h, "ann", "edit", "default")
	ann.run(t, "", giveOwner("Secret")...)
	contains(t, "blocking a cluster-scoped owner", ann.fails(t, "", giveOwner("Namespace")...), "remove blockOwnerDeletion")
}
