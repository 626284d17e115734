package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/plan"
)

// printSteps shows the order of a plan that has hooks, waves, canaries or widenings.
func (p report) printSteps(out *printer) {
	if !p.IsStaged() && !(p.Details && (p.Has(plan.StepWiden) || len(p.ListDeferred()) > 0)) {
		return
	}

	out.line("", "stages:")
	list := &stageList{out: out}
	for _, s := range p.Steps {
		switch {
		case s.Kind == plan.StepWiden && (p.Details || s.Writes[0].Action == plan.Update):
			for _, w := range s.Writes {
				list.pending = append(list.pending, fmt.Sprintf("%s: %s", w.Key, w.Why))
			}
		case s.Kind == plan.StepAwaitReady && s.Phase == plan.PhasePre:
			for _, k := range s.Ready {
				list.pending = append(list.pending, "wait for "+k.String())
			}
		case s.Kind == plan.StepHooks:
			list.addHooks(s)
		case s.Kind == plan.StepPrune && p.Details && len(s.Writes) > 0:
			list.add("once the release is ready, remove what only the old version needed", s.Writes)
		case s.Kind == plan.StepCommit && s.Wave == nil:
			list.add(s.Title, nil)
		case s.Title != "":
			list.add(s.Title, s.Writes)
		}

		for _, c := range s.Canaries {
			out.line(green, "       %s", describeCanary(c, p.Target))
		}
	}
}

// stageList numbers the stages of a printed plan.
type stageList struct {
	out   *printer
	count int
	// pending are the lines of the steps that belong to the next stage.
	pending []string
}

func (l *stageList) add(title string, writes []plan.Write) {
	l.count++
	l.out.line("", "  %d. %s", l.count, title)

	for _, w := range writes {
		if w.Action.IsWrite() {
			l.out.line("", "       %s", w.Key)
		}
	}
	for _, line := range l.pending {
		l.out.line("", "       %s", line)
	}
	l.pending = nil
}

// addHooks adds a stage for each weight.
func (l *stageList) addHooks(s plan.Step) {
	for i, h := range s.Hooks {
		if i == 0 || s.Hooks[i-1].Weight != h.Weight {
			l.add(fmt.Sprintf("%s hooks, weight %d", s.Phase, h.Weight), nil)
		}

		if h.HasPassed {
			l.out.line("", "       %s has succeeded already", h.Key)
			continue
		}

		notes := ""
		if h.Replaces != "" {
			notes += ", replaces the existing object"
		}
		if h.DeleteOnSuccess {
			notes += ", deleted on success"
		}
		if h.DeleteOnFailure {
			notes += ", deleted on failure"
		}
		l.out.line(green, "       %s%s%s", h.Key, notes, display.FormatPosition(h.Pos))
	}
}

// describeCanary returns a one-line summary of the canary's steps and of the checks that run
// on target.
func describeCanary(c plan.Canary, target plan.Target) string {
	checks := []string{"readiness", "restarts", "OOM kills"}
	if target.ServesWritKinds() {
		checks = append(checks, "refused connections")
	}
	for _, name := range slices.Sorted(maps.Keys(c.Checks)) {
		check := c.Checks[name]
		if check.Min != nil {
			name = fmt.Sprintf("%g <= %s", *check.Min, name)
		}
		if check.Max != nil {
			name = fmt.Sprintf("%s <= %g", name, *check.Max)
		}
		checks = append(checks, name)
	}
	var steps, workloads []string
	for _, n := range c.ListSteps() {
		steps = append(steps, fmt.Sprint(n))
	}
	for _, k := range c.Alerts {
		workloads = append(workloads, k.String())
	}
	if len(workloads) > 0 {
		checks = append(checks, "alerts of "+display.ListSome(workloads))
	}
	if c.MetricsDeferred && !c.Scraped {
		checks = append(checks, "but not the metrics of the new pods")
	}
	duration, _ := c.ParseDurations()
	return fmt.Sprintf("%s: %s of the new pods for %s; checks %s", c.Key, strings.Join(steps, ", then "), canary.FormatDuration(duration), strings.Join(checks, ", "))
}
