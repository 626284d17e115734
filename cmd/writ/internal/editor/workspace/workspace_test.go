package workspace

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cmd/writ/internal/editor/dataflow"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == worker.Argument {
		_ = project.ServeWorker(context.Background())
		return
	}
	os.Exit(m.Run())
}

var testOptions = Options{
	Config: project.Config{
		Selection: project.Selection{DefaultToAll: true},
		Runtime:   project.Runtime{Workers: true},
	},
	Report: project.ReportOptions{TargetOf: func(render.Environment) (check.Target, error) { return check.Kubernetes, nil }},
}

// fixture is a project with its workspace and unsaved buffers.
type fixture struct {
	t         *testing.T
	dir       string
	workspace *Workspace
	buffers   Buffers
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, dir: t.TempDir(), buffers: Buffers{}}
	f.save("writ.yaml", "name: test\n")

	f.workspace = New(testOptions, Subject{Path: f.dir})
	t.Cleanup(f.workspace.Close)
	return f
}

func (f *fixture) resolve(name string) string { return filepath.Join(f.dir, name) }

func (f *fixture) save(name, text string) {
	if err := os.WriteFile(f.resolve(name), []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) edit(name, text string) { f.buffers[f.resolve(name)] = NewText([]byte(text)) }

func (f *fixture) analyze(depth Depth) *Snapshot {
	s, err := f.workspace.Analyze(f.t.Context(), maps.Clone(f.buffers), depth)
	if err != nil {
		f.t.Fatal(err)
	}
	return s
}

// queryAfter puts the cursor behind a part of an open file.
func (f *fixture) queryAfter(name, part string) *Query {
	text := f.buffers[f.resolve(name)]
	cursor := Cursor{File: f.resolve(name), Text: text, Offset: strings.Index(text.String(), part) + len(part)}
	return NewQuery(cursor, f.analyze(Quick), f.buffers, new(dataflow.Cache))
}

func formatFindings(s *Snapshot) (lines []string) {
	for _, f := range s.Findings {
		lines = append(lines, fmt.Sprintf("%s:%d %s stale=%t", filepath.Base(f.Pos.File), f.Pos.Line, f.Path, f.IsStale))
	}
	slices.Sort(lines)
	return lines
}

const configMap = `{
  apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' },
  data: %s,
}
`

// TestEditsEqualFreshAnalysis checks that no memoized result outlives its inputs.
func TestEditsEqualFreshAnalysis(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	versions := map[string][]string{
		"main.jsonnet":   {fmt.Sprintf(configMap, "import 'data.libsonnet'"), fmt.Sprintf(configMap, "(import 'data.libsonnet') + { own: 1 }")},
		"data.libsonnet": {"{ a: 'valid' }", "{ a: 1 }", "\n{ b: true }"},
	}
	names := slices.Sorted(maps.Keys(versions))

	f := newFixture(t)
	for _, name := range names {
		f.save(name, versions[name][0])
	}

	random := rand.New(rand.NewPCG(1, 1))
	outcomes := map[string]bool{}
	for step := range 24 {
		name := names[random.IntN(len(names))]
		text := versions[name][random.IntN(len(versions[name]))]

		depth := Reload
		switch random.IntN(3) {
		case 0:
			f.save(name, text)
		case 1:
			delete(f.buffers, f.resolve(name))
		default:
			f.edit(name, text)
			depth = Quick
		}

		fresh := *f
		fresh.workspace = New(testOptions, Subject{Path: f.dir})
		want := formatFindings(fresh.analyze(Reload))
		fresh.workspace.Close()

		if diff := cmp.Diff(want, formatFindings(f.analyze(depth))); diff != "" {
			t.Fatalf("step %d (-fresh +incremental):\n%s", step, diff)
		}
		outcomes[fmt.Sprint(want)] = true
	}

	if len(outcomes) < 4 {
		t.Errorf("the edits are too simple: they gave only %v", outcomes)
	}
}

func TestFindingsOutliveSyntaxError(t *testing.T) {
	f := newFixture(t)
	invalid := fmt.Sprintf(configMap, "{ a: 1 }")
	f.save("main.jsonnet", invalid)

	for _, step := range []struct {
		text string
		want []string
	}{
		{invalid, []string{"main.jsonnet:3 .data.a stale=false"}},
		{"local ;\n" + invalid, []string{"main.jsonnet:1  stale=false", "main.jsonnet:4 .data.a stale=true"}},
		{fmt.Sprintf(configMap, "{}"), nil},
	} {
		f.edit("main.jsonnet", step.text)
		if diff := cmp.Diff(step.want, formatFindings(f.analyze(Quick))); diff != "" {
			t.Errorf("%s(-want +got):\n%s", step.text, diff)
		}
	}
}

func TestFixResolvesItsFinding(t *testing.T) {
	f := newFixture(t)
	valid := fmt.Sprintf(configMap, "{}")
	misspelt := strings.Replace(valid, " data:", " dtaa:", 1)
	f.save("main.jsonnet", valid)
	f.edit("main.jsonnet", misspelt)

	q := f.queryAfter("main.jsonnet", "dtaa")
	fixes, err := q.ListFixes(t.Context(), 3, 3)
	if err != nil || len(fixes) != 1 {
		t.Fatalf("got fixes %v and error %v, want one fix", fixes, err)
	}

	edit := fixes[0].Edit
	if got := misspelt[:q.Text.Offset(edit.Start)] + edit.Text + misspelt[q.Text.Offset(edit.End):]; got != valid {
		t.Errorf("the fix gives:\n%s", got)
	}
}

func TestCompleteInUnfinishedText(t *testing.T) {
	f := newFixture(t)
	f.edit("app.cue", "package app\n\nimport \"writ.dev/app\"\n\nweb: app.#App & {\n\trepl")

	completions := f.queryAfter("app.cue", "repl").Complete()
	if !slices.ContainsFunc(completions, func(c Completion) bool { return c.Label == "replicas" && c.IsField }) {
		t.Errorf("got %v, want the field replicas", completions)
	}
}

func TestFindSubjects(t *testing.T) {
	f := newFixture(t)
	loose := filepath.Join(t.TempDir(), "data.libsonnet")

	for file, want := range map[string]Subject{
		f.resolve("data.libsonnet"): {Path: f.dir},
		loose:                       {Path: loose, IsLibrary: true},
	} {
		if got := FindSubjects(testOptions, file); !slices.Equal(got, []Subject{want}) {
			t.Errorf("%s: got %v, want %v", file, got, want)
		}
	}
}
