package cue_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/internal/langtest"
	"github.com/writ-dev/writ/lang/split"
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

// tableLayouts are ways to take versions from a table. app and entry are repeated for each app.
var tableLayouts = []struct{ name, shared, app, entry string }{
	{"a pattern", "apps: [N=string]: image: _t[N]", "apps: s%d: port: 1", `_t: s%d: "s%[1]d:1"`},
	{"a sibling", "apps: [N=string]: {name: N, image: _t[name]}", "apps: s%d: port: 1", `_t: s%d: "s%[1]d:1"`},
	{"a record", `apps: [N=string]: image: "r/\(_t[N].image)"`, "apps: s%d: port: 1", `_t: s%d: image: "s%[1]d:1"`},
	{"two levels", "apps: [string]: [N=string]: image: _t[N]", "apps: team: s%d: port: 1", `_t: s%d: "s%[1]d:1"`},
	{"a definition", "#S: {name: string, image: _t[name]}", `s%d: #S & {name: "s%[1]d"}`, `_t: s%d: "s%[1]d:1"`},
	{"a definition in a pattern", "#S: {name: string, image: _t[name]}\napps: [N=string]: #S & {name: N}", "apps: s%d: {}", `_t: s%d: "s%[1]d:1"`},
	{"an input", "_env: string @tag(env)\napps: [N=string]: image: _t[_env][N]", "apps: s%d: port: 1", `_t: dev: s%d: "s%[1]d:1"`},
	{"a loop", "for n, i in _t {apps: (n): image: i}", "// %d", `_t: s%d: "s%[1]d:1"`},
	{"a loop at the top", `for n, i in _t {"\(n)-app": image: i}`, "// %d", `_t: s%d: "s%[1]d:1"`},
	{"a loop with a condition", "apps: {for n, s in _t if s.on {(n): image: s.image}}", "// %d", `_t: s%d: {on: true, image: "s%[1]d:1"}`},
	{"a loop and a second table", "for n, _ in _names {apps: (n): image: _t[n]}", "_names: s%d: true", `_t: s%d: "s%[1]d:1"`},
	{"a loop over a list", "for s in _t {apps: (s.name): image: s.image}\n_t: [", "// %d", `{name: "s%d", image: "s%[1]d:1"},`},
	{"YAML", "_t: _ @embed(file=t.yaml)\napps: [N=string]: image: _t[N]", "apps: s%d: port: 1", `s%d: "s%[1]d:1"`},
	{"TOML", "_t: _ @embed(file=t.toml)\napps: [N=string]: image: _t[N]", "apps: s%d: port: 1", `s%d = "s%[1]d:1"`},
	{"a loop over YAML", "_t: _ @embed(file=t.yaml)\nfor s in _t {apps: (s.name): image: s.image}", "// %d", `- {name: s%d, image: "s%[1]d:1"}`},
}

func TestSplitReadsOneEntryOfATable(t *testing.T) {
	const apps = 60

	for _, layout := range tableLayouts {
		t.Run(layout.name, func(t *testing.T) {
			newProgram := func(table string) lang.Program {
				source := "@extern(embed)\npackage p\n" + repeatField(layout.app, apps) + layout.shared + "\n"
				switch {
				case strings.HasSuffix(layout.shared, "["):
					source += table + "]\n"
				case !strings.Contains(layout.shared, "@embed"):
					source += table
				}

				files := fstest.MapFS{
					"cue.mod/module.cue": {Data: []byte(`module: "example.test", language: version: "v0.17.0"`)},
					"a.cue":              {Data: []byte(source)},
					"t.yaml":             {Data: []byte(table)},
					"t.toml":             {Data: []byte(table)},
				}
				return lang.Program{FS: files, Entry: ".", Offers: map[string]string{"env": "dev"}}
			}

			backend := &countingBackend{}
			e := &split.Evaluator{Backend: backend, Cache: &split.Cache{}}
			table := repeatField(layout.entry, apps)

			// The second state edits an entry, and moves the entries after it.
			edited := strings.Replace(strings.Replace(table, "s7:1", "s7:2", 1), "\n", "\n\n", 1)
			for _, text := range []string{table, edited} {
				backend.evaluated = 0
				got := compareWithWhole(t.Context(), e, newProgram(text))
				if got.difference != "" || got.Parts < apps || got.Obstacle.Text != "" {
					t.Fatalf("%s\n%s", got.Summary, got.difference)
				}
			}

			if backend.evaluated > 5 {
				t.Errorf("evaluated %d parts after the edit, want at most 5", backend.evaluated)
			}
		})
	}
}

// The container of the apps needs the whole table, but the same batch must not generate them.
func TestSplitGeneratesOnlyWantedMembers(t *testing.T) {
	const loop = "import \"list\"\nfor n, i in _t {apps: (n): {image: i, ballast: [for j in list.Range(0, 100, 1) {j}]}}\n"
	p := newSingleFile(loop + repeatField(`_t: s%d: "x"`, 200))

	var splitter cue.Splitter
	plan, err := splitter.Plan(t.Context(), p)
	if err != nil || len(plan.Parts) < 200 {
		t.Fatalf("got %+v and %v, want a part for each app", plan, err)
	}

	outcome, err := splitter.Evaluate(t.Context(), p, split.Batch{State: plan.State, Parts: []int{0, 100}})
	if err != nil || len(outcome.Results) != 2 || outcome.Overhead > 0.5 {
		t.Errorf("got %d results, overhead %.1f and error %v; want 2 results and little overhead", len(outcome.Results), outcome.Overhead, err)
	}
}

func TestSplitNamesWhatReadsAWholeTable(t *testing.T) {
	table := repeatField(`_t: s%d: "x"`, 30)

	for source, want := range map[string]string{
		"_all: {for n, i in _t {(n): i}}\nfor n, i in _all {apps: (n): image: i}": "a.cue:3:1: the fields that this loop generates are one part, because the entries of its table are computed",
		"_l: [\"a\"]\nfor i, n in _l {apps: (n): index: i}":                       "a.cue:3:1: the fields that this loop generates are one part, because it uses the index of a list",
		"_p: *\"a\" | string\nfor n, i in _t {apps: (_p + n): image: i}":          "a.cue:3:1: the fields that this loop generates are one part, because their names are not written in its table",
		"apps: [string]: {name: *\"s1\" | string, image: _t[name]}\napps: c: {}":  "a.cue:2:50: each use of this index reads all of _t",
	} {
		e := &split.Evaluator{Backend: &cue.Splitter{}, Cache: &split.Cache{}}
		got := compareWithWhole(t.Context(), e, newSingleFile(source+"\na: 1\nb: 2\n"+table))
		if got.difference != "" || !strings.Contains(got.Summary.String(), want) {
			t.Errorf("%s\ngot %q, want %q\n%s", source, got.Summary, want, got.difference)
		}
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
	const inParts = "evaluated in "

	for _, c := range []struct{ name, want, source string }{
		{"a reference precedes its app", inParts, `first: web.documents.deployment
web: app.#Worker & {name: "web", image: "web:1"}`},

		{"a loop precedes its struct", inParts, `names: [for k, _ in apps {k}]
apps: d: _
apps: [string]: #T
#T: x: *1 | int`},

		{"a loop leaves a cycle error", "evaluated whole: the order of evaluation decides whether it has a cycle", `_first: #T
apps: d: _
names: [for k, _ in apps {k}]
apps: [string]: #T
#T: x: *1 | int`},

		{"comprehensions read each other", inParts, `for k, v in apps {sums: (k): v.x}
#T: {x: *1 | int, w?: int, tags: [string]: int}
if teams.b.w == _|_ {#T: tags: k: 1}
apps: {if teams.c.x > 1 {e: {}}}
teams: {[string]: #T, a: {}, b: {}, c: {}}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := &split.Evaluator{Backend: &countingBackend{isAlone: true}, Cache: &split.Cache{}}

			got := compareWithWhole(t.Context(), e, newSingleFile(c.source))
			if got.difference != "" || !strings.HasPrefix(got.Summary.String(), c.want) {
				t.Errorf("got %q, want %q\n%s", got.Summary, c.want, got.difference)
			}
		})
	}
}

// With only its first declaration, the pruned struct would be the definition itself.
func TestPrunedExplanationNamesTheDefinition(t *testing.T) {
	p := newSingleFile("#T: {x: *1 | int, z: *x | int, w?: int}\na: #T\na: {w: 2}\nb: a.z")
	p.Explain = []string{".b"}

	want, wantErr := cue.Evaluator{}.Eval(t.Context(), p)
	p.OnlyExplained = true
	got, gotErr := cue.Evaluator{}.Eval(t.Context(), p)
	if err := cmp.Or(wantErr, gotErr); err != nil {
		t.Fatal(err)
	}

	if difference := gocmp.Diff(want.Explained, got.Explained); difference != "" {
		t.Error(difference)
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
