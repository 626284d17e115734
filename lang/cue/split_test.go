package cue_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/langtest"
	"github.com/writ-dev/writ/lang/split"
	"github.com/writ-dev/writ/nodeagent/testenv"
	"github.com/writ-dev/writ/stdlib"
)

func newSingleFile(source string) lang.Program {
	if strings.Contains(source, "app.#") {
		source = "import \"writ.dev/app\"\n" + source
	}
	return lang.Program{FS: fstest.MapFS{"a.cue": {Data: []byte("package p\n" + source)}}, Entry: ".", Library: stdlib.FS()}
}

func TestSplitCases(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	e := &split.Evaluator{Backend: &cue.Splitter{}, Cache: &split.Cache{}, Whole: cue.Evaluator{}}
	langtest.Run(t, e, "testdata/*.txtar")
}

func TestSplitEvaluatesOnlyChanges(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	const chain = `apps: [N=string]: app.#App & {name: N}
apps: a: {
	image: "a:1"
	ports: http: port: 81
}
apps: b: {image: "b:1", ports: http: port: 82, dependencies: d: service: apps.a.address.http}
apps: c: {image: "c:1", ports: http: port: 83, dependencies: d: service: apps.b.address.http}
`
	for _, c := range []struct {
		name, source, old, with string
		want                    int
	}{
		{"a field", "a: 1\nb: 2\nc: a", "2", "3", 1},
		{"its users", "a: 1\nb: 2\nc: a", "1", "3", 2},
		{"a comment moves all", "a: x: 1\nb: a", "a:", "// note\n\na:", 0},
		{"one setting", "_s: {\n\ta: 1\n\tb: 2\n}\na: _s.a\nb: _s.b", "1", "3", 2},
		{"a pattern", "[string]: <5\na: 1\nb: 2\n_c: 3", "5", "6", 3},
		{"a condition", "_on: true\nif _on {a: 1}\nb: 2\nc: 3", "true", "false", 3},
		{"an option that no other app reads", chain, "a:1", "a:2", 1},
		{"an address", chain, "81", "91", 2},
		{"a new app", chain, "apps: b:", "apps: d: image: \"d:1\"\napps: b:", 2},
		{
			"a field that another part starts to read",
			"web: {app.#Worker, name: \"w\", image: \"w:1\", team: \"t\"}\nowner: \"t\"", `owner: "t"`, "owner: web.team", 2,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			backend := &countingBackend{isAlone: true}
			e := &split.Evaluator{Backend: backend, Cache: &split.Cache{}}

			for _, source := range []string{c.source, strings.Replace(c.source, c.old, c.with, 1)} {
				backend.evaluated = 0
				if got := compareWithWhole(t.Context(), e, newSingleFile(source)); got.difference != "" || got.Parts == 0 {
					t.Fatalf("%s\n%s", got.Summary, got.difference)
				}
			}
			if backend.evaluated != c.want {
				t.Errorf("evaluated %d parts after the edit, want %d", backend.evaluated, c.want)
			}
		})
	}
}

func TestSplitObstacles(t *testing.T) {
	for source, want := range map[string]string{
		"a: 1\nb: 2\n*{c: 1} | {}":                         "evaluated whole: a.cue:4:1: this embedded",
		"a: 1\nb: 2\n_m\n_m: {a: _, c: a}":                 "evaluated whole: a.cue:4:1: this embedded",
		"a: 1\nb: 2\nfor k in [\"c\"] {(k): 1}":            "evaluated in 2 parts: a.cue:4:1: the fields that this loop generates are one part",
		"a: 1\nall: {[string]: {}, b: {}}\nall: *{} | 1":   "evaluated in 2 parts: a.cue:4:6: all is one part, because",
		"a: #T\nb: 1\n_c: _d.y\n_d: #T\n#T: x: 1":          "evaluated whole: a.cue:4:8: the order of evaluation",
		"a: 1\nb: 2\n\"e\u0301\": 1\n\"\u00e9\": int":      "evaluated whole: a.cue:4:1: this kind of label",
		"a: 1\nb: 2\nif a > b {error(\"a is too large\")}": "evaluated in 2 parts",
	} {
		e := &split.Evaluator{Backend: &countingBackend{isAlone: true}, Cache: &split.Cache{}}
		got := compareWithWhole(t.Context(), e, newSingleFile(source))
		if got.difference != "" || !strings.HasPrefix(got.Summary.String(), want) {
			t.Errorf("%s\ngot %q, want %q\n%s", source, got.Summary, want, got.difference)
		}
	}
}

// In these packages, the order of evaluation shows.
func TestSplitKeepsOrder(t *testing.T) {
	for _, source := range []string{
		`first: web.documents.deployment
web: app.#Worker & {name: "web", image: "web:1"}`,

		`names: [for k, _ in apps {k}]
apps: d: _
apps: [string]: #T
#T: x: *1 | int`,

		`_first: #T
apps: d: _
names: [for k, _ in apps {k}]
apps: [string]: #T
#T: x: *1 | int`,

		`for k, v in apps {sums: (k): v.x}
#T: {x: *1 | int, w?: int, tags: [string]: int}
if teams.b.w == _|_ {#T: tags: k: 1}
apps: {if teams.c.x > 1 {e: {}}}
teams: {[string]: #T, a: {}, b: {}, c: {}}`,
	} {
		e := &split.Evaluator{Backend: &countingBackend{isAlone: true}, Cache: &split.Cache{}}
		if got := compareWithWhole(t.Context(), e, newSingleFile(source)); got.difference != "" {
			t.Errorf("%s\n%s", source, got.difference)
		}
	}
}

func TestReferenceToStructIsNoReadOfItsFirstField(t *testing.T) {
	p := newSingleFile(`web: {app.#Worker, _sizes, name: "w", image: "w:1"}
_sizes: replica: 2`)

	result, err := cue.Evaluator{}.Eval(t.Context(), p)
	if err != nil || !strings.Contains(result.Warnings.Error(), "replica is not an option") {
		t.Errorf("got no warning about replica; error: %v", err)
	}
}

func repeatField(format string, n int) string {
	var source strings.Builder
	for i := range n {
		fmt.Fprintf(&source, format+"\n", i)
	}
	return source.String()
}

// Each batch evaluates again what its parts share.
func TestSplitEnlargesBatchesThatShareMuch(t *testing.T) {
	source := "import \"list\"\n_all: [for i in list.Range(0, 3000, 1) {a: b: i}]\n" + repeatField("f%d: _all[%[1]d]", 200)

	backend := &countingBackend{}
	got := compareWithWhole(t.Context(), &split.Evaluator{Backend: backend, Cache: &split.Cache{}}, newSingleFile(source))
	if got.difference != "" || got.Parts == 0 || backend.batches > 3 {
		t.Errorf("%s, in %d batches; want at most 3\n%s", got.Summary, backend.batches, got.difference)
	}
}

func TestSplitFailsFastAndKeepsGoodResults(t *testing.T) {
	backend := &countingBackend{}
	e := &split.Evaluator{Backend: backend, Cache: &split.Cache{}, FailFast: true}

	for _, step := range []struct {
		shared      string
		isValid     bool
		least, most int
	}{
		{"int", true, 200, 202},
		{"string", false, 1, 100},
		{"bool", false, 1, 100},
		{"int", true, 0, 0},
		{"number", true, 200, 202},
		{"int", true, 200, 202}, // it has been trimmed
	} {
		backend.evaluated = 0
		_, _, err := e.EvalParts(t.Context(), newSingleFile("#T: "+step.shared+"\n"+repeatField("f%d: #T & 1", 200)))
		e.Cache.Trim()

		if (err == nil) != step.isValid || backend.evaluated < step.least || backend.evaluated > step.most {
			t.Errorf("%+v: evaluated %d parts, error: %v", step, backend.evaluated, err)
		}
	}
}

func TestSplitNoticesChangedFiles(t *testing.T) {
	plan, err := new(cue.Splitter).Plan(t.Context(), newSingleFile("a: 1\nb: 2"))
	if err != nil {
		t.Fatal(err)
	}

	outcome, err := new(cue.Splitter).Evaluate(t.Context(), newSingleFile("a: 3\nb: 2"), split.Batch{State: plan.State, Parts: []int{1}})
	if err != nil || len(outcome.Results) > 0 || outcome.Obstacle.Text == "" {
		t.Errorf("got %+v and %v, want an obstacle", outcome, err)
	}
}

func FuzzSplit(f *testing.F) {
	f.Add("a: x: 1\nb: a.x\nif b > 0 {c: {a, y: 2}}", "a: x: 2\n\nb: a.x")
	f.Add("apps: [N=string]: {name: N}\napps: {a: {}, b: {peer: a.name}}", "let l = 1\nX=\"a-b\": l\nc: X")

	f.Fuzz(func(t *testing.T, first, second string) {
		var splitter cue.Splitter
		for _, source := range []string{first, second} {
			plan, _ := splitter.Plan(t.Context(), newSingleFile(source))
			if obstacle := cmp.Or(plan, &split.Plan{}).Obstacle.Text; strings.Contains(obstacle, "runtime error") {
				t.Error(obstacle)
			}
		}
	})
}
