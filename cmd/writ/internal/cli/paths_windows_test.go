package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang/worker"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == worker.Argument {
		os.Exit(Main(os.Args[1:], os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

func TestWindowsPaths(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"jsonnetfile.json": {Data: []byte(`{"version": 1}`)},
		"app/app.yaml":     {Data: []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, dta: {}}")},
	})
	if err != nil {
		t.Fatal(err)
	}

	t.Chdir(dir)
	t.Setenv("GITHUB_WORKSPACE", "")

	for _, path := range []string{`.\app`, "APP", strings.ToLower(filepath.Join(dir, "app"))} {
		for _, format := range []string{"text", "json", "github", "junit", "sarif"} {
			var out strings.Builder
			Main([]string{"check", path, "--no-cache", "-o", format}, &out, &out)

			if got := out.String(); !strings.Contains(got, "app/app.yaml") || !strings.Contains(got, "dta") {
				t.Errorf("check %s -o %s does not report dta in app/app.yaml:\n%s", path, format, got)
			}
		}
	}
}
