package check_test

import (
	"context"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

type stream struct{}

func (stream) Eval(_ context.Context, p lang.Program) (*lang.Result, error) {
	text, err := fs.ReadFile(p.FS, p.Entry)
	if err != nil {
		return nil, err
	}
	values, err := lang.ParseJSONStream(p.Entry, text)
	if err != nil {
		return nil, err
	}
	return &lang.Result{Value: lang.Value{Kind: lang.List, Items: values}}, nil
}

func bundle(t testing.TB, docs ...string) *render.Bundle {
	t.Helper()
	b := tryBundle(t, docs...)
	if b == nil {
		t.Fatalf("cannot be rendered:\n%s", strings.Join(docs, "\n"))
	}
	return b
}

// tryBundle is nil when there is nothing to check.
func tryBundle(t testing.TB, docs ...string) *render.Bundle {
	t.Helper()
	b, err := frontend.Render(t.Context(), render.Options{
		FS:         fstest.MapFS{"a.json": {Data: []byte(strings.Join(docs, "\n"))}},
		Entry:      "a.json",
		Evaluators: map[render.Language]lang.Evaluator{render.YAML: stream{}},
	})
	if err != nil {
		return nil
	}
	return b
}

func deployment(name, container string) string {
	return `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"` + name + `"},"spec":{"selector":{"matchLabels":{"app":"` + name + `"}},"template":{"metadata":{"labels":{"app":"` + name + `"}},"spec":{"containers":[{"name":"c","image":"i:1"` + container + `}]}}}}`
}

func service(name string) string {
	return `{"apiVersion":"v1","kind":"Service","metadata":{"name":"` + name + `"},"spec":{"selector":{"app":"` + name + `"},"ports":[{"name":"http","port":80}]}}`
}

func dependency(consumer, target, port, start string) string {
	return `{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":"d"},"spec":{"consumer":{"kind":"Deployment","name":"` + consumer + `"},"start":"` + start + `","target":{"service":{"name":"` + target + `","ports":["` + port + `"]}}}}`
}

func TestBundle(t *testing.T) {
	for _, c := range []struct {
		name string
		docs []string
		// want is a part of each error, in order; code of the first.
		want []string
		code string
		hint string
	}{
		{name: "good", docs: []string{deployment("web", ""), deployment("api", ""), service("api"), dependency("web", "api", "http", "ready")}},
		{name: "unknown field", docs: []string{service("s"), deployment("web", `,"imagePullPolcy":"Never"`)}, code: "UnknownField",
			want: []string{`a.json:2:216: Deployment.apps default/web: .spec.template.spec.containers[0].imagePullPolcy: `}, hint: "imagePullPolicy"},
		{name: "wrong type", docs: []string{deployment("web", `,"stdin":"yes"`)}, code: "FieldValueTypeInvalid", want: []string{`.spec.template.spec.containers[0].stdin: must be true or false`}},
		{name: "bad value", docs: []string{deployment("web", `,"ports":[{"containerPort":0}]`)}, want: []string{`containers[0].ports[0].containerPort`}},
		{name: "unknown kind", docs: []string{strings.Replace(service("s"), "Service", "Servce", 1)}, code: "UnknownKind", want: []string{"a.json:1:20: Servce s: .kind: kind Servce of v1 is not served"}, hint: `did you mean "Service"?`},
		{name: "wrong group", docs: []string{strings.Replace(deployment("web", ""), "apps/v1", "extensions/v1beta1", 1)}, code: "UnknownKind", want: []string{".apiVersion: kind Deployment of extensions/v1beta1"}, hint: "use apiVersion: apps/v1"},
		{name: "cluster-scoped in a namespace", docs: []string{`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a","namespace":"b"}}`}},
		{name: "cluster's own kind", docs: []string{`{"apiVersion":"writ.dev/v1alpha1","kind":"Grant","metadata":{"name":"g"},"spec":{}}`}, code: "DEP012", want: []string{"only the control plane"}},
		{name: "no such port", docs: []string{deployment("web", ""), service("api"), dependency("web", "api", "htp", "none")}, code: "DEP002", want: []string{"a.json:3:"}, hint: `did you mean "http"?`},
		{name: "waits for itself", docs: []string{deployment("web", ""), service("web"), dependency("web", "web", "80", "ready")}, code: "DEP005", want: []string{"wait for itself"}},
		{name: "all that is wrong", docs: []string{deployment("a", `,"x":1`), deployment("b", `,"y":1`)}, want: []string{"a.json:1:", "a.json:2:"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := bundle(t, c.docs...)
			report, err := check.Bundle(t.Context(), b, check.Options{})
			list := diag.From(err)
			if len(list) != len(c.want) {
				t.Fatalf("got %d errors, want %d:\n%v", len(list), len(c.want), err)
			}
			for i, want := range c.want {
				if !strings.Contains(list[i].Error(), want) {
					t.Errorf("error %d is %q, want %q", i, list[i].Error(), want)
				}
			}
			if len(list) > 0 && (c.code != "" && list[0].Code != c.code || !strings.Contains(list[0].Hint, c.hint)) {
				t.Errorf("code %q, hint %q; want %q, %q", list[0].Code, list[0].Hint, c.code, c.hint)
			}
			if report.Checked+len(report.Unchecked) != len(c.docs) {
				t.Errorf("%d checked and %d unchecked of %d", report.Checked, len(report.Unchecked), len(c.docs))
			}
		})
	}
}

func TestUnknownKindsAreCounted(t *testing.T) {
	b := bundle(t, service("s"), `{"apiVersion":"example.com/v1","kind":"Thing","metadata":{"name":"t"}}`)
	report, err := check.Bundle(t.Context(), b, check.Options{Anywhere: true})
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]string{"Thing.example.com t"}, report.Unchecked); d != "" || report.Checked != 1 {
		t.Errorf("checked %d, unchecked (-want +got):\n%s", report.Checked, d)
	}
}

func TestAnywhere(t *testing.T) {
	balancer := strings.Replace(service("s"), `"spec":{`, `"spec":{"type":"LoadBalancer","sessionAffinity":"ClientIP",`, 1)
	ingress := `{"apiVersion":"networking.k8s.io/v1","kind":"Ingress","metadata":{"name":"i"},"spec":{"defaultBackend":{"service":{"name":"s","port":{"number":80}}}}}`
	driver := `{"apiVersion":"storage.k8s.io/v1","kind":"CSIDriver","metadata":{"name":"d"},"spec":{}}`
	if _, err := check.Bundle(t.Context(), bundle(t, balancer, driver), check.Options{}); len(diag.From(err)) != 2 {
		t.Errorf("Writ's cluster says %v", err)
	}
	verdict, err := check.Bundle(t.Context(), bundle(t, balancer, driver), check.Options{Anywhere: true})
	if err != nil || verdict.Checked != 2 {
		t.Errorf("%d checked, %v", verdict.Checked, err)
	}
	_, err = check.Bundle(t.Context(), bundle(t, strings.Replace(ingress, "number", "nr", 1)), check.Options{Anywhere: true})
	if err == nil || !strings.Contains(err.Error(), `has no field "nr"`) {
		t.Errorf("a wrong Ingress: %v", err)
	}
}

// TestCronJobConsumes: the consumer may be any kind of workload.
func TestCronJobConsumes(t *testing.T) {
	const cron = `{"apiVersion":"batch/v1","kind":"CronJob","metadata":{"name":"web"},"spec":{"schedule":"@daily","jobTemplate":{"spec":{"template":{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i:1"}]}}}}}}`
	uses := strings.Replace(dependency("web", "api", "80", "none"), `"Deployment"`, `"CronJob"`, 1)
	b := bundle(t, cron, uses)
	verdict, err := check.Bundle(t.Context(), b, check.Options{})
	if err != nil || len(verdict.Warnings) > 0 {
		t.Errorf("the gate says %v and %v", err, verdict.Warnings)
	}
	for _, target := range []check.Target{check.Writ, check.Kubernetes} {
		report, err := check.Run(t.Context(), b, check.Subject{Target: target})
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range report.Findings {
			t.Errorf("for %s: %v", target, f.Diagnostic)
		}
	}
}

func TestConsumerElsewhereIsAWarning(t *testing.T) {
	report, err := check.Bundle(t.Context(), bundle(t, deployment("web", ""), dependency("wbe", "api", "80", "none")), check.Options{})
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(report.Warnings, func(d diag.Diagnostic) bool { return d.Code == "DEP001" })
	if i < 0 || report.Warnings[i].Hint != `did you mean "web"?` || report.Warnings[i].Pos.Line != 2 {
		t.Errorf("warnings are %+v", report.Warnings)
	}
}

func networkPolicy(name, subject, peer string) string {
	return `{"apiVersion":"networking.k8s.io/v1","kind":"NetworkPolicy","metadata":{"name":"` + name + `"},"spec":{"podSelector":{"matchLabels":{"app":"` + subject + `"}},"ingress":[{"from":[{"podSelector":{"matchLabels":{"app":"` + peer + `"}}}]}]}}`
}

// TestNetworkPolicies: a bundle is told where its policies and its declarations
// are at odds, and a usual one of Kubernetes is told once what is missing.
func TestNetworkPolicies(t *testing.T) {
	apps := []string{deployment("web", ""), deployment("api", ""), deployment("db", ""), service("api")}
	declared := dependency("web", "api", "http", "none")
	for _, c := range []struct {
		name string
		docs []string
		want []string
	}{
		{"agree", []string{declared, networkPolicy("p", "api", "web")}, nil},
		{"nothing declared", []string{networkPolicy("p", "api", "web"), networkPolicy("q", "db", "api")},
			[]string{"a NetworkPolicy only restricts what Dependencies allow, and none are declared: these workloads cannot connect to anything"}},
		{"closed", []string{declared, networkPolicy("p", "api", "none")},
			[]string{"NetworkPolicy default/p blocks port 80 of Service default/api for Deployment/web"}},
		{"not declared", []string{declared, networkPolicy("p", "api", "web"), networkPolicy("q", "db", "api"), networkPolicy("r", "db", "web")},
			[]string{"allows Deployment/api to use Deployment/db, but no Dependency declares it, so it is still denied; 1 more like it"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := bundle(t, append(slices.Clone(apps), c.docs...)...)
			v, err := check.Bundle(t.Context(), b, check.Options{})
			if err != nil {
				t.Fatal(err)
			}
			report, err := check.Run(t.Context(), b, check.Subject{})
			if err != nil {
				t.Fatal(err)
			}
			var gate, whole []string
			for _, w := range v.Warnings {
				gate = append(gate, w.Message)
			}
			for _, f := range report.Findings {
				if f.Code == api.CodePolicy {
					whole = append(whole, f.Message)
				}
			}
			for name, got := range map[string][]string{"gate": gate, "check": whole} {
				if diff := cmp.Diff(c.want, got); diff != "" {
					t.Errorf("%s: -want +got\n%s", name, diff)
				}
			}
		})
	}
}
