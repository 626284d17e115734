package logarchive

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// An agent of the released commit 9bdf54c wrote the archive, with --log-max-size 1Mi, for two
// deleted Jobs: one of the CronJob report, and one whose log exceeded that size.
// The fixture is never regenerated.
func TestReleasedArchive(t *testing.T) {
	const namespace = "e41917cd-ff5b-4f1a-8708-425240752ff2"
	lastLine := time.Date(2026, 12, 29, 5, 33, 0, 260853654, time.UTC)

	n := newNode(t, 0, 0)
	check(t, os.CopyFS(n.o.Dir, os.DirFS("testdata/released")))
	n.restart()
	n.Expire(lastLine.Add(time.Hour))

	n.expect(namespace, api.LogQuery{Kind: "CronJob", Name: "report"}, `orders_total{fruit="apple"} 3`, "warning: low stock", "no newline")
	n.expect(namespace, api.LogQuery{Kind: "Job", Name: "first", Container: "setup"}, "prepared")
	n.expect(namespace, api.LogQuery{Kind: "Pod", Name: "first-sjjvl", Since: lastLine}, "no newline")

	const dropped = "lines of Job/noisy from 2026-12-29T05:32:26Z to 2026-12-29T05:32:26Z were dropped"
	lines, notes := n.search(namespace, api.LogQuery{Kind: "Job", Name: "noisy"})
	if len(lines) > 0 || !strings.Contains(notes, dropped) {
		t.Errorf("got %q with the notes %q, want only the note %q", lines, notes, dropped)
	}
}
