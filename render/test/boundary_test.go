package test_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/test"
)

func TestSnapshotsStayInRepository(t *testing.T) {
	for _, update := range []bool{false, true} {
		top := tree(t, map[string]string{
			"private/a.yaml": "MARKER", "private/b.yaml": "MARKER",
			"repo/writ.yaml":         "name: a",
			"repo/main.jsonnet":      "{apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: 'a'}}",
			"repo/main_test.jsonnet": "{tests: {a: {snapshot: 'a'}}}",
		})
		testenv.Symlink(t, "../private", filepath.Join(top, "repo", "main_test.jsonnet"+lang.SnapshotsSuffix))
		report, err := test.Run(t.Context(), test.Options{Path: filepath.Join(top, "repo"), Update: update})
		if err == nil && (report.Failed != 1 || len(report.Obsolete) > 0 || strings.Contains(fmt.Sprintf("%+v", report.Files), "MARKER")) {
			t.Errorf("update %t: got %+v, want a failure that reveals nothing", update, report)
		}
		for _, name := range []string{"a.yaml", "b.yaml"} {
			if data, err := os.ReadFile(filepath.Join(top, "private", name)); string(data) != "MARKER" {
				t.Errorf("update %t: %s outside was changed: %q, %v", update, name, data, err)
			}
		}
	}
}
