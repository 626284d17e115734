package rendertest_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/writ-dev/writ/render/rendertest"
)

const guestbook = "../../examples/guestbook"

// TestGuestbook is how a user's own test looks.
func TestGuestbook(t *testing.T) {
	b := rendertest.Render(t, guestbook, rendertest.Options{
		Inputs: map[string]string{"image_web": "registry.example/web:2"},
	})
	b.Count("Deployment", 4)
	b.Absent("Dependency", "web-store")

	web := b.Get("Deployment", "web")
	web.Field(".spec.template.spec.containers[name=web].image", "registry.example/web:2")
	web.Field(".spec.strategy", nil)
	web.Match(map[string]any{
		"metadata": map[string]any{"namespace": "default"},
		"spec":     map[string]any{"replicas": 2, "paused": nil},
	})
	var d appsv1.Deployment
	web.Decode(&d)
	if d.Spec.Template.Spec.ServiceAccountName != "web" {
		t.Errorf("the web runs as %q", d.Spec.Template.Spec.ServiceAccountName)
	}

	b.GetIn("default", "Dependency", "web-api").Field("spec.target.service", map[string]any{
		"name": "api", "ports": []string{"8080"},
	})
	for _, d := range b.Kind("Service") {
		d.Field(`.metadata.labels["app.kubernetes.io/name"]`, d.Object.Name())
	}
	rendertest.Fails(t, guestbook, rendertest.Options{Inputs: map[string]string{"image_web": "no image"}}, "image")
}

// TestTwins checks that both languages give the documents of one golden file.
func TestTwins(t *testing.T) {
	for _, entry := range []string{"guestbook.cue", "jsonnet"} {
		rendertest.Render(t, guestbook, rendertest.Options{Entry: entry}).Golden("testdata/guestbook.yaml")
	}
}

// recorder is a test whose failures are looked at.
type recorder struct {
	testing.TB
	failures []string
}

func (r *recorder) Helper() {}

func (r *recorder) Errorf(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	runtime.Goexit()
}

// failuresOf runs do as a test of its own and returns what it reports.
func failuresOf(t *testing.T, do func(t testing.TB)) string {
	t.Helper()
	r := &recorder{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		do(r)
	}()
	<-done
	return strings.Join(r.failures, "\n---\n")
}

func project(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"writ.yaml":    "name: x\nunits: {a: a.jsonnet, b: b.jsonnet}\nenvironments: {dev: {}, prod: {inputs: {n: 3}}}\nimages: {web: {go: web}}\n",
		"a.jsonnet":    "function(n='1', image_web)\n{\n  apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' },\n  data: { n: n, image: image_web, text: 'x\\ny\\n' },\n}\n",
		"b.jsonnet":    "{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'b' } }\n",
		"also.jsonnet": "[{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a', namespace: n } } for n in ['one', 'two']]",
		"bad.yaml":     "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: x}\nspec: {replica: 2, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: b}]}}}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestSelects(t *testing.T) {
	dir := project(t)
	b := rendertest.Render(t, dir, rendertest.Options{Env: "prod"})
	b.Get("ConfigMap", "a").Match(map[string]any{"data": map[string]any{"n": "3", "image": "x/web:test"}})
	b.Count("ConfigMap", 2)
	rendertest.Render(t, dir, rendertest.Options{Env: "dev", Units: []string{"b"}}).Absent("ConfigMap", "a")
	rendertest.Render(t, dir, rendertest.Options{Env: "dev", Entry: "bad.yaml", Unchecked: true}).Get("Deployment", "x")
	l := rendertest.Fails(t, dir, rendertest.Options{Env: "dev", Entry: "bad.yaml"}, `bad.yaml:4:8: .*no field "replica"`)
	if len(l) != 1 {
		t.Errorf("%d problems: %v", len(l), l)
	}
}

func TestFailures(t *testing.T) {
	dir := project(t)
	prod := rendertest.Options{Env: "prod"}
	for name, c := range map[string]struct {
		do   func(t testing.TB)
		want string
	}{
		"does not render": {
			func(t testing.TB) { rendertest.Render(t, dir, rendertest.Options{}) },
			`the project has environments: dev, prod`,
		},
		"no document": {
			func(t testing.TB) { rendertest.Render(t, dir, prod).Get("ConfigMap", "c"); t.Errorf("not reached") },
			`(?s)^ConfigMap c not found; rendered documents:\n\t\S*a\.jsonnet:\d+:\d+: ConfigMap default/a\n\t\S*b\.jsonnet\S*: ConfigMap default/b$`,
		},
		"several": {
			func(t testing.TB) {
				rendertest.Render(t, dir, rendertest.Options{Env: "prod", Entry: "also.jsonnet"}).Get("ConfigMap", "a")
			},
			`found 2 documents matching ConfigMap a:\n.*ConfigMap one/a\n.*ConfigMap two/a`,
		},
		"match": {
			func(t testing.TB) {
				rendertest.Render(t, dir, prod).Get("ConfigMap", "a").Match(map[string]any{"data": map[string]any{"n": "4", "text": "x\nz\n", "image": nil}})
			},
			`(?s)ConfigMap default/a: \.data\.image is "x/web:test", want none\n\t\S*a\.jsonnet:4:17: written here.*\.data\.n is "3", want "4".*-z\n\+y\n`,
		},
		"equal": {
			func(t testing.TB) {
				rendertest.Render(t, dir, prod).Get("ConfigMap", "b").Equal(map[string]any{"kind": "ConfigMap"})
			},
			`(?s)\.apiVersion is "v1", want none.*\.metadata is .* want none`,
		},
		"field": {
			func(t testing.TB) {
				a := rendertest.Render(t, dir, prod).Get("ConfigMap", "a")
				a.Field("data.n", "4")
				a.Field(".data.x", 1)
				a.Field("data", nil)
			},
			`(?s)\.data\.n is "3", want "4"\n\t\S*a\.jsonnet:4:11: written here\n---\n.*\.data\.x is missing, want 1.*\.data is \{.*want none`,
		},
		"count": {
			func(t testing.TB) { rendertest.Render(t, dir, prod).Count("ConfigMap", 1) },
			`found 2 documents of kind ConfigMap, want 1:\n\t`,
		},
		"absent": {
			func(t testing.TB) { rendertest.Render(t, dir, prod).Absent("ConfigMap", "a") },
			`found unexpected ConfigMap a:\n\t\S*a\.jsonnet`,
		},
		"decode": {
			func(t testing.TB) {
				rendertest.Render(t, dir, prod).Get("ConfigMap", "a").Decode(new(appsv1.Deployment))
			},
			`decode ConfigMap default/a into a \*v1\.Deployment: json: unknown field "data"`,
		},
		"encode": {
			func(t testing.TB) { rendertest.Render(t, dir, prod).Get("ConfigMap", "a").Equal(func() {}) },
			`encode the expected value of ConfigMap default/a: json: unsupported type`,
		},
		"fails not": {
			func(t testing.TB) { rendertest.Fails(t, dir, prod, "x") },
			`rendered successfully, want an error matching "x"`,
		},
		"fails otherwise": {
			func(t testing.TB) {
				rendertest.Fails(t, dir, rendertest.Options{Env: "dev", Entry: "bad.yaml"}, "other words")
			},
			`(?s)fails, but no message matches "other words":\nerror: .*no field "replica"`,
		},
		"bad expression": {
			func(t testing.TB) { rendertest.Fails(t, dir, prod, "(") },
			`missing closing`,
		},
		"no golden file": {
			func(t testing.TB) { rendertest.Render(t, dir, prod).Golden(filepath.Join(dir, "none.yaml")) },
			`golden file \S*none\.yaml does not exist; create it with WRIT_UPDATE=1`,
		},
		"another golden file": {
			func(t testing.TB) { rendertest.Render(t, dir, prod).Golden(filepath.Join(dir, "bad.yaml")) },
			`(?s)the documents do not match .*\n-kind: Deployment\n`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if os.Getenv("WRIT_UPDATE") == "1" && strings.Contains(name, "golden") {
				t.Skip("golden files are being written")
			}
			if got := failuresOf(t, c.do); !regexp.MustCompile(c.want).MatchString(got) || strings.Contains(got, "not reached") {
				t.Errorf("the failures are\n%s\nwant a match of %s", got, c.want)
			}
		})
	}
}

func TestUpdate(t *testing.T) {
	dir := project(t)
	file := filepath.Join(dir, "new", "golden.yaml")
	t.Setenv("WRIT_UPDATE", "1")
	b := rendertest.Render(t, dir, rendertest.Options{Env: "prod"})
	b.Golden(file)
	t.Setenv("WRIT_UPDATE", "")
	b.Golden(file)
}

func TestGoldenAcceptsCRLF(t *testing.T) {
	b := rendertest.Render(t, project(t), rendertest.Options{Env: "prod"})
	file := filepath.Join(t.TempDir(), "golden.yaml")
	if err := os.WriteFile(file, bytes.ReplaceAll(b.YAML(), []byte("\n"), []byte("\r\n")), 0o600); err != nil {
		t.Fatal(err)
	}

	b.Golden(file)
}

func TestPoliciesAreEnforced(t *testing.T) {
	const dir = "../project/testdata/shop"
	rendertest.Fails(t, dir, rendertest.Options{Env: "dev"}, "a team is required")
	rendertest.Render(t, dir, rendertest.Options{Env: "dev", Unchecked: true}).Count("ConfigMap", 1)
	rendertest.Render(t, dir, rendertest.Options{Env: "prod"}).Count("ConfigMap", 1)
}

func TestUnknownNamesFail(t *testing.T) {
	dir := project(t)
	dev := rendertest.Options{Env: "dev"}
	for want, do := range map[string]func(testing.TB){
		`"size"`: func(t testing.TB) {
			rendertest.Fails(t, dir, rendertest.Options{Env: "dev", Inputs: map[string]string{"size": "huge"}}, "size")
		},
		`"prd"`: func(t testing.TB) { rendertest.Fails(t, dir, rendertest.Options{Env: "prd"}, "prd") },
		"missing.yaml": func(t testing.TB) {
			rendertest.Fails(t, dir, rendertest.Options{Env: "dev", Entry: "missing.yaml"}, ".")
		},
		"nowhere": func(t testing.TB) { rendertest.Fails(t, filepath.Join(dir, "nowhere"), dev, ".") },
		`"c"`: func(t testing.TB) {
			rendertest.Fails(t, dir, rendertest.Options{Env: "dev", Units: []string{"c"}}, ".")
		},
		"unknown kind Secrt":     func(t testing.TB) { rendertest.Render(t, dir, dev).Absent("Secrt", "a") },
		"unknown kind Services":  func(t testing.TB) { rendertest.Render(t, dir, dev).Count("Services", 0) },
		"unknown kind configmap": func(t testing.TB) { rendertest.Render(t, dir, dev).Kind("configmap") },
		"unknown field .dta":     func(t testing.TB) { rendertest.Render(t, dir, dev).Get("ConfigMap", "a").Field(".dta.x", nil) },
		"unknown field .imutable": func(t testing.TB) {
			rendertest.Render(t, dir, dev).Get("ConfigMap", "a").Match(map[string]any{"imutable": nil})
		},
	} {
		if got := failuresOf(t, do); !strings.Contains(got, want) || strings.Contains(got, "no message matches") {
			t.Errorf("got failures %q, want %s", got, want)
		}
	}
}
