package apply_test

import (
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
)

const (
	jobComplete = `{"startTime":"2026-01-01T00:00:00Z","completionTime":"2026-01-01T00:00:01Z","succeeded":1,
		"conditions":[{"type":"SuccessCriteriaMet","status":"True"},{"type":"Complete","status":"True"}]}`
	jobFailed = `{"startTime":"2026-01-01T00:00:00Z","failed":1,"conditions":[{"type":"FailureTarget","status":"True"},{"type":"Failed","status":"True"}]}`
)

func TestExpiredJobNeedsEvidence(t *testing.T) {
	key := api.Job.Key("default", "work")
	doc := strings.Replace(job("work", `"ttlSecondsAfterFinished":0,`), `"image"`, `"securityContext":{},"args":[],"image"`, 1)

	for name, c := range map[string]struct {
		options apply.CommitOptions
		// status is how the Job ends while it is waited for. Without one, it is deleted.
		status string
		want   apply.Status
		why    string
	}{
		"passed":   {status: jobComplete, want: apply.Succeeded},
		"failed":   {status: jobFailed, want: apply.Failed, why: "its last run failed"},
		"vanished": {want: apply.Failed, why: "before its result was read"},
		"no wait":  {options: apply.CommitOptions{NoWait: true}, want: apply.Succeeded, why: "before its result was read"},
		"polled":   {options: apply.CommitOptions{Deadline: time.Now()}, want: apply.Pending, why: "before its result was read"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			b := bundle(t, doc)
			remove := func() { _ = w.user.Delete(t.Context(), key, "") } // it may be gone
			c.options.Progress = func(p apply.Progress) {
				if p.Status.State == converge.Moving && c.status != "" {
					w.status(key, c.status)
				} else if p.Status.State == converge.Moving {
					remove()
				}
			}

			if err := execute(t.Context(), w.user, w.plan(b), c.options); findStatus(err) != c.want {
				t.Fatalf("got %v, want %v", err, c.want)
			}
			if name != "vanished" {
				if p := w.plan(b); !p.Empty() || p.Record != nil || len(p.Drift) > 0 {
					t.Errorf("the next plan has %s and the drift %v", p.Counts(), p.Drift)
				}
				if hasTTL := strings.Contains(string(w.get(key).JSON()), `"ttlSecondsAfterFinished":0`); hasTTL != c.options.Deadline.IsZero() {
					t.Errorf("the Job has its TTL: %t", hasTTL)
				}
			}

			remove()
			p := w.plan(b)
			if p.Empty() != (c.why == "") || !p.Empty() && !strings.Contains(p.Objects[0].Why, c.why) {
				t.Errorf("after its removal the plan has %+v, want the reason %q", p.Objects, c.why)
			}
		})
	}
}
