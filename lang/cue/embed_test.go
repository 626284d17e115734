package cue_test

import (
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
)

func TestEmbeddedYAMLMayEndLinesWithCR(t *testing.T) {
	files := fstest.MapFS{
		"cue.mod/module.cue": {Data: []byte(`module: "example.test", language: version: "v0.17.0"`)},
		"a.cue":              {Data: []byte("@extern(embed)\npackage p\nt: _ @embed(file=t.yaml)\n")},
		"t.yaml":             {Data: []byte("a: 1\rb: 2\rc: 3\r")},
	}

	result, err := cue.Evaluator{}.Eval(t.Context(), lang.Program{FS: files, Entry: "."})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := string(result.Value.AppendJSON(nil)), `{"t":{"a":1,"b":2,"c":3}}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
