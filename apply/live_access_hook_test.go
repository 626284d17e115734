package apply_test

import (
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
)

func TestLiveAccessIncludesHooks(t *testing.T) {
	w := newWorld(t)
	hook := strings.Replace(job("migrate", ""), `"migrate"`, `"migrate","annotations":{"helm.sh/hook":"pre-upgrade"}`, 1)
	db := deployment("db", "db:1", "")
	w.apply(bundle(t, db))
	_, err := applyWithoutWait(t.Context(), w.user, w.plan(bundle(t, db, hook)), apply.CommitOptions{Timeout: time.Nanosecond})
	if findStatus(err) != apply.Pending {
		t.Fatalf("got %v, want to wait for the hook", err)
	}

	live, err := diagnose.ReadLiveAccess(t.Context(), w.user, "default")
	if err != nil {
		t.Fatal(err)
	}
	if _, isKnown := live.Policies.Connect(api.Job.Key("default", "migrate"), api.Deployment.Key("default", "db")); !isKnown {
		t.Error("the hook's connections are unknown")
	}
}
