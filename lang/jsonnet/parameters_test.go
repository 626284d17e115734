package jsonnet_test

import (
	"slices"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/jsonnet"
)

func TestParametersComeFromValue(t *testing.T) {
	const prelude = "local web(db='dev') = { db: db }, other(size) = {}, flavor = std.extVar('flavor');\n"

	for _, source := range []string{
		"{ web: web }[flavor]",
		"[other, web][1]",
		"if flavor == 'other' then other else web",
		"std.get({ web: web }, flavor)",
		"std.foldl(function(f, g) g, [web], other)",
		"local pick(x=1 + 1) = [web][0]; pick() tailstrict", // only go-jsonnet evaluates this
	} {
		t.Run(source, func(t *testing.T) {
			p := newProgram(prelude + source)
			p.Offers = map[string]string{"flavor": "web", "db": "prod", "unused": "x"}
			requireOutcome(t, p, `{"db":"prod"}`)

			outline, err := new(jsonnet.Outliner).Outline(p)
			if err != nil || !outline.Any && !slices.Contains(outline.Inputs, "db") {
				t.Errorf("got the outline %+v, %v, want it to allow db", outline, err)
			}

			p.Expression = "$.db"
			requireOutcome(t, p, `"prod"`)
		})
	}
}

func TestInputErrorsComeFromValue(t *testing.T) {
	for source, want := range map[string]string{
		"[function(db, size) {}][0]":                `needs the input "size"`,
		"if false then function(db) {} else {}":     `input "db"`,
		"[function(db) {}][error 'the real cause']": "the real cause",
	} {
		p := newProgram(source)
		p.Inputs = map[string]string{"db": "prod"}
		requireOutcome(t, p, want)
	}
}

func TestExpressionCallsProgramWithoutParameters(t *testing.T) {
	p := newProgram("function() { a: 'called' }")
	p.Expression = "$.a"
	requireOutcome(t, p, `"called"`)
}

func TestFindingParametersTracesOnce(t *testing.T) {
	traces := 0
	p := newProgram("std.trace('hello', function(db='dev') db)")
	p.Trace = func(lang.Trace) { traces++ }

	_, err := jsonnet.Evaluator{}.Eval(t.Context(), p)
	if err != nil || traces != 1 {
		t.Errorf("got %d traces, %v, want one", traces, err)
	}
}

func TestExpressionFindsProgramInDirectory(t *testing.T) {
	files := fstest.MapFS{"app/main.jsonnet": {Data: []byte("[function(db) { db: db }][0]")}}
	p := lang.Program{FS: files, Entry: "app", Inputs: map[string]string{"db": "prod"}, Expression: "$.db"}
	requireOutcome(t, p, `"prod"`)
}
