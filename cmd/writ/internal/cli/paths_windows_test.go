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

func captureOutput(t *testing.T, args ...string) string {
	t.Helper()
	out, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()

	Main(args, out, out)

	text, err := os.ReadFile(out.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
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
			got := captureOutput(t, "check", path, "--no-cache", "-o", format)
			if !strings.Contains(got, "app/app.yaml") || !strings.Contains(got, "dta") {
				t.Errorf("check %s -o %s does not report dta in app/app.yaml:\n%s", path, format, got)
			}
		}
	}
}

func TestWindowsNamesThatLinuxRejects(t *testing.T) {
	for _, test := range []struct{ file, settings, path, want string }{
		{"Writ.yaml", "entry: app", ".", "rename it to writ.yaml"},
		{"writ.yaml", "{entry: app, schemas: [APP]}", ".", "letter case differs from app"},
		{"writ.yaml", "{entry: app, policies: [app/A.yaml]}", ".", "letter case differs from app/a.yaml"},
		{"writ.yaml", "entry: C:/app", ".", "outside of the project"},
		{"writ.yaml", "entry: app", `C:\typo`, `C:\typo`},
	} {
		t.Chdir(t.TempDir())
		err := os.CopyFS(".", fstest.MapFS{
			test.file:    {Data: []byte(test.settings)},
			"app/a.yaml": {Data: []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}")},
		})
		if err != nil {
			t.Fatal(err)
		}

		if got := captureOutput(t, "check", test.path, "--no-cache"); !strings.Contains(got, test.want) {
			t.Errorf("%+v: got\n%s", test, got)
		}
	}
}
