package jsonnet_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/internal/langtest"
	"github.com/writ-dev/writ/lang/jsonnet"
)

func TestCases(t *testing.T) { langtest.Run(t, jsonnet.Evaluator{}, "testdata/*.txtar") }

func newProgram(source string) lang.Program {
	return lang.Program{FS: fstest.MapFS{"main.jsonnet": {Data: []byte(source)}}, Entry: "main.jsonnet"}
}

// requireOutcome checks that the program's JSON or its error contains want, in a new and
// a reused engine, and in go-jsonnet.
func requireOutcome(t *testing.T, p lang.Program, want string) {
	t.Helper()
	evaluator := jsonnet.Reusing()

	for _, usesReference := range []bool{false, false, true} {
		p.Settings.ReferenceJsonnet = usesReference
		result, err := evaluator.Eval(t.Context(), p)

		got := fmt.Sprint(err)
		if err == nil {
			got = string(result.Value.AppendJSON(nil))
		}
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s (go-jsonnet: %t)", got, want, usesReference)
			return
		}
	}
}
