package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

// testRename interrupts a change that renames the release "old" to "app" and takes several stages.
func testRename(t *testing.T, target, kubeconfig, driver string) {
	t.Parallel()
	start := func(t *testing.T, name string) *resumeLab {
		l := newResumeLab(t, resumeOptions{target, kubeconfig, driver, "rename-" + driver + "-" + name, "repoint.yaml"})
		l.writeVersion("1")
		l.renameProject("old")
		l.must(l.deployRename(0))
		l.writeVersion("2")
		return l
	}

	undisturbed := start(t, "undisturbed")
	undisturbed.must(undisturbed.deployRename(0))
	writes := undisturbed.countWrites()
	after := undisturbed.readState()

	for write := 1; write <= writes; write++ {
		if write != writes/2 && !testenv.IsFull() {
			continue
		}

		t.Run(fmt.Sprint("resume-", write), func(t *testing.T) {
			t.Parallel()
			l := start(t, fmt.Sprint("resume-", write))
			_ = l.deployRename(write) // A faster run has fewer writes, and succeeds.
			l.must(l.deploy(0))

			want := after
			want.Revision = l.readState().Revision // Finishing a handover adds a revision.
			l.compareState(want)
			if got, want := len(l.list(api.ReleaseKind)), len(undisturbed.list(api.ReleaseKind)); got != want {
				t.Errorf("got %d releases, want %d", got, want)
			}
		})
	}
}

func (l *resumeLab) renameProject(name string) {
	path := filepath.Join(l.dir, "writ.yaml")
	text, err := os.ReadFile(path)
	l.must(err)

	_, settings, _ := strings.Cut(string(text), "\n")
	renamed := "name: " + name + "\n" + settings
	l.repo.Commit(map[string]string{"writ.yaml": renamed})
	l.must(os.WriteFile(path, []byte(renamed), 0o600))
}

// deployRename is deploy with the consent that the command line needs for a rename.
func (l *resumeLab) deployRename(lastWrite int) error {
	if l.driver == "sync" {
		return l.deploy(lastWrite)
	}
	return l.run(lastWrite, "apply", l.dir, "--yes", "--timeout", "1m", "--adopt")
}
