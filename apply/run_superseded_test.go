package apply_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

func placeInWave(doc, wave string) string {
	return annotateDocument(doc, "argocd.argoproj.io/sync-wave", wave)
}

// runAsBob runs another user's apply as far as it gets without waiting.
func (w *world) runAsBob(b *render.Bundle) {
	w.t.Helper()
	p, err := apply.Compute(w.t.Context(), w.user, b, apply.Options{Release: "app", By: "bob"})
	if err != nil {
		w.t.Fatal(err)
	}

	err = wrapResult(apply.NewRun(w.user, p, apply.CommitOptions{Deadline: time.Now()}).Commit(w.t.Context()))
	if err != nil && findStatus(err) != apply.Pending {
		w.t.Fatal(err)
	}
}

func TestSupersededRunFails(t *testing.T) {
	settings := configMap("a", "k", "1")
	unready := deployment("web", "web:1", "")
	waves := []string{unready, placeInWave(settings, "1")}
	addRevision := func(w *world) { w.runAsBob(bundle(w.t, configMap("a", "k", "2"))) }
	writeAhead := func(w *world) { w.runAsBob(bundle(w.t, deployment("web", "web:2", ""), placeInWave(settings, "1"))) }
	forget := func(w *world) {
		if err := apply.Forget(w.t.Context(), w.user, "default", "app"); err != nil {
			w.t.Fatal(err)
		}
	}

	for name, c := range map[string]struct {
		docs []string
		// isApplied makes the plan empty.
		isApplied bool
		poll      bool
		interfere func(*world)
		want      string
	}{
		"readiness": {docs: []string{settings, unready}, interfere: addRevision, want: "revision 2 was replaced by revision 3, an apply by bob"},
		"empty plan": {
			docs: []string{settings, unready}, isApplied: true, interfere: addRevision,
			want: "revision 2 was replaced by revision 3, an apply by bob",
		},
		"ready with the other revision": {
			docs: []string{settings, unready},
			interfere: func(w *world) {
				w.runAsBob(bundle(w.t, settings, strings.Replace(unready, `"replicas":2`, `"replicas":0`, 1)))
				w.status(api.Deployment.Key("default", "web"), `{"observedGeneration":2}`)
			},
			want: "revision 2 was replaced by revision 3, an apply by bob",
		},
		"wave":              {docs: waves, interfere: addRevision, want: "this apply was replaced by revision 2, an apply by bob"},
		"wave, write ahead": {docs: waves, interfere: writeAhead, want: "this apply is being replaced by revision 2, an apply by bob"},
		"write ahead":       {docs: []string{settings, unready}, interfere: writeAhead, want: "revision 2 is being replaced by revision 3, an apply by bob"},
		"deletion":          {docs: []string{settings, unready}, interfere: forget, want: "was deleted before this apply was complete"},
		"pre-apply hook": {
			docs: []string{settings, annotateDocument(job("migrate", ""), "helm.sh/hook", "pre-upgrade")}, interfere: addRevision,
			want: "this apply was replaced by revision 2, an apply by bob",
		},
		"post-apply hook of a controller": {
			docs: []string{settings, annotateDocument(job("smoke", ""), "helm.sh/hook", "post-upgrade")}, poll: true, interfere: addRevision,
			want: "revision 2 was replaced by revision 3, an apply by bob",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.apply(bundle(t, configMap("a", "k", "0")))
			b := bundle(t, c.docs...)
			if c.isApplied {
				w.apply(b)
			}

			var revisions int
			interfere := sync.OnceFunc(func() {
				c.interfere(w)
				revisions = len(w.history())
			})
			progress := func(p apply.Progress) {
				if p.Key.Kind != api.ConfigMap.Kind {
					interfere()
				}
			}
			options := apply.CommitOptions{Timeout: time.Hour, Progress: progress, Rollback: &apply.RollbackOptions{}}
			if c.poll {
				options.Deadline = time.Now()
			}

			err := execute(t.Context(), w.user, w.plan(b), options)
			if list := diag.From(err); len(list) != 1 || list[0].Code != "SUPERSEDED" || !strings.Contains(list[0].Message, c.want) {
				t.Errorf("got %v, want SUPERSEDED with %q", err, c.want)
			}
			if got := len(w.history()); got != revisions {
				t.Errorf("the history has %d revisions, want the %d that the other apply left", got, revisions)
			}
		})
	}
}

func TestOutdatedEmptyPlanFails(t *testing.T) {
	w := newWorld(t)
	b := bundle(t, configMap("a", "k", "1"))
	w.apply(b)
	empty := w.plan(b)
	w.runAsBob(bundle(t, configMap("a", "k", "1"), configMap("b", "k", "1")))

	err := execute(t.Context(), w.user, empty, apply.CommitOptions{})
	if err == nil || !strings.Contains(err.Error(), "was replaced by revision 2, an apply by bob") {
		t.Errorf("got %v, want an error that names revision 2", err)
	}
}

func TestCorrectionDoesNotSupersede(t *testing.T) {
	w := newWorld(t)
	b := bundle(t, configMap("a", "k", "1"), job("work", ""))
	correct := sync.OnceFunc(func() {
		if err := w.user.Delete(t.Context(), api.ConfigMap.Key("default", "a"), ""); err != nil {
			t.Fatal(err)
		}
		w.runAsBob(b)
		w.status(api.Job.Key("default", "work"), jobComplete)
	})

	options := apply.CommitOptions{Progress: func(apply.Progress) { correct() }}
	if err := execute(t.Context(), w.user, w.plan(b), options); err != nil {
		t.Error(err)
	}
}
