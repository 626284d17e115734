package apply_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// A release that was written with updates keeps an empty plan, and its first
// change removes its own fields and no others.
func TestOwnershipMigration(t *testing.T) {
	w := newWorld(t)
	w.user = w.with("alice", api.ManagerApply)
	doc := deployment("web", "web:1", `,"livenessProbe":{"tcpSocket":{"port":80}},"env":[{"name":"OURS","value":"1"}]`)
	live := w.create(doc)
	plan, err := apply.Compute(t.Context(), w.user, bundle(t, doc), apply.Options{Release: "app", Adopt: true})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.user.Create(t.Context(), plan.Record.Object); err != nil {
		t.Fatal(err)
	}
	// Any Go program that uses cluster/client has the same manager name.
	w.change(w.user, live.Key(), func(tree map[string]any) { tree["spec"].(map[string]any)["minReadySeconds"] = 7 })
	if p := w.plan(bundle(t, doc)); p.Asks() || p.Record != nil {
		t.Errorf("the plan is not empty: %q", p.Differences())
	}
	w.apply(bundle(t, deployment("web", "web:2", "")))
	got := string(w.get(live.Key()).JSON())
	if regexp.MustCompile(`OURS|livenessProbe|"operation":"Update"`).MatchString(got) || !strings.Contains(got, `"minReadySeconds":7`) {
		t.Errorf("got %s", got)
	}
}
