package jsonnet

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"unicode/utf8"

	"github.com/google/go-jsonnet"
)

// FuzzSkim compares what is found without parsing with what the parsed source says.
func FuzzSkim(f *testing.F) {
	for src, skimmed := range map[string]bool{
		`{ a: import 'a.libsonnet', "b": (import "b's.json").c } + import /* 'no' */ 'c'`:      true,
		"// import 'x'\n# import 'y'\n{ /* import 'z'\n*/ a: \"import 'w' \\\" import 'v'\" }": true,
		`local imports = 1; { 'import': 'x', n: [1.5, 123_456, x2e5], e: [a//'` + "\n]}":       true,
		`import 'a\u0062'`:                                      false,
		`[import @'a', import 'b']`:                             false,
		"{ a: |||\n  import 'x'\n\n   |||\n ||| + import 'y' }": true,
		`[@'\''import "x"', @"", import 'y', 'a long text in which the sign \u003c cannot make a word that matters']`: true,
		"std[|||-\n  extVar\n|||]('a')":      false,
		`std[@'extVar']('a')`:                false,
		`[1, @`:                              true,
		`importstr 'a'`:                      false,
		`std.extVar('a')`:                    false,
		`std['native']('a')`:                 false,
		`std['ext\u0056ar']('a')`:            false,
		`[12345678901234567890, import 'a']`: false,
		`[1_234_567_890_123_456, 1]`:         false,
		`[1e300, import 'a']`:                false,
	} {
		if _, ok := skim("f", src); ok != skimmed {
			f.Errorf("%s: skimmed: %v", src, ok)
		}
		f.Add(src)
	}
	f.Fuzz(func(t *testing.T, src string) {
		got, ok := skim("f", src)
		// Others than UTF-8 are not skimmed; go-jsonnet takes for ever for some that are long.
		if !ok || !utf8.ValidString(src) || len(src) > 100 {
			return
		}
		node, err := jsonnet.SnippetToAST("f", src)
		if err != nil {
			return
		}
		want := said(node)
		if namesOf(got) != namesOf(want.imports) {
			t.Errorf("%q imports %s, and skimmed %s", src, namesOf(want.imports), namesOf(got))
		}
		if len(want.external)+len(want.inexact)+len(want.large)+len(want.natives)+len(want.data) > 0 || want.any {
			t.Errorf("%q says more: %+v", src, want)
		}
	})
}

func namesOf(imports []location) string {
	all := map[string]bool{}
	for _, l := range imports {
		all[l.name] = true
	}
	return fmt.Sprintf("%q", slices.Sorted(maps.Keys(all)))
}
