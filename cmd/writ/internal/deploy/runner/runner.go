// Package runner implements writ run: it starts a run of a Workflow or attaches to
// the active one, and prints its progress and logs. On Kubernetes it also drives the
// run. It never stops one.
package runner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/workflow"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/podstate"
)

const (
	// pollInterval covers what no watch reports: deadlines, and other drivers' records.
	pollInterval = time.Second
	// maxOutage is how long requests may fail, as they do while a leader is elected.
	maxOutage = time.Minute
)

// Options are the command line of writ run.
type Options struct {
	Namespace, Name string
	// Params are KEY=VALUE.
	Params            []string
	Retry, Kubernetes bool
	// Resume and Abandon end the hold of a restore.
	Resume, Abandon bool
	// Output is "json", "yaml" or empty.
	Output string
	// Command attaches to the run again, and is shown in hints.
	Command string
}

// follower prints one run.
type follower struct {
	Options
	ui     *terminal.Printer
	client *client.Client
	driver *workflow.Driver
	logs   *logStreams
	// shown has the last line that was printed for each step, and for the run under "".
	shown map[string]string
	// failures has the last pod failure of each Job, since the pod may be deleted.
	failures map[string]string
	// eventsRead is when Events were last listed.
	eventsRead time.Time
}

// Run returns nil only if every step has succeeded.
func Run(ctx context.Context, ui *terminal.Printer, c *client.Client, o Options) error {
	params, err := parseParams(o)
	if err != nil {
		return err
	}
	f := &follower{Options: o, ui: ui, client: c, driver: workflow.NewDriver(c, workflow.Options{}), shown: map[string]string{}, failures: map[string]string{}}
	if o.Kubernetes {
		f.driver = workflow.NewKubernetesDriver(c, workflow.Options{})
	}
	ticket, err := f.requestRun(ctx, params)
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("workflow %s not found in namespace %s; apply it first, or check -n and --target", o.Name, o.Namespace)
	} else if err != nil {
		return err
	}
	verb := "started"
	if o.Abandon {
		verb = "abandoning"
	} else if o.Resume {
		verb = "resumed"
	} else if ticket.Attached {
		verb = "attached"
	} else if o.Retry {
		verb = "retrying"
	}
	ui.Step(verb, "run %d of workflow %s/%s", ticket.Run, o.Namespace, o.Name)
	run, err := f.followRun(ctx, ticket)
	if run == nil && ctx.Err() != nil {
		state := "goes on"
		if o.Kubernetes {
			state = "stays active: its running steps go on, and the others wait unless the sync controller drives it"
		}
		ui.Step("detached", "run %d %s; attach with '%s'", ticket.Run, state, o.Command)
		return terminal.ExitError(1)
	} else if err != nil {
		return err
	}
	return f.printResult(run)
}

// requestRun returns the attempt to follow.
func (f *follower) requestRun(ctx context.Context, params map[string]string) (workflow.Ticket, error) {
	switch {
	case f.Resume:
		return f.driver.Resume(ctx, f.Namespace, f.Name)
	case f.Abandon:
		return f.driver.Abandon(ctx, f.Namespace, f.Name)
	}

	ticket, err := f.driver.Start(ctx, f.Namespace, f.Name, workflow.StartOptions{Params: params, Retry: f.Retry})
	if errors.As(err, new(*workflow.HeldError)) {
		err = fmt.Errorf("%w; run '%s --resume' or '%[2]s --abandon'", err, f.Command)
	}
	return ticket, err
}

func parseParams(o Options) (map[string]string, error) {
	if o.Resume && o.Abandon {
		return nil, terminal.UsageError("use one of --resume and --abandon")
	}
	if (o.Resume || o.Abandon) && (o.Retry || len(o.Params) > 0) {
		return nil, terminal.UsageError("--resume and --abandon concern the held run as it is; remove --retry and --param")
	}
	if o.Retry && len(o.Params) > 0 {
		return nil, terminal.UsageError("--retry keeps the parameters of the failed run; remove --param, or start a new run")
	}
	params := map[string]string{}
	for _, text := range o.Params {
		name, value, ok := strings.Cut(text, "=")
		if !ok {
			return nil, terminal.Usagef("--param %q: use KEY=VALUE", text)
		}
		params[name] = value
	}
	return params, nil
}

// followRun returns the run when it has ended and its logs are printed.
func (f *follower) followRun(ctx context.Context, ticket workflow.Ticket) (*api.WorkflowRun, error) {
	changed := make(chan struct{}, 1)
	watcher, err := f.buildWatcher(changed)
	if err != nil {
		return nil, err
	}
	f.logs = newLogStreams(f.ui, f.client, f.Output != "")
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer func() { cancel(); watching.Wait(); f.logs.running.Wait() }()
	watching.Go(func() { _ = watcher.Run(ctx) }) // it fails only if run twice
	for lastContact := time.Now(); ; {
		w, err := f.readWorkflow(ctx)
		switch {
		case err == nil:
			lastContact = time.Now()
			run, err := ticket.Find(w)
			if err != nil {
				return nil, err
			}
			if run != nil {
				if f.printProgress(ctx, run); !run.Phase.IsActive() {
					f.logs.drain(run.Phase == api.RunSucceeded)
					return run, nil
				}
			}
		case apierrors.IsNotFound(err):
			return nil, fmt.Errorf("workflow %s was deleted", f.Name)
		case apierrors.IsForbidden(err), apierrors.IsUnauthorized(err), time.Since(lastContact) > maxOutage:
			return nil, fmt.Errorf("follow run %d: %w; attach again with '%s'", ticket.Run, err, f.Command)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-changed:
		case <-time.After(pollInterval):
		}
	}
}

func (f *follower) readWorkflow(ctx context.Context) (*api.Workflow, error) {
	if !f.Kubernetes {
		return f.driver.Get(ctx, f.Namespace, f.Name)
	}
	w, _, err := f.driver.Advance(ctx, f.Namespace, f.Name)
	return w, err
}

// buildWatcher returns a controller that signals changes of the Workflow, its Jobs and pods.
func (f *follower) buildWatcher(changed chan<- struct{}) (*controller.Controller, error) {
	labelled := api.ListOptions{Namespace: f.Namespace, LabelSelector: api.LabelWorkflow + "=" + f.Name}
	watches := []controller.Watch{{Kind: api.Pod, ListOptions: labelled}, {Kind: api.Job, ListOptions: labelled}}
	if !f.Kubernetes {
		watches[1] = controller.Watch{Kind: api.WorkflowKind, Namespace: f.Namespace, FieldSelector: "metadata.name=" + f.Name}
	}
	signal := func(context.Context, object.Key) (controller.Result, error) {
		select {
		case changed <- struct{}{}:
		default:
		}
		return controller.Result{}, nil
	}
	return controller.New(controller.Options{Name: "run", Client: f.client, Watches: watches, Reconciler: controller.Func(signal)})
}

// printProgress prints what has changed, and follows the logs of new containers.
func (f *follower) printProgress(ctx context.Context, run *api.WorkflowRun) {
	pods, err := f.driver.ListPods(ctx, f.Namespace, f.Name)
	if err != nil && ctx.Err() == nil {
		f.printOnce("/logs", "warning", "logs may be missing: "+err.Error())
	}
	if run.Phase == api.RunPending && run.Message != "" {
		f.printOnce("", "pending", run.Message)
	}
	var refusals map[string]string
	if err == nil && time.Since(f.eventsRead) >= pollInterval {
		refusals, _ = f.driver.ExplainRefusals(ctx, f.Namespace, run, pods) // the right to list Events is optional
		f.eventsRead = time.Now()
	}
	for _, s := range run.Steps {
		if s.Attempt < run.Attempt {
			f.printOnce(s.Name, "kept", fmt.Sprintf("%s, which succeeded in attempt %d", s.Name, s.Attempt))
			continue
		}
		if s.Restarts > 0 {
			f.printOnce(s.Name+"//restart", "repeating", fmt.Sprintf("%s (try %d): a pod was interrupted, or removed before its success was seen", s.Name, s.Restarts+1))
		}
		if s.Phase == api.RunRunning {
			f.printOnce(s.Name, "running", s.Name+" (job/"+s.Job+")")
		}
		if cause := refusals[s.Name]; cause != "" {
			f.printOnce(s.Name+"/", "waiting", s.Name+": "+cause)
		}
		if cause := workflow.ExplainFailure(s, pods); cause != "" {
			f.failures[s.Job] = cause
		}
		if cause := f.failures[s.Job]; cause != "" && s.Phase == api.RunFailed {
			s.Message += "; " + cause
		}
		for _, pod := range pods {
			if workflow.IsOfStep(pod, s) {
				f.logs.followPod(ctx, s.Name, pod)
				if reason := podstate.ExplainWait(pod); reason != "" {
					f.printOnce(s.Name+"/"+pod.Name, "waiting", fmt.Sprintf("%s: pod %s: %s", s.Name, pod.Name, reason))
				}
			}
		}
		if !s.Phase.IsActive() {
			f.printOnce(s.Name, strings.ToLower(string(s.Phase)), strings.TrimSuffix(s.Name+": "+s.Message, ": "))
		}
	}
}

func (f *follower) printOnce(key, label, text string) {
	if f.shown[key] != label+text {
		f.shown[key] = label + text
		f.logs.output.Lock()
		defer f.logs.output.Unlock()
		f.ui.Step(label, "%s", terminal.Sanitize(text))
	}
}

func (f *follower) printResult(run *api.WorkflowRun) (err error) {
	if f.Output != "" {
		err = f.ui.Encode(f.Output, run)
	}
	if f.Abandon {
		f.ui.Step("abandoned", "run %d of workflow %s; '%s --retry' repeats the steps that had not succeeded", run.Number, f.Name, f.Command)
		return err
	}
	if run.Phase != api.RunSucceeded {
		return errors.Join(err, fmt.Errorf("run %d of workflow %s: %s; resume it with '%s --retry'", run.Number, f.Name, terminal.Sanitize(run.Message), f.Command))
	}
	f.ui.Step("done", "run %d of workflow %s succeeded", run.Number, f.Name)
	return err
}
