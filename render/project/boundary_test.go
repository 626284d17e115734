package project_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// writeTree creates files in a new directory. A text that starts with "-> " is a symlink.
func writeTree(t *testing.T, files map[string]string) string {
	t.Helper()
	top := t.TempDir()
	for name, text := range files {
		file := filepath.Join(top, name)
		err := os.MkdirAll(filepath.Dir(file), 0o755)
		if target, link := strings.CutPrefix(text, "-> "); err == nil && link {
			testenv.Symlink(t, target, file)
		} else if err == nil {
			err = os.WriteFile(file, []byte(text), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return top
}

func TestBoundarySub(t *testing.T) {
	top := writeTree(t, map[string]string{
		"repo/app/a": "a", "repo/app/dir/b": "b", "repo/shared": "shared", "private": "private",
		"repo/links/inside": "-> ../shared", "repo/links/outside": "-> ../../private",
	})
	repo := render.Boundary(filepath.Join(top, "repo"))
	if err := fstest.TestFS(repo.Sub(filepath.Join(top, "repo", "app")), "a", "dir/b"); err != nil {
		t.Error(err)
	}
	links := repo.Sub(filepath.Join(top, "repo", "links"))
	if data, err := fs.ReadFile(links, "inside"); err != nil || string(data) != "shared" {
		t.Errorf("a symlink within the boundary: got %q, %v", data, err)
	}
	if data, err := fs.ReadFile(links, "outside"); !errors.Is(err, lang.ErrOutside) {
		t.Errorf("a symlink out of the boundary: got %q, %v", data, err)
	}
}

func TestLoadStaysInRepository(t *testing.T) {
	const (
		manifest = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"
		custom   = "{apiVersion: example.com/v1, kind: Custom, metadata: {name: a}}"
		outside  = "is outside of the module root"
	)
	for _, tt := range []struct {
		name, path, environment string
		files                   map[string]string
		boundary                bool
		wantErr                 string
	}{
		{name: "project file", wantErr: outside, files: map[string]string{
			"repo/writ.yaml": "-> ../private.yaml", "private.yaml": "MARKER: 1",
		}},
		{name: "parent project file", path: "app", wantErr: outside, files: map[string]string{
			"repo/writ.yaml": "-> ../private.yaml", "private.yaml": "MARKER: 1", "repo/app/a.yaml": manifest,
		}},
		{name: "project file shared in the repository", path: "app", files: map[string]string{
			"repo/.git/HEAD": "", "repo/app/writ.yaml": "-> ../shared.yaml", "repo/shared.yaml": "name: a", "repo/app/a.yaml": manifest,
		}},
		{name: "project directory", path: "app", boundary: true, wantErr: outside, files: map[string]string{
			"repo/app": "-> ../private", "private/writ.yaml": "name: a", "private/a.yaml": manifest,
		}},
		{name: "schema directory", wantErr: outside, files: map[string]string{
			"repo/writ.yaml": "{entry: a.yaml, schemas: [crds]}", "repo/a.yaml": custom,
			"repo/crds": "-> ../private", "private/writ.yaml": "MARKER: 1",
		}},
		{name: "schema file", wantErr: outside, files: map[string]string{
			"repo/writ.yaml": "{entry: a.yaml, schemas: [crds/a.yaml]}", "repo/a.yaml": custom,
			"repo/crds": "-> ../private", "private/writ.yaml": "MARKER: 1", "private/a.yaml": manifest,
		}},
		{name: "absent policy", wantErr: outside, files: map[string]string{
			"repo/writ.yaml": "{entry: a.yaml, policies: [p.yaml]}", "repo/a.yaml": manifest, "repo/p.yaml": "-> ../absent",
		}},
		{name: "module above the repository", wantErr: "outside", files: map[string]string{
			"jsonnetfile.json": "{}", "private.txt": "MARKER", "repo/.git/HEAD": "", "repo/main.jsonnet": "error importstr '../private.txt'",
		}},
		{name: "project above the boundary", boundary: true, environment: "prod", wantErr: "prod", files: map[string]string{
			"writ.yaml": "{units: {marker: repo}, environments: {prod: {}}}", "repo/a.yaml": manifest,
		}},
		{name: "existence of a chart", boundary: true, wantErr: "../marker is outside", files: map[string]string{
			"marker": "", "repo/main.jsonnet": "std.native('helmTemplate')('a', '../marker', {calledFrom: std.thisFile})",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			top := writeTree(t, tt.files)
			c := project.Config{Path: filepath.Join(top, "repo", tt.path),
				Environments: strings.Fields(tt.environment)}
			if tt.boundary {
				c.Boundary = filepath.Join(top, "repo")
			}
			_, err := project.Load(t.Context(), c)
			var printed strings.Builder // with hints
			if err != nil {
				diag.Print(&printed, err)
			}
			got := printed.String()
			if (err == nil) != (tt.wantErr == "") || !strings.Contains(got, tt.wantErr) {
				t.Errorf("got %v, want %q", err, tt.wantErr)
			}
			if strings.Contains(got, "MARKER") || strings.Contains(got, "--unit marker") {
				t.Errorf("the error reveals a file outside: %s", got)
			}
		})
	}
}

func TestMaxLimits(t *testing.T) {
	most := render.Limits{Time: 30 * time.Second, Memory: 4 << 30, Stack: 1000}
	for text, want := range map[string]render.Limits{
		"limits: {time: 24h, memory: 1000GiB, stack: 100000}": most,
		"limits: {time: 1s, memory: 1GiB, stack: 10}":         {Time: time.Second, Memory: 1 << 30, Stack: 10},
		"name: defaults": {Time: most.Time},
	} {
		top := writeTree(t, map[string]string{"writ.yaml": text, "app/a.yaml": ""})
		for _, dir := range []string{top, filepath.Join(top, "app")} {
			p, err := project.Open(project.Config{Path: dir, MaxLimits: most})
			if err != nil {
				t.Fatal(err)
			}
			if p.File.Limits != want {
				t.Errorf("%s: got %+v, want %+v", text, p.File.Limits, want)
			}
		}
	}
}
