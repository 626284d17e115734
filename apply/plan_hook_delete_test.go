package apply_test

import (
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// The backup of a deletion that was given up may be old by the next one.
func TestFinishedPreDeleteHookRunsAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.apply(bundle(t, service("web"), strings.Replace(job("backup", ""), `"backup"`, `"backup","annotations":{"helm.sh/hook":"pre-delete"}`, 1)))
	startDeletion := func() {
		t.Helper()
		p, err := apply.Compute(t.Context(), w.user, render.FromObjects(nil), apply.Options{Release: "app", Forget: true})
		if err == nil {
			_, err = applyWithoutWait(t.Context(), w.user, p, apply.CommitOptions{Timeout: time.Nanosecond})
		}
		if findResult(err).Hook.Name == "" || findStatus(err) != apply.Pending {
			t.Fatalf("got %v, want to wait for the hook", err)
		}
	}
	startDeletion()
	tree := w.get(api.Job.Key("default", "backup")).Tree()
	tree["status"] = map[string]any{
		"startTime": "2026-01-01T00:00:00Z", "completionTime": "2026-01-01T00:00:01Z", "succeeded": 1,
		"conditions": []any{map[string]any{"type": "SuccessCriteriaMet", "status": "True"}, map[string]any{"type": "Complete", "status": "True"}},
	}
	done, err := object.FromTree(tree)
	if err == nil {
		_, err = w.system.UpdateStatus(t.Context(), done)
	}
	if err != nil {
		t.Fatal(err)
	}
	startDeletion()
}
