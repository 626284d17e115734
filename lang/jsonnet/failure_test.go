package jsonnet_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/internal/fallback"
	"github.com/writ-dev/writ/lang/jsonnet"
)

func TestErrorsNeedNoSecondEvaluation(t *testing.T) {
	for _, mistake := range []string{
		"{}.a", "x.a", "[x][1]", "x + {}", "x / 0", "x % 0", "x()", "f()", "f(y=1)", "f", "if x then 1",
		"error 'no'", "assert x > 1; x", "{ assert false }", "{ a: x } + { a+: [] }", "[y for y in x]",
		"{ [y]: 1 for y in ['a', 'a'] }", "import 'missing'", "importstr 'missing'", "std.extVar('missing')",
		"'%d' % 'x'", "std.parseInt('x')", "std.parseJson('{')", "std.join(',', [x])", "std.length(x)",
		"std.objectFields(x)", "std.map(f, x)", "std.native('parseYaml')('[')",
	} {
		t.Run(mistake, func(t *testing.T) {
			ctx, _ := fallback.Watch(t.Context(), func(diag.List) { t.Error("go-jsonnet repeats the evaluation") })
			p := newProgram("local f(x) = " + mistake + ";\n{ a: [{ b: 1 }], list: [0, { item: f(1) }] }")
			_, got := jsonnet.Evaluator{}.Eval(ctx, p)

			p.Settings.ReferenceJsonnet = true
			_, want := jsonnet.Evaluator{}.Eval(t.Context(), p)

			if diff := cmp.Diff(want, got); diff != "" || got == nil {
				t.Errorf("got %v (-go-jsonnet +engine):\n%s", got, diff)
			}
		})
	}
}
