package backups

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

func TestRetention(t *testing.T) {
	path, now := t.TempDir(), time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	ours, theirs := directory{disk{}, path, "0000000a"}, directory{disk{}, path, "0000000b"}
	save := func(d directory, kind string) {
		now = now.Add(-time.Hour) // The clock runs backwards.
		paths, err := d.chooseNames(t.Context(), kind != kindObjects, now)
		if kind == kindIncomplete {
			paths.complete = paths.incomplete
		}
		if err == nil {
			err = os.WriteFile(paths.complete, nil, 0o600)
		}
		if err == nil {
			_, err = d.prune(t.Context(), paths.complete, api.BackupRetention{Last: 2})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	expect := func(d directory, want string) {
		t.Helper()
		entries, _ := d.list(t.Context())
		var got []string
		for _, e := range entries {
			got = append(got, filepath.Base(e.path)[19:20]+e.kind[:1])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for _, kind := range []string{kindFull, kindFull, kindFull, kindIncomplete, kindIncomplete, kindIncomplete, kindObjects} {
		save(ours, kind)
	}
	expect(ours, "7o 6i 5i 3f 2f")
	if latest, newer, _, err := ours.findLatest(t.Context()); !strings.Contains(latest, "-000003-") || len(newer) != 3 {
		t.Errorf("the latest is %s, after %v: %v", latest, newer, err)
	}
	save(theirs, kindFull)
	save(ours, kindFull)
	save(ours, kindFull)
	expect(ours, "9f 8f 7o")
	expect(theirs, "1f")
	if _, _, _, err := (directory{store: disk{}, path: path}).findLatest(t.Context()); err == nil {
		t.Error("a directory of two clusters has a latest backup")
	}
}
