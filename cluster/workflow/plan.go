package workflow

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/schedule"
)

const (
	defaultHistory = 3
	// maxSleep bounds how long a timer is trusted, since the clock may be set.
	maxSleep = time.Minute
	// maxMessage bounds a message that comes from elsewhere, in characters.
	maxMessage = 300
)

// input is all that a plan depends on.
type input struct {
	workflow *api.Workflow
	// jobs have the Workflow's label, and are by name.
	jobs map[string]*batchv1.Job
	// pods have the Workflow's label. They are read only for an active run.
	pods []*corev1.Pod
	// refusal is why a Job of the Pending run could not be created.
	refusal string
	// podRefusals say, by step, why its Job cannot create pods, and restartRefusals
	// why its Job could not be replaced.
	podRefusals, restartRefusals map[string]string
	// confirmsSuccess is set if the Job controller may count an interrupted pod as a success.
	confirmsSuccess bool
	// schedules enables scheduled runs.
	schedules bool
	now       time.Time
}

// decision is one transition. Its status must be saved before any Job is changed.
type decision struct {
	status api.WorkflowStatus
	// create, resume and delete concern Jobs. The first two are those of status.Runs[0].
	create         []api.StepStatus
	resume, delete []string
	// release are the Jobs of a resumed run that a restore still holds.
	release []string
	// restart are the steps whose Jobs need a replacement.
	restart []api.StepStatus
	// needsPodRefusals asks to plan again with input.podRefusals.
	needsPodRefusals bool
	// again is when to plan again though nothing has changed; 0 is never.
	again time.Duration
}

// plan decides from in alone.
func plan(in input) *decision {
	p := &decision{status: in.workflow.DeepCopyObject().(*api.Workflow).Status}
	due := p.readSchedule(in)
	if run := findLatest(&p.status); run.Phase.IsActive() {
		p.advanceRun(in, run)
	} else if in.workflow.DeletionTimestamp != nil {
		return p
	} else if r, ok := findRequest(in.workflow); ok {
		p.startRun(in, r)
	} else if !due.IsZero() {
		p.status.ScheduledUntil = &metav1.Time{Time: due}
		p.startRun(in, request{Run: run.Number + 1, Attempt: 1})
	}
	p.pruneHistory(in)
	return p
}

// findLatest returns the newest run, or a zero one.
func findLatest(s *api.WorkflowStatus) *api.WorkflowRun {
	if len(s.Runs) == 0 {
		return &api.WorkflowRun{}
	}
	return &s.Runs[0]
}

func (p *decision) wait(d time.Duration) { p.again = min(cmp.Or(p.again, maxSleep), d) }

// readSchedule returns the latest scheduled time that has no run yet, or zero.
// Times before the schedule took effect do not count.
func (p *decision) readSchedule(in input) time.Time {
	spec := &in.workflow.Spec
	if !in.schedules {
		return time.Time{}
	}
	table, err := schedule.Parse(spec.Schedule, spec.TimeZone)
	if err != nil || spec.Suspend { // only an empty schedule is admitted and does not parse
		p.status.Schedule, p.status.ScheduledUntil = "", nil
		return time.Time{}
	}
	if text := spec.Schedule + " " + cmp.Or(spec.TimeZone, "UTC"); p.status.Schedule != text || p.status.ScheduledUntil == nil {
		p.status.Schedule, p.status.ScheduledUntil = text, stampTime(in.now)
	}
	if next := table.Next(in.now); !next.IsZero() {
		p.wait(next.Sub(in.now))
	}
	return table.Last(p.status.ScheduledUntil.Time, in.now)
}

func stampTime(t time.Time) *metav1.Time { return &metav1.Time{Time: t.UTC().Truncate(time.Second)} }

// startRun records a run of the present spec. A retry replaces its run, and keeps
// the parameters and the steps that have succeeded, unless a predecessor is to run.
func (p *decision) startRun(in input, r request) {
	w := in.workflow
	run := api.WorkflowRun{Number: r.Run, Attempt: r.Attempt, Phase: api.RunPending, Params: maps.Clone(w.Spec.Params), StartTime: *stampTime(in.now)}
	if t := w.Spec.TimeoutSeconds; t != nil { // rounded up, so that no run gets less
		run.Deadline = stampTime(in.now.Add(time.Duration(*t)*time.Second + time.Second - 1))
	}
	run.StartTimeoutSeconds = w.Spec.StartTimeoutSeconds
	var previous api.WorkflowRun
	values := r.Params
	if r.Attempt > 1 {
		previous, p.status.Runs = p.status.Runs[0], p.status.Runs[1:]
		values = previous.Params
	}
	for name, value := range values {
		if _, declared := run.Params[name]; declared && api.ValidateParam(value) == nil {
			run.Params[name] = value
		}
	}
	order, _ := w.Spec.SortSteps()
	for _, name := range order {
		// The hash separates attempts, and Workflows that have had the same name.
		hash := fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%s/%d", w.UID, r.Attempt)))
		step := api.StepStatus{
			Name: name, CronJob: w.Spec.Steps[name].CronJob, After: w.Spec.Steps[name].After, Attempt: r.Attempt,
			Job: fmt.Sprintf("%s-%s-%d-%.5s", w.Name, name, r.Run, hash), Phase: api.RunPending,
		}
		if done := findStep(&previous, name); done.Phase == api.RunSucceeded && haveSucceeded(&run, step.After) {
			step = done
		}
		run.Steps = append(run.Steps, step)
	}
	if err := validateParams(&w.Spec, r.Params); err != nil {
		endRun(&run, in.now, err.Error())
	}
	p.status.Runs = slices.Insert(p.status.Runs, 0, run)
}

// findStep returns a zero StepStatus if there is no such step.
func findStep(run *api.WorkflowRun, name string) api.StepStatus {
	if i := slices.IndexFunc(run.Steps, func(s api.StepStatus) bool { return s.Name == name }); i >= 0 {
		return run.Steps[i]
	}
	return api.StepStatus{}
}

func haveSucceeded(run *api.WorkflowRun, steps []string) bool {
	return !slices.ContainsFunc(steps, func(name string) bool { return findStep(run, name).Phase != api.RunSucceeded })
}

func (p *decision) advanceRun(in input, run *api.WorkflowRun) {
	if run.Phase == api.RunRunning {
		p.observeJobs(in, run)
	}
	if p.applyHold(in, run) {
		return
	}
	if run.Deadline != nil && slices.ContainsFunc(run.Steps, func(s api.StepStatus) bool { return s.Phase.IsActive() }) {
		left := run.Deadline.Sub(in.now)
		if left <= 0 {
			endRun(run, in.now, "the run timed out")
			return
		}
		p.wait(left)
	}
	if run.Phase == api.RunPending {
		p.prepareRun(in, run)
		return
	}
	for i := range run.Steps {
		s := &run.Steps[i]
		if s.Phase == api.RunPending && haveSucceeded(run, s.After) {
			s.Phase = api.RunRunning
		}
		p.enforceStartDeadline(in, run, s)
		if s.Phase == api.RunRunning && isSuspended(in.jobs[s.Job]) {
			p.resume = append(p.resume, s.Job)
		}
	}
	if !slices.ContainsFunc(run.Steps, func(s api.StepStatus) bool { return s.Phase == api.RunRunning }) {
		endRun(run, in.now, "")
	}
}

// prepareRun makes a run Running once its Jobs exist and nothing else of the Workflow runs.
func (p *decision) prepareRun(in input, run *api.WorkflowRun) {
	if in.refusal != "" {
		endRun(run, in.now, in.refusal)
		return
	}
	others := maps.Clone(in.jobs)
	for _, s := range run.Steps {
		if delete(others, s.Job); s.Phase == api.RunPending && in.jobs[s.Job] == nil {
			p.create = append(p.create, s)
		}
	}
	run.Message = ""
	for _, pod := range in.pods {
		if !podstate.Ended(pod) {
			run.Message = fmt.Sprintf("waiting for pod %s of an earlier run to stop", pod.Name)
			return
		}
	}
	for _, job := range others {
		if findOutcome(job) == nil && !isSuspended(job) { // pruneHistory deletes it
			return
		}
	}
	if len(p.create) > 0 {
		return
	}
	run.Phase = api.RunRunning
	for i, s := range run.Steps {
		if s.Phase == api.RunPending {
			run.Steps[i].JobUID = string(in.jobs[s.Job].UID)
		}
	}
}

// observeJobs copies the results of Jobs into the run, which no longer needs them then.
func (p *decision) observeJobs(in input, run *api.WorkflowRun) {
	for i := range run.Steps {
		s := &run.Steps[i]
		if !s.Phase.IsActive() {
			continue
		}
		job := in.jobs[s.Job]
		if job == nil || string(job.UID) != s.JobUID || job.DeletionTimestamp != nil && findOutcome(job) == nil {
			endStep(s, api.RunFailed, "its Job was deleted")
		} else if s.Phase == api.RunRunning {
			p.observeOutcome(in, s, job)
		}
	}
}

func (p *decision) observeOutcome(in input, s *api.StepStatus, job *batchv1.Job) {
	confirmed := int(job.Status.Succeeded)
	if in.confirmsSuccess {
		confirmed = confirmCompletions(s, in.pods)
	}

	switch outcome := findOutcome(job); {
	case outcome == nil:
	case outcome.Type == batchv1.JobFailed:
		endStep(s, api.RunFailed, cmp.Or(outcome.Message, outcome.Reason, "its Job failed"))
	case confirmed < int(job.Status.Succeeded):
		p.restartStep(in, s)
	default:
		endStep(s, api.RunSucceeded, "")
	}
}

func endStep(s *api.StepStatus, phase api.RunPhase, message string) {
	s.Phase = phase
	s.Message = fmt.Sprintf("%.*s", maxMessage, message)
	s.WaitingSince = nil
	s.Confirmed = ""
}

// endRun gives the run and all its steps a final phase. cause is empty unless it is aborted.
func endRun(run *api.WorkflowRun, now time.Time, cause string) {
	var failed []string
	for i := range run.Steps {
		s := &run.Steps[i]
		switch s.Phase {
		case api.RunPending:
			s.Phase = api.RunSkipped
		case api.RunRunning:
			endStep(s, api.RunFailed, cause)
		}
		if s.Phase == api.RunFailed {
			failed = append(failed, s.Name)
		}
	}
	run.Phase, run.Message, run.EndTime = api.RunFailed, fmt.Sprintf("%.*s", maxMessage, cause), stampTime(now)
	switch {
	case cause != "":
	case len(failed) == 1:
		run.Message = "step " + failed[0] + " failed"
	case len(failed) > 1:
		run.Message = "steps " + strings.Join(failed, ", ") + " failed"
	case slices.ContainsFunc(run.Steps, func(s api.StepStatus) bool { return s.Phase == api.RunSkipped }):
		run.Message = "some steps wait for each other, or for a step that does not exist"
	default:
		run.Phase = api.RunSucceeded
	}
}

// pruneHistory drops old runs. It keeps the Jobs of active steps and the finished
// Jobs of retained runs, so it also stops what has timed out.
func (p *decision) pruneHistory(in input) {
	keep := defaultHistory
	if n := in.workflow.Spec.HistoryLimit; n != nil {
		keep = max(1, int(*n))
	}
	if findLatest(&p.status).Phase.IsActive() {
		keep++
	}
	p.status.Runs = p.status.Runs[:min(keep, len(p.status.Runs))]
	unused := maps.Clone(in.jobs)
	for i, run := range p.status.Runs {
		for j, s := range run.Steps {
			if job := in.jobs[s.Job]; job != nil && (s.Phase.IsActive() || findOutcome(job) != nil) {
				delete(unused, s.Job)
			}
			if i > 0 {
				run.Steps[j].After = nil
			}
		}
	}
	maps.DeleteFunc(unused, func(_ string, job *batchv1.Job) bool { return job.DeletionTimestamp != nil })
	p.delete = slices.Sorted(maps.Keys(unused))
}
