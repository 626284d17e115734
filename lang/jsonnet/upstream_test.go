package jsonnet

import (
	"encoding/json"
	"testing"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/jsonnet/internal/engine"
)

// These tests pin undocumented behaviour of go-jsonnet. When an upgrade breaks
// one, its message names the code to adapt.

func mustDesugar(t *testing.T, source string) ast.Node {
	t.Helper()
	node, err := jsonnet.SnippetToAST("a.jsonnet", source)
	if err != nil {
		t.Fatal(err)
	}
	return node
}

func TestUpstreamDesugaring(t *testing.T) {
	for source, want := range map[string]string{
		"[x for x in []]": "$flatMapArray", "{[x]: 1 for x in []}": "$objectFlatMerge", "'a'[0:1]": "slice", "1 % 2": "mod",
	} {
		if call, ok := mustDesugar(t, source).(*ast.Apply); !ok || standard(call) != want {
			t.Errorf("go-jsonnet no longer desugars %s to std.%s: adapt cover.go, resolve.go and internal/engine", source, want)
		}
	}
	if c, ok := mustDesugar(t, "assert true; 1").(*ast.Conditional); !ok || c.Loc().IsSet() {
		t.Error("go-jsonnet no longer desugars assert to a conditional without a location: adapt cover.go")
	}
}

func TestUpstreamSharesImportedAST(t *testing.T) {
	vm := newVM()
	vm.Importer(&jsonnet.MemoryImporter{Data: map[string]jsonnet.Contents{"lib": jsonnet.MakeContents("false")}})
	node, _, err := vm.ImportAST("", "lib")
	if err != nil {
		t.Fatal(err)
	}
	node.(*ast.LiteralBoolean).Value = true
	if out, err := vm.Evaluate(mustDesugar(t, "import 'lib'")); out != "true\n" {
		t.Errorf("go-jsonnet no longer evaluates the tree that ImportAST returns (%q, %v): adapt findings.number in survey.go", out, err)
	}
}

func TestUpstreamMessages(t *testing.T) {
	vm, traced := newVM(), &traces{left: 100}
	vm.SetTraceOut(traced)
	_, err := vm.Evaluate(mustDesugar(t, "{a: [std.trace('hello', 1), error 'x']}"))
	if got := lang.JoinPath(printed(err)); got != ".a[1]" {
		t.Errorf("go-jsonnet's stack trace gives the path %q, want .a[1]: adapt printed in blame.go", got)
	}
	if len(traced.all) != 1 || traced.all[0].Text != "hello" {
		t.Errorf("go-jsonnet's std.trace output reads as %v: adapt traceLine in traces.go", traced.all)
	}
}

func TestUpstreamStandardLibrary(t *testing.T) {
	out, err := newVM().Evaluate(mustDesugar(t, "std.objectFieldsAll(std)"))
	var names []string
	if err != nil || json.Unmarshal([]byte(out), &names) != nil || len(names) == 0 {
		t.Fatalf("list std: %q, %v", out, err)
	}
	for _, name := range names {
		if !engine.IsStdMember(name) {
			t.Errorf("go-jsonnet has the builtin std.%s: add it to internal/engine", name)
		}
	}
}
