package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestReport(t *testing.T) {
	for name, test := range map[string]struct {
		body, want string
		fails      bool
	}{
		"pass":    {`t.Log("quiet")`, "Tests: 1 passed, 0 failed, 0 skipped\n", false},
		"skip":    {`t.Attr("skip-reason", "no git"); t.Attr("skip-fix", "install it"); t.Skip("quiet")`, "1 skipped: no git\n      fix: install it\n", false},
		"fail":    {`t.Error("wrong sum")`, "wrong sum", true},
		"panic":   {`go func() { panic("lost") }(); select {}`, "panic: lost", true},
		"compile": {`missing()`, "undefined: missing", true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			err := os.CopyFS(dir, fstest.MapFS{
				"go.mod":    {Data: []byte("module a\ngo 1.26\n")},
				"a_test.go": {Data: []byte("package a\nimport \"testing\"\nfunc TestA(t *testing.T) {" + test.body + "}\n")},
			})
			if err != nil {
				t.Fatal(err)
			}

			var out strings.Builder
			err = run([]string{"go", "-C", dir, "test", "-json", "-vet=off", "."}, &out)
			got := out.String()
			if (err != nil) != test.fails || strings.Contains(got, "FAILED: a") != test.fails {
				t.Errorf("got error %v, want failure %t:\n%s", err, test.fails, got)
			}
			if !strings.Contains(got, test.want) || strings.Contains(got, "quiet") {
				t.Errorf("want %q, and only the output of failures:\n%s", test.want, got)
			}
		})
	}
}
