package cue_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/stdlib"
)

// layerForms are the ways to put a default (the second argument) on top of a lower layer.
// They make CUE meet the disjunctions in different orders.
var layerForms = []string{
	"#S: %s & {replicas: %s}",
	"#S: {replicas: %[2]s} & %[1]s",
	"#S: {%s, replicas: %s}",
	"#S: %s & {replicas: _a, replicas: 1 | 2 | 3 | 4}\n_a: _b.n\n_b: n: %s",
}

func TestImporterWinsInEveryOrder(t *testing.T) {
	testenv.RequireSuite(t, "slow")

	for _, company := range layerForms {
		for _, team := range layerForms {
			for _, own := range layerForms {
				checkLayerOrder(t, company, team, own)
			}
		}
	}
}

func checkLayerOrder(t *testing.T, company, team, own string) {
	files := fstest.MapFS{"cue.mod/module.cue": {Data: []byte(`module: "x.test", language: version: "v0.17.0"`)}}
	addFile := func(name string, lines ...string) {
		files[name] = &fstest.MapFile{Data: []byte(strings.Join(lines, "\n"))}
	}

	addFile("company/c.cue", "package company", `import "writ.dev/app"`, fmt.Sprintf(company, "app.#Worker", "*2 | int"))
	addFile("team/t.cue", "package team", `import "x.test/company"`, fmt.Sprintf(team, "company.#S", "int | *3"))
	addFile("a.cue", "package a", `import "x.test/team"`, fmt.Sprintf(own, "team.#S", "*4 | int"),
		`_named: {name: "a", image: "a:1"}`,
		`let All = [team.#S, #S, #S & {replicas: 2}, #S & {replicas: <4}]`,
		`out: [for s in All {(s & _named).documents.deployment.spec.replicas}]`)

	result, err := cue.Evaluator{}.Eval(t.Context(), lang.Program{FS: files, Entry: ".", Library: stdlib.FS()})
	if err != nil {
		t.Errorf("%q, %q, %q: %v", company, team, own, err)
		return
	}
	if got, want := string(result.Value.AppendJSON(nil)), `{"out":[3,4,2,3]}`; got != want {
		t.Errorf("%q, %q, %q: got %s, want %s", company, team, own, got, want)
	}
}
