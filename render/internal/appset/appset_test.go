package appset

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
)

var testFiles = map[string]string{
	"apps/A_b/k.yaml": "", "apps/old/k.yaml": "", "apps/web/deep/k.yaml": "", "apps/.hidden/k.yaml": "",
	"envs/c.yaml":         "{env: top}",
	"envs/dev/c.yaml":     "{env: dev, size: {min: 1}, apps: [{app: a}, {app: b}]}",
	"envs/eu/prod/c.yaml": "[{env: p1, size: {min: 2}}, {env: p2, size: {min: 3}}]",
	"broken/c.yaml":       "a: [",
}

type fakeRepository struct{ setting string }

func (fakeRepository) CheckSource(url, _ string, _ []string) error {
	if url != "" {
		return errors.New("another repository")
	}
	return nil
}

func (fakeRepository) ListFiles(dir string) (files []string, _ error) {
	for name := range testFiles {
		if dir == "." || strings.HasPrefix(name, dir+"/") {
			files = append(files, name)
		}
	}
	return files, nil
}

func (fakeRepository) ReadFile(name string) (lang.Value, error) {
	return lang.NewString(testFiles[name]), nil
}

func (fakeRepository) ReadSource(diag.Position) []byte { return nil }

func (r fakeRepository) IsEnabled(key string) bool { return key == r.setting }

func (fakeRepository) ListClusters() []Cluster {
	labels := lang.Value{}.With("env", lang.NewString("dev"))
	return []Cluster{{Name: "Edge_1", Server: "https://edge.example", Metadata: lang.Value{}.With("labels", labels)}}
}

func parseValue(t *testing.T, text string) lang.Value {
	t.Helper()
	documents, err := yaml.Parse("set.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return documents[0]
}

type expandCase struct {
	title, generator, name, setting string
	// want has the names of the Applications, and problem a part of the only problem.
	want, problem string
}

const oneElement = `list: {elements: [{a: b}]}`

func (c expandCase) format(isGo bool) string {
	return fmt.Sprintf("spec: {goTemplate: %t, goTemplateOptions: [missingkey=error], generators: [{%s}], template: {metadata: {name: %q}}}", isGo, c.generator, c.name)
}

func (c expandCase) run(t *testing.T, isGo bool) {
	t.Run(c.title, func(t *testing.T) {
		applications, problems := Expand(parseValue(t, c.format(isGo)), fakeRepository{c.setting})
		var names []string
		for _, a := range applications {
			names = append(names, a.Get("metadata", "name").Text)
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}

		isReported := len(problems) == 1 && strings.Contains(problems[0].Message, c.problem)
		if c.problem == "" && len(problems) > 0 || c.problem != "" && !isReported {
			t.Errorf("got the problems %v, want %q", problems, c.problem)
		}
	})
}

var defaultCases = []expandCase{
	{title: "list", generator: `list: {elements: [{a: b, values: {c: d}}], elementsYaml: "- a: e"}`, name: "{{ a }}{{values.c}}", want: "bd e{{values.c}}"},
	{title: "number", generator: `list: {elements: [{a: 1}]}`, problem: "a is not a string"},
	{title: "duplicate", generator: `list: {elements: [{a: b}, {a: c}]}`, name: "x", want: "x", problem: "two Applications named x"},
	{title: "directories", generator: `git: {directories: [{path: apps/old, exclude: true}, {path: apps/*}]}`, name: "{{path[0]}}-{{path.basenameNormalized}}", want: "apps-a-b apps-web"},
	{title: "hidden", generator: `git: {directories: [{path: apps/.*}]}`, setting: keyHiddenDirectories, name: "{{path}}", want: "apps/.hidden"},
	{title: "star crosses directories", generator: `git: {files: [{path: envs/*/c.yaml}], pathParamPrefix: p, values: {v: "{{p.path.basename}}"}}`, name: "{{values.v}}{{size.min}}", want: "dev1 prod2 prod3"},
	{title: "new globbing", generator: `git: {files: [{path: envs/**/c.yaml}, {path: envs/*/c.yaml, exclude: true}]}`, setting: keyNewGlobbing, name: "{{env}}", want: "top p1 p2"},
	{title: "broken file", generator: `git: {files: [{path: broken/*}]}`, problem: "cannot parse"},
	{title: "foreign", generator: `git: {repoURL: other, files: [{path: broken/*}]}`, problem: "not followed: another repository"},
	{title: "clusters", generator: `clusters: {}`, name: "{{nameNormalized}}", want: "edge-1 in-cluster"},
	{title: "post selector", generator: `clusters: {}, selector: {matchExpressions: [{key: server, operator: NotIn, values: ["https://edge.example"]}]}`, name: "{{name}}", want: "in-cluster"},
	{title: "dependent matrix", generator: `matrix: {generators: [{git: {files: [{path: envs/*}]}}, {clusters: {selector: {matchLabels: {env: "{{env}}"}}}}]}`, name: "{{env}}{{name}}", want: "devEdge_1"},
	{title: "matrix conflict", generator: `matrix: {generators: [{` + oneElement + `}, {list: {elements: [{a: c}]}}]}`, problem: `a is both "b" and "c"`},
	{title: "nested", generator: `merge: {mergeKeys: [name], generators: [{matrix: {generators: [{clusters: {}}, {` + oneElement + `}]}}, {list: {elements: [{name: in-cluster, a: c}, {name: other, a: d}]}}]}`, name: "{{a}}", want: "b c"},
	{title: "merge key twice", generator: `merge: {mergeKeys: [a], generators: [{clusters: {}}, {` + oneElement + `}]}`, problem: "have the merge key"},
	{title: "unknown override", generator: `merge: {mergeKeys: [a], generators: [{` + oneElement + `}, {plugin: {}}]}`, problem: "not followed: its plugin generator"},
}

var goCases = []expandCase{
	{title: "path", generator: `git: {files: [{path: envs/dev/c.yaml}], pathParamPrefix: p}`, name: "{{index .p.path.segments 1}}/{{.p.path.filename}}", want: "dev/c.yaml"},
	{title: "elementsYaml", generator: `matrix: {generators: [{git: {files: [{path: envs/dev/*}]}}, {list: {elementsYaml: "{{toJson .apps}}"}}]}`, name: "{{.env}}-{{.app}}", want: "dev-a dev-b"},
	{title: "values of either generator", generator: `matrix: {generators: [{` + oneElement + `}, {clusters: {values: {p: "{{.a}}", q: "{{.name}}"}}}]}`, name: "{{.values.p}}{{.values.q}}", want: "bEdge_1 bin-cluster"},
	{title: "first of a matrix wins", generator: `matrix: {generators: [{list: {elements: [{o: {a: 1}}]}}, {list: {elements: [{o: {a: 2, b: 3}}]}}]}`, name: "{{.o.a}}{{.o.b}}", want: "13"},
	{title: "last of a merge wins", generator: `merge: {mergeKeys: [k], generators: [{list: {elements: [{k: 1, o: {a: true, b: 3}}]}}, {list: {elements: [{k: 1, o: {a: false}}]}}]}`, name: "{{.o.a}}{{.o.b}}", want: "false3"},
	{title: "merge into strings", generator: `merge: {mergeKeys: [name], generators: [{clusters: {values: {k: x}}}, {list: {elements: [{name: in-cluster, values: {k: z}}]}}]}`, problem: "cannot be merged"},
	{title: "flat list", generator: `clusters: {flatList: true}`, name: "{{len .clusters}}", want: "2"},
	{title: "functions", generator: oneElement, name: `{{slugify 9 "Feat/a..b long"}} {{slugify 3 false "abcd"}} {{fromYaml "{z: 1, c: 2}" | keys | join "+"}} {{toYaml .}} {{printf "%03d" 1}}`, want: "feat-a-b abc c+z a: b 001"},
	{title: "no value", generator: oneElement, name: `{{index . "c"}}{{index . "c" | default "d"}}`, want: "<no value>d"},
	{title: "missing key", generator: oneElement, name: "{{.c}}", problem: `fails: at <.c>: map has no entry for key "c"`},
	{title: "environment", generator: oneElement, name: `{{env "NAME"}}`, problem: `"env" not defined`},
	{title: "clock", generator: oneElement, name: `{{now | date "2006"}}`, problem: "not followed: its template calls now"},
}

func TestDefaultTemplates(t *testing.T) {
	for _, c := range defaultCases {
		c.run(t, false)
	}
}

func TestGoTemplates(t *testing.T) {
	for _, c := range goCases {
		c.run(t, true)
	}
	if listFunctions()["getHostByName"] != nil {
		t.Error("templates can look up hosts")
	}
}

func TestWorkIsBounded(t *testing.T) {
	for title, text := range map[string]string{
		"loop":     `{{range 1000000000}}{{end}}`,
		"repeat":   `{{repeat 300000000 "a" | len}}`,
		"until":    `{{until 10000000 | len}}`,
		"doubling": `{{$s := "a"}}{{range 28}}{{$s = print $s $s}}{{end}}`,
		"cycle":    `{{set . "self" .}}`,
	} {
		expandCase{title: title, generator: oneElement, name: text, problem: "limit on work"}.run(t, true)
	}
}

func TestGeneratorTemplateAndPatch(t *testing.T) {
	applications, problems := Expand(parseValue(t, `metadata: {namespace: argocd}
spec:
  goTemplate: true
  generators:
  - list: {elements: [{a: b}], template: {metadata: {}, spec: {project: "", source: {repoURL: "", path: "own/{{.a}}"}}}}
  template:
    metadata: {name: x, namespace: other, labels: {"{{.a}}": c, gone: d}}
    spec: {project: p, source: {repoURL: url, path: shared, helm: {valueFiles: [old]}}}
  templatePatch: |
    metadata: {labels: {gone: null}, finalizers: [own]}
    spec: {project: q, source: {helm: {valueFiles: [{{.a}}]}}}
`), fakeRepository{})
	if len(problems) > 0 {
		t.Fatal(problems)
	}

	want := parseValue(t, `apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: x, namespace: argocd, labels: {b: c}, finalizers: [own, resources-finalizer.argocd.argoproj.io]}
spec: {project: p, source: {repoURL: url, path: own/b, helm: {valueFiles: [b]}}}
`).AppendJSON(nil)
	if got := applications[0].AppendJSON(nil); string(got) != string(want) {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if pos := applications[0].Get("spec", "source", "path").Pos; pos.Line != 5 {
		t.Errorf("the path is at %v, want line 5", pos)
	}
}

func FuzzExpand(f *testing.F) {
	for _, c := range defaultCases {
		f.Add(c.format(false))
	}
	for _, c := range goCases {
		f.Add(c.format(true))
	}

	f.Fuzz(func(t *testing.T, text string) {
		sets, _, _ := yaml.ParseValues("set.yaml", []byte(text))
		for _, set := range sets {
			first, _ := Expand(set, fakeRepository{})
			second, _ := Expand(set, fakeRepository{})
			if fmt.Sprint(first) != fmt.Sprint(second) {
				t.Errorf("two runs differ:\n%v\n%v", first, second)
			}
		}
	})
}
