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
	// transient has the apps that the last success or a later version lacks. Their calls count
	// only as part of the requests of other apps.
	transient map[string]bool
	// known has the apps of all versions so far.
	known map[int]bool
	// acknowledged lists the rows of the client's successful requests, by the ID of their instance.
	acknowledged map[int][]int64

	history changes.History
	// consent is what the newest version needs, and hasConsented says that Writ has asked for it.
	consent      changes.Consent
	hasConsented bool
	// adopts says that Helm has installed the first version, and no apply has succeeded since.
	adopts bool
	// left has the instances that the user has agreed to take from the first app.
	left map[int]bool

	violations []string
}

func newTrafficJudge() *trafficJudge {
	return &trafficJudge{
		unavoidable: map[string]bool{}, transient: map[string]bool{}, known: map[int]bool{},
		acknowledged: map[int][]int64{}, left: map[int]bool{},
	}
}

func (j *trafficJudge) reportf(format string, args ...any) {
	j.violations = append(j.violations, fmt.Sprintf(format, args...))
}

// noteVersion records the interruptions that a version allows, and the apps that it adds or removes.
func (j *trafficJudge) noteVersion(p changes.Project) {
	j.history = append(j.history, p)
	j.consent = j.history.JudgeConsent(func(*changes.App) bool { return false }) // the rows show what a failed apply has reached
	j.hasConsented = false
	if j.history.HasRestart() {
		j.unavoidable["Restart"] = true
	}

	for _, app := range p.Apps {
		if j.history[0].Find(app.ID) == nil {
			j.transient[strconv.Itoa(app.ID)] = true
		}

		j.known[app.ID] = true
		if app.IsRecreated {
			j.unavoidable["NoOverlap"] = true
		}
		if app.HasNumericTarget || app.HasDroppedPort {
			j.unavoidable["TargetPort"] = true
		}
		if app.Selector != app.Name && app.IsRecreated {
			j.unavoidable["Replaced"] = true
		}
	}

	for id := range j.known {
		if p.Find(id) == nil {
			j.transient[strconv.Itoa(id)] = true
		}
	}
}

// noteHelm allows the interruption that the pods of 'helm create' cause when they are first replaced.
func (j *trafficJudge) noteHelm() {
	j.adopts = true
	j.unavoidable["NoDrain"] = true
}

func (j *trafficJudge) checkPlan(plan *apply.Plan) {
	if plan.Target == apply.Writ && j.history.RedirectsDependency() {
		j.unavoidable["Revoked"] = true
	}

	// Only a rollback may interrupt without consent.
	isInterruption := func(r apply.Risk) bool { return r.Kind == apply.RiskInterruption }
	if slices.ContainsFunc(plan.ListOpenRisks(nil), isInterruption) || (plan.Rollback > 0 && len(plan.Interruptions) > 0) {
		j.isExcused = true
	}

	for _, interruption := range plan.Interruptions {
		isEarlySuccessor := plan.Target == apply.Writ && j.history.HasEarlySuccessor() && strings.Contains(interruption.Hint, "start: ready")
		if !j.unavoidable[interruption.Reason] && !isEarlySuccessor {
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
	j.adopts = false
	j.history = changes.History{p}
	delete(j.left, j.findWantedInstance())

	for _, app := range p.Apps {
		delete(j.transient, strconv.Itoa(app.ID))
	}
}

// checkCalls returns the number of calls that failed, with or without an excuse.
func (j *trafficJudge) checkCalls(calls []trafficCall) (failures int) {
	var unexcused []trafficCall
	for _, call := range calls {
		if call.Error == "" {
			if call.Row != 0 {
				j.acknowledged[call.Instance] = append(j.acknowledged[call.Instance], call.Row)
			}
			continue
		}

		failures++
		if !j.isExcused && !j.transient[call.From] && call.Start.After(j.excusedUntil) {
			unexcused = append(unexcused, call)
		}
	}

	j.forgetDeletedRows()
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
	if p.Partner != nil {
		callers = append(callers, strconv.Itoa(p.Partner.ID))
	}
	for _, app := range p.Apps {
		if len(app.Calls) > 0 || app.Instance.ID != 0 {
			callers = append(callers, strconv.Itoa(app.ID))
		}
	}

	return slices.DeleteFunc(callers, func(caller string) bool {
		return slices.ContainsFunc(calls, func(c trafficCall) bool { return c.From == caller && c.Start.After(since) })
	})
}

func TestTrafficJudge(t *testing.T) {
	start := time.Now()
	plain := changes.Project{Apps: []changes.App{{ID: 1}}}
	recreated := changes.Project{Apps: []changes.App{{ID: 1, IsRecreated: true}}}
	interrupting := &apply.Plan{ProtectsAvailability: true, Interruptions: []apply.Interruption{{Reason: "NoOverlap"}}}
	failed := []trafficCall{{From: "1", Start: start, Error: "refused"}}

	useInstance := func(j *trafficJudge, id int) {
		j.noteVersion(changes.Project{Apps: []changes.App{{ID: 1, Instance: changes.Instance{Server: changes.Server{ID: id, Size: 1}}}}})
	}
	writeAndMove := func(j *trafficJudge, id int) {
		useInstance(j, 7)
		j.checkCalls([]trafficCall{{Row: 1, Instance: 7}, {Row: 2, Instance: 7}})
		useInstance(j, id)
	}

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
			writeAndMove(j, 7)
			j.checkRows("7\n1\n")
		}, "lacks 1 of 2"},
		{"move without consent", func(j *trafficJudge) {
			writeAndMove(j, 8)
			j.checkRows("8\n")
		}, "lacks 2 of 2"},
		{"move with consent", func(j *trafficJudge) {
			writeAndMove(j, 8)
			j.noteConsent("")
			j.checkRows("8\n")
		}, ""},
		{"return to an empty instance", func(j *trafficJudge) {
			writeAndMove(j, 8)
			j.noteConsent("")
			useInstance(j, 7)
			j.checkRows("7\n")
		}, "lacks 2 of 2"},
		{"needless consent", func(j *trafficJudge) {
			writeAndMove(j, 7)
			j.noteConsent("")
		}, "keeps all data"},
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
