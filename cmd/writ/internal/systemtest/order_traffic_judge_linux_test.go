package systemtest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/changes"
)

// maxPrintedCalls is the number of failed calls that a violation lists.
const maxPrintedCalls = 30

// trafficJudge decides whether the commits of one sequence kept their promises.
type trafficJudge struct {
	// unavoidable has the reasons of the interruptions that a version so far allows.
	unavoidable map[string]bool
	// isExcused says that a plan has listed an interruption since the last success, or that
	// nothing has succeeded yet. A failed apply can leave an interruption to the next commit.
	isExcused bool
	// excusedUntil is the end of the last announced interruption.
	excusedUntil time.Time
	// removed has the apps that a version has lacked since the last success. Their calls count
	// only as part of the requests of other apps.
	removed map[string]bool
	// known has the apps of all versions so far.
	known map[int]bool
	// acknowledged lists the rows of the client's successful requests.
	acknowledged []int64

	violations []string
}

func newTrafficJudge() *trafficJudge {
	return &trafficJudge{unavoidable: map[string]bool{}, removed: map[string]bool{}, known: map[int]bool{}}
}

func (j *trafficJudge) reportf(format string, args ...any) {
	j.violations = append(j.violations, fmt.Sprintf(format, args...))
}

// noteVersion records the interruptions that a version allows, and the apps that it removes.
func (j *trafficJudge) noteVersion(p changes.Project) {
	for _, app := range p.Apps {
		j.known[app.ID] = true
		if app.IsRecreated {
			j.unavoidable[apply.InterruptionNoOverlap] = true
		}
		if app.HasNumericTarget || app.HasDroppedPort {
			j.unavoidable[apply.InterruptionTargetPort] = true
		}
		if app.Selector != app.Name && app.IsRecreated {
			j.unavoidable[apply.InterruptionReplaced] = true
		}
	}

	for id := range j.known {
		if p.Find(id) == nil {
			j.removed[strconv.Itoa(id)] = true
		}
	}
}

func (j *trafficJudge) checkPlan(plan *apply.Plan) {
	for _, interruption := range plan.Interruptions {
		j.isExcused = true
		if !j.unavoidable[interruption.Reason] {
			j.reportf("the plan lists an avoidable interruption: %s", interruption)
		}
	}
}

func (j *trafficJudge) checkResult(p changes.Project, err error) {
	switch {
	case err != nil && !p.IsBroken():
		j.reportf("the apply fails: %v", err)
	case err == nil && p.IsBroken():
		j.reportf("the apply of a broken version succeeds")
	}
}

// noteSuccess ends all excuses. Call it when the old pods have ended, after checkCalls.
func (j *trafficJudge) noteSuccess(p changes.Project, now time.Time) {
	if j.isExcused {
		j.excusedUntil = now
	}
	j.isExcused = false

	for _, app := range p.Apps {
		delete(j.removed, strconv.Itoa(app.ID))
	}
}

// checkCalls returns the number of calls that failed, with or without an excuse.
func (j *trafficJudge) checkCalls(calls []trafficCall) (failures int) {
	var unexcused []trafficCall
	for _, call := range calls {
		if call.Error == "" {
			if call.Row != 0 {
				j.acknowledged = append(j.acknowledged, call.Row)
			}
			continue
		}

		failures++
		if !j.isExcused && !j.removed[call.From] && call.Start.After(j.excusedUntil) {
			unexcused = append(unexcused, call)
		}
	}

	if len(unexcused) > 0 {
		j.reportf("%d of %d calls failed, and no plan listed an interruption:\n%s", len(unexcused), len(calls), formatCalls(unexcused))
	}
	return failures
}

func formatCalls(calls []trafficCall) string {
	slices.SortFunc(calls, func(a, b trafficCall) int { return a.Start.Compare(b.Start) })

	var text strings.Builder
	for _, call := range calls[:min(len(calls), maxPrintedCalls)] {
		fmt.Fprintf(&text, "  %s\n", call)
	}
	if len(calls) > maxPrintedCalls {
		fmt.Fprintf(&text, "  ...\n  %s\n", calls[len(calls)-1])
	}
	return text.String()
}

// listSilentCallers returns the client and the calling apps of p, unless they have started a call since a time.
func listSilentCallers(p changes.Project, calls []trafficCall, since time.Time) []string {
	callers := []string{clientCaller}
	for _, app := range p.Apps {
		if len(app.Calls) > 0 {
			callers = append(callers, strconv.Itoa(app.ID))
		}
	}

	return slices.DeleteFunc(callers, func(caller string) bool {
		return slices.ContainsFunc(calls, func(c trafficCall) bool { return c.From == caller && c.Start.After(since) })
	})
}

// checkRows compares the store's file with the acknowledged rows.
func (j *trafficJudge) checkRows(file string) {
	stored := map[string]bool{}
	for row := range strings.FieldsSeq(file) {
		stored[row] = true
	}

	missing := slices.DeleteFunc(slices.Clone(j.acknowledged), func(row int64) bool { return stored[strconv.FormatInt(row, 10)] })
	if len(missing) > 0 {
		j.reportf("the store lacks %d of %d acknowledged rows, first %d", len(missing), len(j.acknowledged), missing[0])
	}
	if len(j.acknowledged) == 0 {
		j.reportf("no row was acknowledged")
	}
}

func TestTrafficJudge(t *testing.T) {
	start := time.Now()
	plain := changes.Project{Apps: []changes.App{{ID: 1}}}
	recreated := changes.Project{Apps: []changes.App{{ID: 1, IsRecreated: true}}}
	interrupting := &apply.Plan{Interruptions: []apply.Interruption{{Reason: apply.InterruptionNoOverlap}}}
	failed := []trafficCall{{From: "1", Start: start, Error: "refused"}}

	for _, c := range []struct {
		name string
		play func(j *trafficJudge)
		// want is part of the only violation, or empty if there is none.
		want string
	}{
		{"failed call", func(j *trafficJudge) { j.checkCalls(failed) }, "1 of 1 calls failed"},
		{"avoidable interruption", func(j *trafficJudge) {
			j.noteVersion(plain)
			j.checkPlan(interrupting)
		}, "avoidable interruption"},
		{"announced interruption", func(j *trafficJudge) {
			j.noteVersion(recreated)
			j.checkPlan(interrupting)
			j.checkCalls(failed)
		}, ""},
		{"failed call after an interruption", func(j *trafficJudge) {
			j.noteVersion(recreated)
			j.checkPlan(interrupting)
			j.noteSuccess(recreated, start.Add(-time.Second))
			j.checkCalls(failed)
		}, "1 of 1 calls failed"},
		{"broken version succeeds", func(j *trafficJudge) {
			j.checkResult(changes.Project{Apps: []changes.App{{IsBroken: true}}}, nil)
		}, "broken version succeeds"},
		{"lost row", func(j *trafficJudge) {
			j.checkCalls([]trafficCall{{Row: 1}, {Row: 2}})
			j.checkRows("1\n")
		}, "lacks 1 of 2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := newTrafficJudge()
			c.play(j)

			got := strings.Join(j.violations, "\n")
			if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
				t.Errorf("got the violations %q, want %q", got, c.want)
			}
		})
	}
}
