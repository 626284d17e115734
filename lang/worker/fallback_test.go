package worker_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/worker"
)

// costlyPrelude takes gigabytes in go-jsonnet, which flattens a string to compare it.
const costlyPrelude = `local text = std.foldl(function(text, i) text + text, std.range(1, 30), 'x');
local size = if text == '' then 0 else std.length(text);
`

func TestJsonnetErrorSurvivesReferenceLimit(t *testing.T) {
	for expression, want := range map[string]string{
		"std.filter(function(x) x, [1])":  "JSONNET001",
		"local f(n) = 1 + f(n + 1); f(0)": lang.CodeCallDepth,
	} {
		t.Run(expression, func(t *testing.T) {
			dir := module(t, map[string]string{"main.jsonnet": costlyPrelude + "{ size: size, total: " + expression + " }"})
			evaluator := pool(t, worker.Options{Root: dir, Memory: 128 << 20}).Evaluator("jsonnet")

			_, err := evaluator.Eval(t.Context(), lang.Program{Entry: "main.jsonnet"})
			got := diag.From(err)
			if len(got) != 1 || got[0].Code != want || got[0].Pos.Line != 3 {
				t.Fatalf("got %v, want %s at line 3", err, want)
			}
			if notes := fmt.Sprint(got[0].Notes); !strings.Contains(notes, "of memory") {
				t.Errorf("got the notes %s, want one about the limit", notes)
			}
		})
	}
}
