//go:build unix

package watch

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestWaitReportsOnlySources(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(text string, names ...string) {
		for _, name := range names {
			check(os.MkdirAll(filepath.Dir(at(name)), 0o755))
			check(os.WriteFile(at(name), []byte(text), 0o644))
		}
	}
	write("1", "edited.cue", "renamed.yaml", "removed.json", "same.cue", "imported.txt", "up.log", "go.mod")
	s := TakeSnapshot(Options{Tree: dir, Exclude: []string{at("data")}, Files: []string{at("go.mod")}})

	write("22", "edited.cue", "imported.txt", "go.mod", "new/file.txt")
	write("22", "up.log", "data/state.json", ".git/a.json", ".edited.cue.swp", "edited.cue~", "#edited.cue#")
	s.Track([]string{at("imported.txt"), at("absent.txt")}) // saved while it was being read
	check(os.Remove(at("removed.json")))
	// The replacement has the same size and time.
	old, err := os.Stat(at("renamed.yaml"))
	check(err)
	write("2", ".tmp")
	check(os.Chtimes(at(".tmp"), old.ModTime(), old.ModTime()))
	check(os.Rename(at(".tmp"), at("renamed.yaml")))

	want := []string{at("edited.cue"), at("go.mod"), at("imported.txt"), at("new/file.txt"), at("removed.json"), at("renamed.yaml")}
	if diff := cmp.Diff(want, s.Wait(t.Context())); diff != "" {
		t.Errorf("changed files (-want +got):\n%s", diff)
	}
}
