package systemtest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/changes"
)

const (
	workingTimeout = 3 * time.Minute
	// brokenTimeout leaves a broken version the time to reach its pods.
	brokenTimeout = 15 * time.Second
	// lockTime is how long a killed apply may keep its release locked on Kubernetes, and a margin.
	lockTime = 12 * time.Second
)

// deployByCLI plays a commit with 'writ apply' or 'writ rollback'.
func (r *trafficRun) deployByCLI(commit changes.Commit) error {
	if commit.KillAfter > 0 {
		args, err := r.prepareApply(commit)
		if err != nil {
			r.judge.reportf("%v", err)
			return err
		}

		// The test cannot count the writes of another process, so it counts seconds.
		ctx, cancel := context.WithTimeout(r.t.Context(), time.Duration(commit.KillAfter)*time.Second)
		defer cancel()
		if err := r.runApply(ctx, args); err != nil && r.cluster.target == apply.Kube { // it succeeds if it needs less time
			time.Sleep(lockTime)
		}
		if commit.IsAbandoned {
			return nil
		}
	}

	args, err := r.prepareApply(commit)
	if err != nil {
		r.judge.reportf("%v", err)
		return err
	}
	return r.runApply(r.t.Context(), args)
}

// prepareApply plans a commit, and returns the arguments that apply it with all the consent it needs.
func (r *trafficRun) prepareApply(commit changes.Commit) ([]string, error) {
	planArgs := []string{"plan", r.project}
	args := []string{"apply", r.project}
	if commit.IsRollback {
		planArgs = []string{"rollback", commit.Project.FormatRelease(), fmt.Sprint(r.goodRevision), "-n", r.namespace}
		args = planArgs
	}

	plan, err := r.computePlan(planArgs...)
	if err != nil {
		return nil, err
	}

	args = append(args, r.listPlanFlags()...)
	args = append(args, "--yes", "--output=json", "--timeout="+chooseTimeout(commit.Project).String())

	risks := plan.ListOpenRisks(nil)
	if len(risks) > 0 {
		r.requireRefusal(args, risks)
	}
	for _, name := range apply.NameRisks(risks) {
		args = append(args, "--accept="+name)
	}
	return args, nil
}

// requireRefusal runs an apply that lacks the consent for its risks.
func (r *trafficRun) requireRefusal(args []string, risks []apply.Risk) {
	start := r.transcript.Len()
	output, err := r.runWrit(r.t.Context(), args...)

	messages := r.transcript.String()[start:]
	if err == nil || !strings.Contains(messages+string(output), "--accept ") {
		r.judge.reportf("the apply does not ask for %s", apply.FormatAcceptFlags(risks))
	}
	if slices.ContainsFunc(risks, func(r apply.Risk) bool { return r.Kind == apply.RiskDataLoss || r.Kind == apply.RiskLeftData }) {
		r.giveConsent(messages)
	}
}

// listPlanFlags returns the flags that the manual prescribes for the newest version.
func (r *trafficRun) listPlanFlags() (flags []string) {
	if r.judge.history.RenamesRelease() || r.judge.adopts {
		flags = append(flags, "--adopt")
	}
	if r.judge.consent != changes.ConsentUnneeded {
		flags = append(flags, "--skip-canaries")
	}
	return flags
}

func chooseTimeout(p changes.Project) time.Duration {
	if p.IsBroken() {
		return brokenTimeout
	}
	return workingTimeout
}

// computePlan runs a command that saves a plan, and shows that plan to the judge.
func (r *trafficRun) computePlan(args ...string) (*apply.Plan, error) {
	path := r.project + "-plan.json"
	if err := r.runPlan(slices.Concat(args, r.listPlanFlags(), []string{"--out=" + path})); err != nil {
		return nil, fmt.Errorf("the plan fails: %w", err)
	}

	text, err := os.ReadFile(path)
	must(r.t, err)
	return r.judgePlan(text), nil
}

// runPlan tries again if the error says so. A commit can bring an instance back while its pod still stops.
func (r *trafficRun) runPlan(args []string) error {
	for deadline := time.Now().Add(workingTimeout); ; time.Sleep(time.Second) {
		start := r.transcript.Len()
		printed, err := r.runWrit(r.t.Context(), args...)
		r.transcript.Write(printed)

		isEarly := err != nil && strings.Contains(r.transcript.String()[start:], api.HintBeingDeleted)
		if !isEarly || time.Now().After(deadline) {
			return err
		}
		r.t.Log("the plan waits for an object that is being deleted")
	}
}

// runApply also judges the plan that the command made for itself, unless it was killed before it printed one.
func (r *trafficRun) runApply(ctx context.Context, args []string) error {
	output, err := r.runWrit(ctx, args...)
	if json.Valid(output) {
		r.judgePlan(output)
	}
	return err
}

// judgePlan reads a plan file or the output of an apply. Both have the member "plan".
func (r *trafficRun) judgePlan(text []byte) *apply.Plan {
	var output struct {
		Plan apply.Plan `json:"plan"`
	}
	must(r.t, json.Unmarshal(text, &output))

	r.judge.checkPlan(&output.Plan)
	return &output.Plan
}

// readRevision returns the number of the release's latest revision.
func (r *trafficRun) readRevision(release string) int64 {
	output, err := r.runWrit(r.t.Context(), "history", release, "-n", r.namespace, "--output=json")
	must(r.t, err)

	var history []struct {
		Revision int64 `json:"revision"`
	}
	must(r.t, json.Unmarshal(output, &history))
	return history[0].Revision
}

// runWrit returns the standard output of a command. Its messages go to the transcript, each with its time.
func (r *trafficRun) runWrit(ctx context.Context, args ...string) ([]byte, error) {
	messages := clockWriter{&r.transcript}
	fmt.Fprintf(messages, "$ writ %s\n", strings.Join(args, " "))

	target := cmp.Or(string(r.cluster.target), "writ")
	cmd := r.newCommand(ctx, machine{}, append(append([]string{"writ"}, args...), "--target="+target))
	cmd.Stderr = messages

	output, err := cmd.Output()
	fmt.Fprintf(messages, "%s\n", cmd.ProcessState)
	return output, err
}

// clockWriter starts each line with the time.
type clockWriter struct{ text *strings.Builder }

func (w clockWriter) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		fmt.Fprintf(w.text, "%s %s\n", formatClock(time.Now()), bytes.TrimRight(line, "\n"))
	}
	return len(p), nil
}
