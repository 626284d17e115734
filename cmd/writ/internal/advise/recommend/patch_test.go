package recommend

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render/project"
)

// prepareProject proposes 250m and 100Mi for each field that the workload web sets.
func prepareProject(t *testing.T, dir string, environments ...string) (*Patch, []*Value) {
	t.Helper()
	c := project.Config{Path: dir, Mode: project.SkipChecks,
		Environments: environments}
	p := must(project.Open(c))
	e := must(p.Load(t.Context())).Environments[0]
	var values []*Value
	for _, d := range e.Documents {
		if template, path := api.PodTemplate(d.Object); template != nil && d.Object.Name() == "web" {
			r := template.Spec.Containers[0].Resources
			add := func(f Field, current *resource.Quantity, proposed int64) {
				v := &Value{Workload: "web", Field: f, State: Proposed, Proposed: f.Format(proposed), key: d.Object.Key(), resources: path + ".spec.containers[0].resources", current: f.measure(*current), proposed: proposed}
				if values = append(values, v); v.current > 0 {
					v.Current = current.String()
				}
			}
			add(CPURequest, r.Requests.Cpu(), 250)
			add(MemoryRequest, r.Requests.Memory(), 100*mebibyte)
			add(MemoryLimit, r.Limits.Memory(), 100*mebibyte)
		}
	}
	return must(Prepare(t.Context(), p, e, values)), values
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	} else if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// formatPod returns a Pod that is valid in all three languages if resources is.
func formatPod(name, resources string) string {
	return fmt.Sprintf(`{apiVersion: "v1", kind: "Pod", metadata: {name: %q, annotations: {by: "é"}}, spec: {containers: [{name: "main", resources: {%s}}]}}`, name, resources)
}

func TestWrite(t *testing.T) {
	t.Parallel()
	const environments = "name: p\nenvironments:\n  prod: {inputs: {size: <512Mi|100Mi>}}\n  dev: {inputs: {size: 512Mi}}\n"
	const block = "# 512Mi\napiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec:\n  containers:\n  - name: main\n    resources:\n      requests:\n        cpu:   <1|0.25>  # one\n        memory: '<512Mi|100Mi>'\n      limits: {memory: !!str \"<1Gi|100Mi>\"}\n"
	// <old|new> marks an expected edit, and "-> " a symbolic link.
	for name, c := range map[string]struct {
		files       map[string]string
		environment []string
		want        string
	}{
		"YAML":              {files: map[string]string{"a.yaml": block}, want: "written written written"},
		"YAML from Windows": {files: map[string]string{"a.yaml": "\uFEFF" + strings.ReplaceAll(block, "\n", "\r\n")}, want: "written written written"},
		"YAML with CR":      {files: map[string]string{"a.yaml": strings.ReplaceAll(block, "\n", "\r")}, want: "written written written"},
		"YAML anchor": {files: map[string]string{"a.yaml": formatPod("web", `requests: {cpu: &c <1000m|250m>, memory: &m 512Mi}, limits: {memory: *m}`)},
			want: `written shared.*Pod/web .*limits.memory\] shared.*requests.memory`},
		"CUE library": {files: map[string]string{"a.cue": "package a\n\nimport \"writ.dev/app\"\n\n_size: *\"<1Gi|100Mi>\" | string // why\nweb: app.#App & {\n\tname: \"web\"\n\timage: \"x\"\n\tresources: {requests: {cpu: <0.5|0.25>, memory: #\"<512Mi|100Mi>\"#}, limits: memory: _size}\n}\n"},
			want: "written written written"},
		"CUE shared and computed": {files: map[string]string{"a.cue": "package a\n_cpu: \"1\"\n_n: 512\na: " + formatPod("web", `requests: {cpu: _cpu, memory: "\(_n)Mi"}, limits: memory: "1Gi"`) + "\nb: " + formatPod("api", `requests: cpu: _cpu`)},
			want: `shared.*\[default/Pod/api .spec.containers\[0\].resources.requests.cpu\] computed.* unproven.*the request 512Mi would exceed the limit 100Mi`},
		"CUE constraint": {files: map[string]string{"a.cue": "package a\na: " + formatPod("web", `requests: {cpu: 1 & >=0.5, memory: "<1Gi|100Mi>"}`)},
			want: "unproven.*does not render.* written missing"},
		"Jsonnet library": {files: map[string]string{"sizes.libsonnet": "{ web: '<1Gi|100Mi>' }  // why\n", "main.jsonnet": "local writ = import 'writ.libsonnet';\n{ web: writ.app('web', { image: 'x', resources: {\n  requests: { cpu: \"<1|250m>\", memory: '<512Mi|100Mi>' }, limits: { memory: (import 'sizes.libsonnet').web } } }) }\n"},
			want: "written written written"},
		"Jsonnet shared and vendored": {files: map[string]string{"vendor/v.libsonnet": "{cpu: '1'}", "main.jsonnet": "local m = '64Mi';\n[" + formatPod("web", `requests: {cpu: (import 'v.libsonnet').cpu, memory: m}, limits: {memory: '<80Mi|100Mi>'}`) + `, {apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: 'jvm'}, data: {flags: '-Xmx' + m}}]`},
			want: "computed.*vendored.* shared.*ConfigMap/jvm .data.flags.* written"},
		"environments": {environment: []string{"prod"}, files: map[string]string{"writ.yaml": environments, "main.jsonnet": "function(size) " + formatPod("web", `requests: {cpu: '1', memory: size}`)},
			want: `shared.*requests.cpu in dev\] written missing`},
		"link from another environment": {environment: []string{"prod"}, files: map[string]string{
			"writ.yaml": "name: p\nunits:\n  a: {entry: prod}\n  b: {entry: dev}\nenvironments:\n  prod: {units: [a]}\n  dev: {units: [b]}\n", "prod/a.yaml": formatPod("web", `requests: {cpu: 1}`), "dev/a.yaml": "-> ../prod/a.yaml"},
			want: `shared.* in dev\] missing.* missing`},
		"a check would fail": {files: map[string]string{"a.yaml": strings.Replace(formatPod("web", `requests: {cpu: 100m, memory: <1Gi|100Mi>}, limits: {cpu: 200m}`), `name: "main"`, `name: "main", image: "x"`, 1)},
			want: `unproven.*would fail its check.*250m exceeds the limit 200m.* written missing`},
		"another environment is broken": {environment: []string{"prod"}, files: map[string]string{
			"writ.yaml": "name: p\nunits:\n  a: {entry: prod}\n  b: {entry: dev}\nenvironments:\n  prod: {units: [a]}\n  dev: {units: [b]}\n", "prod/a.yaml": formatPod("web", `requests: {cpu: 1}`), "dev/a.yaml": "{"},
			want: `unproven.*needs all environments`},
	} {
		t.Run(name, func(t *testing.T) {
			dir, marks := t.TempDir(), regexp.MustCompile(`<([\w.]+)\|([\w.]+)>`)
			for file, text := range c.files {
				path := filepath.Join(dir, file)
				writeFile(t, path, marks.ReplaceAllString(text, "$1"))
				if target, ok := strings.CutPrefix(text, "-> "); ok && (os.Remove(path) != nil || os.Symlink(target, path) != nil) {
					t.Skip("cannot create a symbolic link")
				}
			}
			patch, values := prepareProject(t, dir, c.environment...)
			if err := patch.Write(t.Context()); err != nil {
				t.Fatal(err)
			}
			var states []string
			for _, v := range values {
				if states = append(states, string(v.State)); v.Reason != "" {
					states = append(states, fmt.Sprint(v.Reason, v.SharedWith))
				}
			}
			if got := strings.Join(states, " "); !regexp.MustCompile("(?s)^" + c.want).MatchString(got) {
				t.Errorf("got %s\nwant %s", got, c.want)
			}
			for file, text := range c.files {
				if got, want := string(must(os.ReadFile(filepath.Join(dir, file)))), marks.ReplaceAllString(text, "$2"); got != want && !strings.HasPrefix(text, "-> ") {
					t.Errorf("%s: got\n%s\nwant\n%s", file, got, want)
				}
			}
		})
	}
}

func TestWriteKeepsAConcurrentEdit(t *testing.T) {
	path, text := filepath.Join(t.TempDir(), "a.yaml"), formatPod("web", "requests: {cpu: 1}")
	writeFile(t, path, text)
	patch, values := prepareProject(t, filepath.Dir(path))
	writeFile(t, path, text+" # new")
	if err := patch.Write(t.Context()); err == nil || values[0].State != Proposed || string(must(os.ReadFile(path))) != text+" # new" {
		t.Errorf("got %v and the state %s, want an error and no change", err, values[0].State)
	}
}

func TestWriteKeepsUTF16(t *testing.T) {
	encode := func(cpu string) string {
		text := "\xff\xfe"
		for _, r := range formatPod("web", "requests: {cpu: "+cpu+"}") {
			text += string([]byte{byte(r), 0})
		}
		return text
	}
	path := filepath.Join(t.TempDir(), "a.yaml")
	writeFile(t, path, encode("1000m"))
	patch, _ := prepareProject(t, filepath.Dir(path))
	if err := patch.Write(t.Context()); err != nil || string(must(os.ReadFile(path))) != encode("250m") {
		t.Errorf("got %q and %v", must(os.ReadFile(path)), err)
	}
}

func TestMarkdownIsInertAndBounded(t *testing.T) {
	r := &Report{}
	for range 2000 {
		r.Values = append(r.Values, &Value{Container: "a`|\n@team <b>\x1b", State: NoData})
	}
	if text := r.FormatMarkdown(); len(text) > 65536 || !strings.Contains(text, "| `a'¦ @team <b>") || strings.Contains(text, "\x1b") || !strings.Contains(text, "more do not fit") {
		t.Errorf("got %d bytes: %.600s", len(text), text)
	}
}
