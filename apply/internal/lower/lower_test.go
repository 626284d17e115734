package lower

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

func parseDocuments(t *testing.T, texts ...string) (documents []render.Document) {
	t.Helper()
	for _, text := range texts {
		data, err := yaml.YAMLToJSON([]byte(text))
		if err != nil {
			t.Fatalf("%v in %s", err, text)
		}
		o, err := object.Parse(data)
		if err != nil {
			t.Fatal(err)
		}
		documents = append(documents, render.Document{Object: o})
	}
	return documents
}

func indexDocuments(documents []render.Document) access.State {
	c := compiler{documents: documents}
	c.indexState()
	return c.state
}

func enforce(release string) Options {
	return Options{Release: release, Settings: render.Kubernetes{Dependencies: render.DependenciesEnforce}}
}

func mustCompile(t *testing.T, documents []render.Document, o Options) []render.Document {
	t.Helper()
	compiled, _, err := Compile(documents, o)
	if err != nil {
		t.Fatal(err)
	}
	return compiled
}

const (
	web        = `{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: d, name: web}, spec: {template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c}]}}}}`
	webService = `{apiVersion: v1, kind: Service, metadata: {namespace: d, name: web}, spec: {selector: {app: web}, ports: [{name: http, port: 80, targetPort: 8080}, {name: admin, port: 9000}]}}`
	class      = `{apiVersion: writ.dev/v1alpha1, kind: ServiceClass, metadata: {name: db}, spec: {blueprint: db, binding: {passwords: true}}}`
	blueprint  = `{apiVersion: writ.dev/v1alpha1, kind: Blueprint, metadata: {name: db}, spec: {objects: [
		{apiVersion: v1, kind: Secret, metadata: {name: {$name: ""}}, stringData: {root: {$generate: root}, user: admin}, data: {key: {$generate: key}}},
		{apiVersion: v1, kind: Service, metadata: {name: {$name: ""}}, spec: {selector: {app: db}, ports: [{port: 5432}]}},
		{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: {$name: ""}}, spec: {backend: {workload: {kind: Deployment, name: {$name: ""}}}}},
		{apiVersion: apps/v1, kind: Deployment, metadata: {name: {$name: ""}}, spec: {template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c}]}}}}]}}`
)

func declare(target string) string {
	return `{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {namespace: d, name: x}, spec: {consumer: {kind: Deployment, name: web}, target: {` + target + `}}}`
}

func TestBindingRootPrecedesItsReaders(t *testing.T) {
	for env, want := range map[string]string{
		`{name: A, value: a}`: "A SERVICE_BINDING_ROOT",
		`{name: A, value: a}, {name: B, value: "$(SERVICE_BINDING_ROOT)/x/uri"}`: "A SERVICE_BINDING_ROOT B",
	} {
		consumer := strings.Replace(web, "{name: c}", "{name: c, env: ["+env+"]}", 1)

		var names []string
		for _, d := range mustCompile(t, parseDocuments(t, class, blueprint, declare("class: db"), consumer), enforce("r")) {
			if d.Object.Key() != api.Deployment.Key("d", "web") {
				continue
			}

			template, _ := api.PodTemplate(d.Object)
			for _, variable := range template.Spec.Containers[0].Env {
				names = append(names, variable.Name)
			}
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: got %q, want %q", env, got, want)
		}
	}
}

func TestCompile(t *testing.T) {
	host, kubernetes := declare(`external: {host: "*.cdn.example", ports: [443]}`), declare(`service: {namespace: default, name: kubernetes}`)
	offer := `{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {namespace: d, name: web, annotations: {writ.dev/approved: %q}},
		spec: {approval: manual, visibility: ["//a:*"], backend: {workload: {kind: Deployment, name: web}}}}`
	for _, c := range []struct {
		name, settings string
		documents      []string
		want, not      string
	}{
		{name: "DNS", want: `"k8s-app":"kube-dns"`},
		{name: "other DNS", settings: `dns: a/b, services: {a/b: {selector: {k: v}, ports: ["53:5353/UDP"]}}`, want: `[{"port":5353,"protocol":"UDP"}]`, not: "kube-dns"},
		{name: "host without a setting", documents: []string{host}, want: "cannot name the host"},
		{name: "host on Cilium", settings: "hosts: cilium", documents: []string{host}, want: `"toFQDNs":[{"matchPattern":"*.cdn.example"},{"matchPattern":"*.*.cdn.example"}`, not: "ipBlock"},
		{name: "host fallback", settings: "hosts: any-address, clusterCIDRs: [10.0.0.0/8]", documents: []string{host}, want: `"cidr":"0.0.0.0/0","except":["10.0.0.0/8"`},
		{name: "range in the cluster", settings: "clusterCIDRs: [10.0.0.0/8]", documents: []string{declare(`external: {cidr: 10.1.0.0/24, ports: [1]}`)}, want: "inside the reserved range"},
		{name: "unknown API address", documents: []string{kubernetes}, want: "is not among the documents"},
		{name: "API on Cilium", settings: "hosts: cilium", documents: []string{kubernetes}, want: `"toEntities":["kube-apiserver"]`},
		{name: "API by address", settings: `services: {default/kubernetes: {cidrs: [192.0.2.1/32], ports: ["443:6443"]}}`, documents: []string{kubernetes},
			want: `{"ports":[{"port":6443,"protocol":"TCP"}],"to":[{"ipBlock":{"cidr":"192.0.2.1/32"}}]}`},
		{name: "foreign pods are not isolated", settings: `services: {d/db: {selector: {app: db}, ports: [5432]}}`, documents: []string{declare(`service: {name: db}`)}, want: "writ-egress-x", not: "writ-ingress"},
		{name: "no selector", documents: []string{declare(`service: {name: web}`), strings.Replace(webService, "app: web", "", 1)}, want: "has no selector"},
		{name: "no ports", documents: []string{declare(`service: {name: db}`), `{apiVersion: v1, kind: Service, metadata: {namespace: d, name: db}, spec: {selector: {a: b}}}`}, want: "stays closed", not: "writ-egress"},
		{name: "Ingress", documents: []string{webService, `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {namespace: d, name: i}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}`},
			want: "writ-routes-controller.web", not: "writ-public"},
		{name: "not approved", documents: []string{webService, fmt.Sprintf(offer, "")}, want: "admits no other namespace", not: `metadata.name":"a"`},
		{name: "approved", documents: []string{webService, fmt.Sprintf(offer, "a/Job/j, b/Job/j")}, want: `metadata.name":"a"`, not: `metadata.name":"b"`},
		{name: "copied identity", documents: []string{`{apiVersion: v1, kind: Pod, metadata: {namespace: d, name: p, labels: {writ.dev/workload: web}}}`}, want: "are reserved"},
		{name: "taken name", documents: []string{`{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: d, name: writ-default-deployment-web}}`}, want: "is generated"},
		{name: "missing class", documents: []string{declare("class: db")}, want: "ServiceClass db does not exist"},
		{name: "binding", documents: []string{class, blueprint, declare("class: db")}, want: `"mountPath":"/bindings/x"`, not: "writ.dev/v1alpha1"},
		{name: "no instance to choose", documents: []string{class, declare("class: db, instance: any")}, want: "exactly one Offer"},
	} {
		t.Run(c.name, func(t *testing.T) {
			project, err := render.ParseProject([]byte("kubernetes: {dependencies: enforce, " + c.settings + "}"))
			if err != nil {
				t.Fatal(err)
			}
			documents, warnings, err := Compile(parseDocuments(t, append(c.documents, web)...), Options{Release: "r", Settings: *project.Kubernetes})
			if got := fmt.Sprint(string((&render.Bundle{Documents: documents}).JSONLines()), warnings, err); !strings.Contains(got, c.want) || c.not != "" && strings.Contains(got, c.not) {
				t.Errorf("want %q without %q, got:\n%s", c.want, c.not, got)
			}
		})
	}
}

func TestCredentialsAreStable(t *testing.T) {
	live := map[object.Key]object.Object{}
	// apply returns the instance's own secrets and the consumer's password.
	apply := func(dependency string) (own, password string) {
		documents, err := FillSecrets(mustCompile(t, parseDocuments(t, web, class, blueprint, dependency), enforce("r")), live, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range documents {
			live[d.Object.Key()] = d.Object
		}
		read := func(name, key string) string {
			return string(access.Find[corev1.Secret](indexDocuments(documents), api.Secret.Key("d", name)).Data[key])
		}
		password = read("writ-binding-x", "password")
		if len(password) != 48 || read("writ-logins-deployment-x", read("writ-binding-x", "username")) != password || !strings.Contains(read("writ-binding-x", "uri"), password) {
			t.Fatal("the consumer and the provider have different passwords")
		}
		return read("x", "root") + read("x", "key"), password
	}
	dependency := declare("class: db")
	own, password := apply(dependency)
	delete(live, api.Secret.Key("d", "writ-binding-x"))
	if o, p := apply(dependency); o != own || p != password {
		t.Error("a second apply changed a credential")
	}
	if o, p := apply(strings.Replace(dependency, "name: x", "name: x, annotations: {writ.dev/rotate: a}", 1)); o != own || p == password {
		t.Error("a rotation must change the password and nothing else")
	}
	clear(live)
	if o, p := apply(dependency); o == own || p == password {
		t.Error("another cluster got the same credentials")
	}
}
