package git_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/internal/gittest"
)

// A power cut may have emptied the files of a tree that an earlier release wrote.
func TestUnsyncedTreeIsRewritten(t *testing.T) {
	r := gittest.New(t, "repository")
	commit := r.Commit(map[string]string{"a": "content"})
	m := openMirror(t, git.Options{AllowFile: true})
	fetch(t, m, git.Remote{URL: r.URL()})
	checkout(t, m, commit)
	file := filepath.Join(filepath.Dir(m.Tree()), "tree.json")
	listing, err := os.ReadFile(file)
	listing = bytes.Replace(listing, []byte(`"version":1,`), nil, 1)
	if err := errors.Join(err, os.WriteFile(file, listing, 0o600), os.Truncate(filepath.Join(m.Tree(), "a"), 0)); err != nil {
		t.Fatal(err)
	}
	checkout(t, m, commit)
	wantTree(t, m, map[string]string{"a": "content"})
}
