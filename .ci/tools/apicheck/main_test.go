package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/exp/apidiff"
)

// loadExample returns a module whose package b has the given declarations, and is imported by a.
func loadExample(t *testing.T, declarations string) *apidiff.Module {
	t.Helper()

	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod": {Data: []byte("module example\ngo 1.27\n")},
		"a/a.go": {Data: []byte("package a\nimport \"example/b\"\nfunc Use(b.Options) {}\n")},
		"b/b.go": {Data: []byte("package b\n" + declarations)},
	})
	if err != nil {
		t.Fatal(err)
	}

	module, err := loadModule(dir)
	if err != nil {
		t.Fatal(err)
	}
	return module
}

func TestCompareWithBaseline(t *testing.T) {
	const released = "type Options struct{ Name string }\nfunc Run() {}\n"
	baseline := filepath.Join(t.TempDir(), "api.gz")
	if err := writeBaseline(loadExample(t, released), baseline); err != nil {
		t.Fatal(err)
	}

	if err := compareWithBaseline(loadExample(t, released+"func Stop() {}\n"), baseline); err != nil {
		t.Errorf("an addition was rejected: %v", err)
	}

	err := compareWithBaseline(loadExample(t, "type Options struct{ Name int }\n"), baseline)
	for _, want := range []string{"Options.Name: changed from string to int", "Run: removed"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
