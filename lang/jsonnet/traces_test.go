package jsonnet_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/jsonnet"
)

// TestTraces: each program traces all that is traced for it, also what is in a file
// that a program before has used, and no more.
func TestTraces(t *testing.T) {
	module := fstest.MapFS{
		"lib.libsonnet":  {Data: []byte("{ a: std.trace('lib\\nis old', 1) }")},
		"a.jsonnet":      {Data: []byte("local l = import 'lib.libsonnet';\n[l.a, l.a, std.trace('here', 2)]")},
		"b.jsonnet":      {Data: []byte("(import 'lib.libsonnet').a")},
		"fails.jsonnet":  {Data: []byte("std.trace('before', 1) + error 'no'")},
		"x_test.jsonnet": {Data: []byte("{ tests: { a: std.trace('a', 1), b: error 'no', c: std.trace('c', 1) } }")},
		"long.jsonnet":   {Data: []byte("[std.trace(std.repeat('x', 300000), 1), std.trace('y', 1)]")},
	}
	e := jsonnet.Reusing()
	for _, c := range []struct{ entry, expression, want string }{
		{"a.jsonnet", "", "lib.libsonnet:1 lib\nis old, a.jsonnet:2 here"},
		{"b.jsonnet", "", "lib.libsonnet:1 lib\nis old"},
		{"b.jsonnet", "[$, std.trace('look', 1)]", "lib.libsonnet:1 lib\nis old, (expression):1 look"},
		{"fails.jsonnet", "", "fails.jsonnet:1 before"},
		{"x_test.jsonnet", "", "x_test.jsonnet:1 a, x_test.jsonnet:1 c"},
		{"long.jsonnet", "", "long.jsonnet:1 " + strings.Repeat("x", lang.MaxTraced) + " … further traces are omitted"},
	} {
		var got []string
		_, _ = e.Eval(t.Context(), lang.Program{
			FS: module, Entry: c.entry, Expression: c.expression, Tests: lang.IsTest(c.entry),
			Trace: func(t lang.Trace) { got = append(got, fmt.Sprint(t.Pos, " ", t.Text)) },
		})
		if d := cmp.Diff(c.want, strings.Join(got, ", ")); d != "" {
			t.Errorf("%s %s (-want +got)\n%s", c.entry, c.expression, d)
		}
	}
}
