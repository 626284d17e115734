package hook

import (
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

func buildJob(t *testing.T, name, events string, weight int) render.Document {
	t.Helper()
	o, err := object.Parse(fmt.Appendf(nil, `{"apiVersion":"batch/v1","kind":"Job","metadata":{"namespace":"default","name":%q,
		"annotations":{"helm.sh/hook":%q,"helm.sh/hook-weight":"%d"}}}`, name, events, weight))
	if err != nil {
		t.Fatal(err)
	}
	return render.Document{Object: o}
}

func formatSchedule(s Schedule) string {
	var stages []string
	for _, stage := range append(s.Before, s.After...) {
		text := string(stage.Phase)
		for _, i := range stage.Hooks {
			text += " " + s.Due[i].Object.Name()
		}
		stages = append(stages, text)
	}
	return strings.Join(stages, "; ")
}

func TestScheduleApply(t *testing.T) {
	separation, err := Separate([]render.Document{
		buildJob(t, "migrate", "pre-install,pre-upgrade", 1),
		buildJob(t, "backup", "pre-upgrade,pre-rollback", 0),
		buildJob(t, "seed", "post-install", 0),
		buildJob(t, "check", "post-install,post-upgrade", 0),
	}, false)
	if err != nil {
		t.Fatal(err)
	}

	const upgrade = "pre-apply backup; pre-apply migrate; post-apply check"
	var installed Release
	installed.Spec.Revision = 2

	pending := installed
	pending.Spec.PendingHooks = string(PostApply)

	installing := installed
	installing.Spec.Installing = true

	unfinished := installed
	unfinished.Spec.UnfinishedHooks = []api.UnfinishedHook{{Revision: 1, Key: api.Job.Key("default", "check")}}

	for _, test := range []struct {
		name string
		in   Input
		want string
	}{
		{"install", Input{HasChanges: true}, "pre-apply migrate; post-apply check seed"},
		{"adoption from Helm", Input{HasChanges: true, IsFromHelm: true}, upgrade},
		{"upgrade", Input{Release: installed, HasChanges: true}, upgrade},
		{"no changes", Input{Release: installed}, ""},
		{"drift correction", Input{Release: installed, HasChanges: true, RepeatsRevision: true}, ""},
		{"resumed after the commit", Input{Release: pending, RepeatsRevision: true}, "post-apply check"},
		{"upgrade of an unfinished install", Input{Release: installing, HasChanges: true}, upgrade + " seed"},
		{"rollback", Input{Release: installed, HasChanges: true, Rollback: 1}, "pre-apply backup"},
		{"rollback to a failed hook", Input{Release: unfinished, HasChanges: true, Rollback: 1}, "pre-apply backup; post-apply check"},
	} {
		t.Run(test.name, func(t *testing.T) {
			test.in.Hooks = separation.Hooks
			s, err := ScheduleApply(t.Context(), nil, test.in)
			if got := formatSchedule(s); err != nil || got != test.want {
				t.Errorf("got %q and error %v, want %q", got, err, test.want)
			}
		})
	}
}

func TestScheduleDeletion(t *testing.T) {
	hooks, _, err := SelectDeleteHooks([]render.Document{
		buildJob(t, "migrate", "pre-upgrade", 0),
		buildJob(t, "notify", "pre-delete,post-delete", 0),
		buildJob(t, "backup", "pre-delete", 0),
	})
	if err != nil {
		t.Fatal(err)
	}

	for isCommitted, want := range map[bool]string{false: "pre-delete backup notify; post-delete notify", true: "post-delete notify"} {
		if got := formatSchedule(ScheduleDeletion(hooks, isCommitted)); got != want {
			t.Errorf("with isCommitted %t: got %q, want %q", isCommitted, got, want)
		}
	}
}
