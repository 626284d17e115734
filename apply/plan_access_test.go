package apply_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

const accessDocuments = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {id: web}}, template: {metadata: {labels: {id: web}}, spec: {containers: [{name: c, image: i}]}}}}
{apiVersion: apps/v1, kind: Deployment, metadata: {name: db}, spec: {selector: {matchLabels: {id: db}}, template: {metadata: {labels: {id: db, tier: data}}, spec: {containers: [{name: c, image: i, ports: [{name: main, containerPort: 5432}]}]}}}}
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: vault}, spec: {selector: {matchLabels: {id: vault}}, template: {metadata: {labels: {id: vault, tier: secret}}, spec: {containers: [{name: c, image: i}]}}}}
{apiVersion: v1, kind: Service, metadata: {name: store}, spec: {selector: {tier: data}, ports: [{name: sql, port: 5432, targetPort: 5432}]}}
{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: d}, spec: {consumer: {kind: Deployment, name: web}, target: {service: {name: store, ports: [sql]}}}}`

// editAccess returns accessDocuments with pairs of old and new text replaced.
func editAccess(t testing.TB, edits ...string) *render.Bundle {
	return parseDocuments(t, strings.Split(strings.NewReplacer(edits...).Replace(accessDocuments), "\n")...)
}

func formatAccess(opened, closed []apply.Access) (lines []string) {
	for _, a := range opened {
		lines = append(lines, "+ "+a.FormatTarget())
	}
	for _, a := range closed {
		lines = append(lines, "- "+a.FormatTarget())
	}
	return lines
}

// TestAccessChanges gives each edit to a plan, to a review, and to a review of the
// documents that are compiled for Kubernetes. All must list the same connections.
func TestAccessChanges(t *testing.T) {
	const db, vault = " default/store:sql at Deployment/db:5432", " default/store:sql at StatefulSet/vault:5432"
	compile := func(b *render.Bundle) []render.Document {
		b.Kubernetes = &render.Kubernetes{Dependencies: render.DependenciesEnforce}
		compiled, _, err := apply.ExportForKubernetes(b, "app", "")
		if err != nil {
			t.Fatal(err)
		}
		return compiled.Documents
	}
	for name, c := range map[string]struct{ edit, want []string }{
		"selector moves":    {[]string{"selector: {tier: data}", "selector: {id: vault}"}, []string{"+" + vault, "-" + db}},
		"selects one pod":   {[]string{"selector: {tier: data}", "selector: {statefulset.kubernetes.io/pod-name: vault-0}"}, []string{"+" + vault, "-" + db}},
		"selects nothing":   {[]string{"selector: {tier: data}", "selector: {tier: none}"}, []string{"-" + db}},
		"workload joins":    {[]string{"tier: secret", "tier: data"}, []string{"+" + vault}},
		"workload leaves":   {[]string{"id: db, tier: data", "id: db"}, []string{"-" + db}},
		"target port moves": {[]string{"targetPort: 5432", "targetPort: 22"}, []string{"+ default/store:sql at Deployment/db:22", "-" + db}},
		"target port named": {[]string{"targetPort: 5432", "targetPort: main"}, nil},
		"port by number":    {[]string{"[sql]", "[5432]"}, nil},
		"all ports":         {[]string{", ports: [sql]", ""}, nil},
		"Service renamed":   {[]string{"name: store", "name: storage"}, nil},
		"Service port":      {[]string{"port: 5432,", "port: 80,"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(what string, opened, closed []apply.Access, err error) {
				if diff := cmp.Diff(c.want, formatAccess(opened, closed)); diff != "" || err != nil {
					t.Errorf("%s: %v (-want +got):\n%s", what, err, diff)
				}
			}
			w, before, after := newWorld(t), editAccess(t), editAccess(t, c.edit...)
			w.apply(before)
			p := w.plan(after)
			check("plan", p.Opened, p.Closed, nil)
			opened, closed, err := apply.CompareAccess(before.Documents, after.Documents)
			check("review", opened, closed, err)
			opened, closed, err = apply.CompareAccess(compile(before), compile(after))
			check("Kubernetes", opened, closed, err)
		})
	}
}

func TestObserveModeOpensAccess(t *testing.T) {
	const namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {" + api.LabelAccessMode + ": %s}}}"
	w := newWorld(t)
	w.apply(parseDocuments(t, fmt.Sprintf(namespace, "enforce")))
	p := w.plan(parseDocuments(t, fmt.Sprintf(namespace, "observe")))
	if diff := cmp.Diff([]string{"+ everything undeclared"}, formatAccess(p.Opened, p.Closed)); diff != "" {
		t.Error(diff)
	}
}

func TestSavedAccess(t *testing.T) {
	moved := []string{"selector: {tier: data}", "selector: {id: vault}"}
	for name, c := range map[string]struct {
		edit    []string
		change  func(plan map[string]any)
		applies bool
	}{
		"unedited":         {moved, func(map[string]any) {}, true},
		"another backend":  {moved, func(p map[string]any) { p["opened"].([]any)[0].(map[string]any)["backend"] = "Deployment/db" }, false},
		"backend left out": {moved, func(p map[string]any) { delete(p, "opened") }, false},
		"all left out":     {moved, func(p map[string]any) { delete(p, "opened"); delete(p, "closed") }, false},
	} {
		w := newWorld(t)
		w.apply(editAccess(t))
		_, err := applyWithoutWait(t.Context(), w.user, forge(t, encode(t, w.plan(editAccess(t, c.edit...))), c.change), apply.CommitOptions{})
		if c.applies != (err == nil) || err != nil && !strings.Contains(err.Error(), "other access changes") {
			t.Errorf("%s: error is %v", name, err)
		}
	}
}

// scopedClient may list only in the namespace default, and counts its lists of Dependencies.
type scopedClient struct {
	api.Client
	dependencyLists int
}

func (c *scopedClient) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if k.Kind == api.DependencyKind.Kind {
		c.dependencyLists++
	}
	if o.Namespace != "default" {
		return nil, apierrors.NewForbidden(schema.GroupResource{Resource: k.Resource}, "", nil)
	}
	return c.Client.List(ctx, k, o)
}

func TestTenantSeesNoForeignBackend(t *testing.T) {
	w := newWorld(t)
	w.create(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"bank"}}`)
	bank := editAccess(t, "Dependency, metadata: {name: d}", "Offer, metadata: {namespace: bank, name: store}", "metadata: {name:", "metadata: {namespace: bank, name:",
		"consumer: {kind: Deployment, name: web}, target: {service: {name: store, ports: [sql]}}", "visibility: [public], backend: {workload: {kind: Deployment, name: db}}")
	p, err := apply.Compute(t.Context(), w.user, bank, apply.Options{Release: "bank", Namespace: "bank"})
	if err == nil {
		_, err = applyWithoutWait(t.Context(), w.user, p, apply.CommitOptions{Bundle: bank})
	}
	if err != nil {
		t.Fatal(err)
	}
	b := editAccess(t, "service: {", "service: {namespace: bank, ")
	for c, want := range map[api.Client]string{w.user: "+ bank/store:sql at Deployment/db:5432", &scopedClient{Client: w.user}: "+ bank/store:sql"} {
		if p, err = apply.Compute(t.Context(), c, b, apply.Options{Release: "app"}); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff([]string{want}, formatAccess(p.Opened, p.Closed)); diff != "" {
			t.Error(diff)
		}
	}
}

func TestNewImageResolvesNoAccess(t *testing.T) {
	w := newWorld(t)
	w.apply(editAccess(t))
	count := func(b *render.Bundle) int {
		c := &scopedClient{Client: w.user}
		if _, err := apply.Compute(t.Context(), c, b, apply.Options{Release: "app"}); err != nil {
			t.Fatal(err)
		}
		return c.dependencyLists
	}
	unchanged, image, labels := count(editAccess(t)), count(editAccess(t, "image: i", "image: j")), count(editAccess(t, "tier: secret", "tier: data"))
	if image != unchanged || labels <= unchanged {
		t.Errorf("lists of Dependencies: %d unchanged, %d for an image, %d for labels", unchanged, image, labels)
	}
}

func BenchmarkCompareAccess(b *testing.B) {
	for _, n := range []int{500, 1000, 4000} {
		var docs []string
		for i := range n {
			id := fmt.Sprint(i)
			text := strings.NewReplacer("web", "web"+id, "db", "db"+id, "vault", "vault"+id, "tier: data", "tier: data"+id, "store", "store"+id, "name: d}", "name: d"+id+"}").Replace(accessDocuments)
			docs = append(append(docs, strings.Split(text, "\n")...),
				"{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p"+id+"}, spec: {podSelector: {matchLabels: {id: db"+id+"}}, ingress: [{}]}}")
		}
		documents := parseDocuments(b, docs...).Documents
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				if opened, _, err := apply.CompareAccess(nil, documents); err != nil || len(opened) != n {
					b.Fatalf("%d opened, %v", len(opened), err)
				}
			}
		})
	}
}

// TestKubernetesAccess compares compiled documents, in which policies add up.
func TestKubernetesAccess(t *testing.T) {
	policy := func(name, spec string) string {
		return "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: " + name + "}, spec: {" + spec + "}}\n"
	}
	in := func(rule string) string {
		return policy("in", "podSelector: {matchLabels: {id: vault}}, ingress: [{"+rule+"}]")
	}
	out := func(rule string) string {
		return policy("out", "podSelector: {matchLabels: {id: web}}, policyTypes: [Egress], egress: [{"+rule+"}]")
	}
	offer := func(visibility string) string {
		return "{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: store}, spec: {backend: {workload: {kind: Deployment, name: db}}, visibility: ['" + visibility + "']}}\n"
	}
	cidr := func(target string) string {
		return "{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: x}, spec: {consumer: {kind: Deployment, name: web}, target: {external: {cidr: " + target + "}}}}\n"
	}
	const web, db, vault = "default/Deployment/web ", "default/store at Deployment/db:5432", "default/StatefulSet/vault"
	const other = "{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: other}, spec: {consumer: {kind: StatefulSet, name: vault}, target: {service: {name: store}}}}\n"
	for name, c := range map[string]struct{ before, after, want string }{
		"both ends open":      {in(""), in("") + out(""), "+ " + web + vault},
		"one end opens":       {"", in(""), ""},
		"one end closes":      {in("") + out(""), out(""), "- " + web + vault},
		"ports intersect":     {"", in("ports: [{port: 80, endPort: 90}]") + out("ports: [{port: 85, endPort: 99}, {port: 80, protocol: UDP}]"), "+ " + web + vault + ":85-90"},
		"ports narrow":        {in("") + out(""), in("ports: [{port: 80}]") + out(""), "- " + web + vault},
		"another peer":        {"", in("from: [{podSelector: {matchLabels: {id: db}}}]") + out(""), ""},
		"by address":          {"", in("from: [{ipBlock: {cidr: 172.16.0.0/12}}]") + out(""), "+ " + web + vault},
		"by namespace label":  {"", in("from: [{namespaceSelector: {matchLabels: {team: a}}}]") + out(""), "+ " + web + vault},
		"by pod name":         {"", in("") + out("to: [{podSelector: {matchLabels: {statefulset.kubernetes.io/pod-name: vault-0}}}]"), "+ " + web + vault},
		"denies nothing":      {"", policy("deny", "podSelector: {}, policyTypes: [Ingress, Egress]"), ""},
		"Offer widens":        {offer("//shop:web"), offer("public"), "+ */* " + db},
		"Offer narrows":       {offer("//shop:*"), offer("//shop:web"), "- shop/* " + db},
		"Offer is not egress": {offer("public"), offer("public") + other, "+ default/StatefulSet/vault " + db},
		"range narrows":       {cidr("192.0.2.0/24, ports: [443]"), cidr("192.0.2.0/25, ports: [443]"), "- " + web + "192.0.2.0/24:443"},
		"range widens":        {cidr("192.0.2.0/25, ports: [443]"), cidr("192.0.2.0/24, ports: [443]"), "+ " + web + "192.0.2.0/24:443"},
		"range and port":      {cidr("192.0.2.0/24, ports: [443]"), cidr("192.0.2.0/25, ports: [22]"), "+ " + web + "192.0.2.0/25:22, - " + web + "192.0.2.0/24:443"},
	} {
		compile := func(more string) []render.Document {
			b := parseDocuments(t, strings.Split(more+accessDocuments, "\n")...)
			b.Kubernetes = &render.Kubernetes{Dependencies: render.DependenciesEnforce}
			compiled, _, err := apply.ExportForKubernetes(b, "app", "")
			if err != nil {
				t.Fatal(err)
			}
			return compiled.Documents
		}
		opened, closed, err := apply.CompareAccess(compile(c.before), compile(c.after))
		if got := formatConnections(opened, closed); got != c.want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func formatConnections(opened, closed []apply.Access) string {
	lines := formatAccess(opened, closed)
	for i, a := range slices.Concat(opened, closed) {
		lines[i] = lines[i][:2] + a.Namespace + "/" + a.Consumer + lines[i][1:]
	}
	return strings.Join(lines, ", ")
}

func TestProviderSeesForeignConsumers(t *testing.T) {
	offered := func(edits ...string) *render.Bundle {
		text := strings.NewReplacer("Dependency, metadata: {name: d}", "Offer, metadata: {name: store}",
			"consumer: {kind: Deployment, name: web}, target: {service: {name: store, ports: [sql]}}", "visibility: [public], backend: {workload: {kind: Deployment, name: db}}").Replace(accessDocuments)
		return parseDocuments(t, strings.Split(strings.NewReplacer(edits...).Replace(text), "\n")...)
	}
	w := newWorld(t)
	w.apply(offered())
	w.status(api.OfferKind.Key("default", "store"), `{"consumers": [{"workload": "shop/Deployment/web", "uid": "1", "phase": "Ready"}]}`)
	tenant := &scopedClient{Client: w.user}
	const store = " shop/Deployment/web default/store:"
	for _, c := range []struct{ old, new, want string }{
		{"targetPort: 5432", "targetPort: 22", "+" + store + "5432 at Deployment/db:22, -" + store + "5432 at Deployment/db:5432"},
		{"port: 5432,", "port: 90,", "+" + store + "90 at Deployment/db:5432, -" + store + "5432 at Deployment/db:5432"},
		{"name: sql,", "name: pg,", "+" + store + "pg at Deployment/db:5432, -" + store + "sql at Deployment/db:5432"},
		{"id: db, tier: data", "id: db", "-" + store + "5432 at Deployment/db:5432"},
		{"[public]", "['//other:*']", "-" + store + "5432 at Deployment/db:5432"},
		{"tier: secret", "tier: other", ""},
	} {
		p, err := apply.Compute(t.Context(), tenant, offered(c.old, c.new), apply.Options{Release: "app"})
		if err != nil {
			t.Fatal(err)
		}
		if got := formatConnections(p.Opened, p.Closed); got != c.want {
			t.Errorf("%s: got %q, want %q", c.new, got, c.want)
		}
	}
	p, err := apply.Compute(t.Context(), tenant, offered("port: 5432,", "port: 90,"), apply.Options{Release: "app"})
	if err == nil {
		_, err = applyWithoutWait(t.Context(), tenant, forge(t, encode(t, p), func(map[string]any) {}), apply.CommitOptions{})
	}
	if err != nil {
		t.Errorf("apply the saved plan: %v", err)
	}
}

func TestAllowAllPolicyTakesOneLinePerBackend(t *testing.T) {
	const workloads = 6
	var docs []string
	for i := range workloads {
		docs = append(docs, deployment(fmt.Sprint("w", i), "web:1", ""))
	}
	compile := func(docs ...string) apply.Precompiled {
		b := bundle(t, docs...)
		b.Kubernetes = &render.Kubernetes{Dependencies: render.DependenciesEnforce}
		return apply.Precompile(b, "app")
	}
	const policy = `{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"all"},
		"spec":{"podSelector":{},"policyTypes":["Ingress","Egress"],"ingress":[{}],"egress":[{}]}}`
	opened, closed := compile(docs...).CompareAccess(compile(append(docs, policy)...))
	if len(opened) != workloads || len(closed) > 0 || opened[0].Consumer != "*" {
		t.Errorf("got %s", formatConnections(opened, closed))
	}
}
