package jsonnet_test

import (
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/jsonnet"
)

func TestSourcesReadAsCleanOnes(t *testing.T) {
	fsys := fstest.MapFS{
		"a.jsonnet":   {Data: []byte("\ufeff|||\r\n  one\r\n\r\n  two\r\n||| + import 'b.libsonnet'\r\n")},
		"b.libsonnet": {Data: []byte("\ufeff'three\r\n' + '\\r\\n'\r\n")},
	}

	result, err := jsonnet.Evaluator{}.Eval(t.Context(), lang.Program{FS: fsys, Entry: "a.jsonnet"})
	if err != nil {
		t.Fatal(err)
	}
	if want := "one\n\ntwo\nthree\n\r\n"; result.Value.Text != want {
		t.Errorf("got %q, want %q", result.Value.Text, want)
	}
}
