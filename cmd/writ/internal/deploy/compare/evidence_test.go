package compare

import (
	"io/fs"
	"os"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/render"
)

func newSideWith(t *testing.T, files fstest.MapFS) *side {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return &side{dir: dir, boundary: render.Boundary(dir), listings: map[string][]fs.DirEntry{}}
}

// A review must not pass in silence over a changed file whose effect it cannot show.
func TestClassifyChangedFile(t *testing.T) {
	const shown, notReviewed, other = "shown", "not reviewed", "no configuration"
	manifest := &fstest.MapFile{Data: []byte("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n")}
	settings := &fstest.MapFile{Data: []byte("color: red\n")}

	files := fstest.MapFS{
		"read.yaml": manifest, "dropped.yaml": manifest, "unread.yaml": manifest, "broken/shared.yaml": manifest,
		"values-prod.yaml": settings, "chart/Chart.yaml": settings, "chart/prod.yaml": settings, "src/settings.yaml": settings,
	}
	head := newSideWith(t, files)
	files["deleted-read.yaml"] = manifest
	files["deleted-unread.yaml"] = manifest
	base := newSideWith(t, files)

	for _, c := range []struct{ name, file, want string }{
		{"a program reads it", "read.yaml", shown},
		{"a program read it before its deletion", "deleted-read.yaml", shown},
		{"a manifest that nothing reads", "unread.yaml", notReviewed},
		{"a deleted manifest that nothing read", "deleted-unread.yaml", notReviewed},
		{"a manifest that only the base reads", "dropped.yaml", notReviewed},
		{"a values file", "values-prod.yaml", notReviewed},
		{"YAML beside a chart", "chart/prod.yaml", notReviewed},
		{"a program", "lib/app.libsonnet", notReviewed},
		{"any file of a failed program", "broken/nginx.conf", notReviewed},
		{"a failed program may read it too", "broken/shared.yaml", notReviewed},
		{"the manual of a failed program", "broken/README.md", other},
		{"application source", "src/main.go", other},
		{"YAML of an application", "src/settings.yaml", other},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := newEvidence(base, head, ".", []string{c.file})
			e.read = map[string]bool{"read.yaml": true, "broken/shared.yaml": true}
			e.wasRead = map[string]bool{"deleted-read.yaml": true, "dropped.yaml": true}
			e.gaps = map[string]string{"broken": reasonUnbuilt}

			var r review.Review
			e.classifyFiles(&r)

			got := shown
			if DescribeUnreviewed(&r) != nil {
				got = notReviewed
			} else if slices.Contains(r.OtherFiles, c.file) {
				got = other
			}
			if got != c.want {
				t.Errorf("%s: got %q, want %q", c.file, got, c.want)
			}
		})
	}
}
