package frontend_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
)

func TestCachedOutlineFollowsTheFiles(t *testing.T) {
	dir := t.TempDir()
	store, err := cache.Open(t.TempDir(), "build")
	if err != nil {
		t.Fatal(err)
	}

	for _, step := range []struct {
		name, file, text string
		wantHits         int
	}{
		{"first", "a.cue", "package p\na: 1\n", 0},
		{"an unrelated file", "notes.txt", "text", 1},
		{"a new file", "b.cue", "package p\nb: 1\n", 0},
		{"a new input", "b.cue", "package p\nb: string @tag(env)\n", 0},
	} {
		if err := os.WriteFile(filepath.Join(dir, step.file), []byte(step.text), 0o644); err != nil {
			t.Fatal(err)
		}

		o := render.Options{FS: os.DirFS(dir), Entry: "."}
		want, err := new(frontend.Outliner).Outline(o)
		if err != nil {
			t.Fatal(err)
		}

		session := store.Session(dir, o.FS, nil)
		got, err := (&frontend.Outliner{Store: session}).Outline(o)
		if difference := cmp.Diff(want, got); err != nil || difference != "" || session.Counts().Hits != step.wantHits {
			t.Errorf("%s: got %+v, want %d hits; error: %v\n%s", step.name, session.Counts(), step.wantHits, err, difference)
		}
		if err := session.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
