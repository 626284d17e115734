package project_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// generatedProject has files and inputs of which only some have an effect.
type generatedProject struct {
	files map[string]string
	// optional are the files that can be deleted without breaking an import of an entry.
	optional []string
}

// generateProject writes each input on a line of its own, with a value that starts with "value".
func generateProject(random *rand.Rand) generatedProject {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	writeInputs := func(indent string, names ...string) string {
		text := indent + "inputs:\n"
		for _, name := range names {
			if random.IntN(2) == 0 {
				text += fmt.Sprintf("%s  %s: value%d\n", indent, name, random.Uint32())
			}
		}
		return text + indent + "  fixed: x\n"
	}

	settings := writeInputs("", "a", "b") + "units:\n"
	settings += "  web:\n    entry: web\n" + writeInputs("    ", "a", "b")
	settings += "  api:\n    entry: api\n" + writeInputs("    ", "a")
	settings += "environments:\n"
	settings += "  dev:\n" + pick("", "    units: [web]\n") + writeInputs("    ", "a", "b") + "      debug: true\n"
	settings += "  prod:\n" + writeInputs("    ", "a", "b")

	const document = `{apiVersion: "v1", kind: "ConfigMap", metadata: {name: "%s"}, data: {%s}}`
	p := generatedProject{files: map[string]string{
		"writ.yaml":          settings,
		"cue.mod/module.cue": "module: \"example.com/m@v0\"\nlanguage: version: \"v0.16.0\"\n",
		"web/web.cue": "package web\n_a: *\"\" | string @tag(a)\n_b: *\"\" | string @tag(b)\n_fixed: string @tag(fixed)\n" +
			"_debug: *\"\" | string @tag(debug)\nweb: " + fmt.Sprintf(document, "web", "debug: _debug, "+pick("a: _a", "b: _b", "a: _a, b: _b")),
	}}

	for i := range 4 {
		name := fmt.Sprintf("%spart%d.cue", pick("web/", "web/", "web/", "web/_", "web/sub/", ""), i)
		attribute := pick("", "", "@if(debug)\n", "@if(!debug)\n", "@if(prod)\n", "@if(debug && prod)\n", "@ignore()\n")
		clause := pick("package web\n", "package web\n", "package web\n", "")
		p.files[name] = attribute + clause + fmt.Sprintf("part%d: "+document, i, fmt.Sprint("part", i), "")
		p.optional = append(p.optional, name)
	}

	data := pick("a: a", "a: ''")
	for i := range 2 {
		name := fmt.Sprintf("%spart%d.libsonnet", pick("api/", "api/sub/", "lib/"), i)
		p.files[name] = "'text'"
		p.optional = append(p.optional, name)
		if random.IntN(2) == 0 {
			data += fmt.Sprintf(", part%d: import '../%s'", i, name)
		}
	}
	p.files["api/main.jsonnet"] = "function(fixed, a='') " + fmt.Sprintf(document, "api", data)
	return p
}

func writeProject(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// renderProject returns the documents of all environments, or "" if the project fails.
func renderProject(t *testing.T, files map[string]string) string {
	config := project.Config{Path: writeProject(t, files), Mode: project.SkipChecks,
		DefaultToAll: true}
	result, err := project.Load(t.Context(), config)
	if err != nil {
		return ""
	}

	var text strings.Builder
	for _, e := range result.Environments {
		for _, d := range e.Documents {
			fmt.Fprintf(&text, "%s %s\n", e.Spec.Name, d.Object.JSON())
		}
	}
	return text.String()
}

// listIneffective returns the files, and the lines of writ.yaml, that writ check reports.
func listIneffective(t *testing.T, files map[string]string, path string) (places []string) {
	t.Chdir(writeProject(t, files))
	config := project.Config{Path: path,
		DefaultToAll: true}
	targetOf := func(render.Environment) (check.Target, error) { return check.Kubernetes, nil }
	report, err := project.ReportPaths(t.Context(), config, project.ReportOptions{TargetOf: targetOf})
	if err != nil {
		t.Fatal(err)
	}

	for _, f := range report.Findings {
		if f.Code == "UnreadFile" {
			places = append(places, f.Pos.File)
		} else if f.Code == "UnusedInput" && !strings.Contains(f.Message, "fixed") {
			places = append(places, fmt.Sprint("line ", f.Pos.Line))
		}
	}
	slices.Sort(places)
	return places
}

// A file or input is reported exactly if deleting or changing it changes no document.
func TestReportsWhatHasNoEffect(t *testing.T) {
	tried, reported := 0, 0
	for seed := range uint64(8) {
		p := generateProject(rand.New(rand.NewPCG(seed, 1)))
		original := renderProject(t, p.files)
		if original == "" {
			t.Fatalf("seed %d does not render: %v", seed, p.files)
		}

		variants := map[string]map[string]string{}
		for _, name := range p.optional {
			variants[name] = maps.Clone(p.files)
			delete(variants[name], name)
		}

		lines := strings.Split(p.files["writ.yaml"], "\n")
		for i, line := range lines {
			if strings.Contains(line, ": value") {
				files := maps.Clone(p.files)
				files["writ.yaml"] = strings.Replace(files["writ.yaml"], line, line+"changed", 1)
				variants[fmt.Sprint("line ", i+1)] = files
			}
		}

		var want []string
		for _, place := range slices.Sorted(maps.Keys(variants)) {
			if renderProject(t, variants[place]) == original {
				want = append(want, place)
			}
		}
		tried += len(variants)
		reported += len(want)

		for _, path := range []string{".", "./..."} {
			if got := listIneffective(t, p.files, path); !slices.Equal(got, want) {
				t.Errorf("seed %d: check %s reports %q, want %q, in %v", seed, path, got, want, p.files)
			}
		}
	}

	if reported < tried/4 || reported > tried*3/4 {
		t.Errorf("%d of %d files and inputs have no effect, so the generator is too one-sided", reported, tried)
	}
}
