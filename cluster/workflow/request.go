package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
)

// request is the value of api.AnnotationRun. It names the attempt that it asks
// for, so it takes effect at most once and need not be removed.
type request struct {
	Run     int64             `json:"run"`
	Attempt int64             `json:"attempt"`
	Params  map[string]string `json:"params,omitempty"`
}

// findRequest returns a Workflow's request, and whether that is the next to start.
func findRequest(w *api.Workflow) (r request, isNext bool) {
	last := findLatest(&w.Status)
	if json.Unmarshal([]byte(w.Annotations[api.AnnotationRun]), &r) != nil || last.Phase.IsActive() {
		return r, false
	}
	return r, r.Run == last.Number+1 && r.Attempt == 1 || r.Run == last.Number && r.Attempt == last.Attempt+1 && last.Phase == api.RunFailed
}

func validateParams(spec *api.WorkflowSpec, params map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(params)) {
		if _, declared := spec.Params[name]; !declared {
			return fmt.Errorf("unknown parameter %q; the workflow declares %s", name, cmp.Or(strings.Join(slices.Sorted(maps.Keys(spec.Params)), ", "), "none"))
		}
		if err := api.ValidateParam(params[name]); err != nil {
			return fmt.Errorf("parameter %s %w", name, err)
		}
	}
	return nil
}

// StartOptions say which run to start.
type StartOptions struct {
	// Params override the defaults of declared parameters.
	Params map[string]string
	// Retry repeats the steps of the latest run that did not succeed. It excludes Params.
	Retry bool
}

// Ticket identifies an attempt of a run, which may not be in the status yet.
type Ticket struct {
	Run, Attempt int64
	// Attached is set if the attempt was already active or requested.
	Attached bool
	params   map[string]string
}

// Find returns the ticket's run, or nil if it has not started yet. It fails if another
// run has taken its place, such as a scheduled one with other parameters.
func (t Ticket) Find(w *api.Workflow) (*api.WorkflowRun, error) {
	for i, run := range w.Status.Runs {
		if run.Number == t.Run && run.Attempt >= t.Attempt {
			if run.Phase == api.RunFailed {
				return &w.Status.Runs[i], nil
			}
			return &w.Status.Runs[i], compareParams(t, run.Params)
		}
	}
	if r, isNext := findRequest(w); !isNext || r.Run != t.Run {
		return nil, fmt.Errorf("run %d of workflow %s was superseded by another", t.Run, w.Name)
	}
	return nil, nil
}

func compareParams(t Ticket, actual map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(t.params)) {
		if actual[name] != t.params[name] {
			return fmt.Errorf("run %d has started with %s=%q, and one run is active at a time; repeat the command when it has ended", t.Run, name, actual[name])
		}
	}
	return nil
}

// Start requests a run, unless one is active or requested. Advance then starts it.
func (d *Driver) Start(ctx context.Context, namespace, name string, o StartOptions) (Ticket, error) {
	if o.Retry && len(o.Params) > 0 {
		return Ticket{}, errors.New("a retry keeps the parameters of its run")
	}
	for tries := 1; ; tries++ {
		t, err := d.requestRun(ctx, namespace, name, o)
		if !isRace(err) || tries == maxRounds {
			return t, err
		}
	}
}

// isRace reports whether another driver was first.
func isRace(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }

func (d *Driver) requestRun(ctx context.Context, namespace, name string, o StartOptions) (Ticket, error) {
	rec, err := d.store.load(ctx, namespace, name)
	if err != nil {
		return Ticket{}, err
	}
	w, last := rec.workflow, findLatest(&rec.workflow.Status)
	if err := validateParams(&w.Spec, o.Params); err != nil {
		return Ticket{}, err
	}
	r, isRequested := findRequest(w)
	heldRun, isHeld := api.FindHeldRun(w)
	switch {
	case isHeld:
		return Ticket{}, &HeldError{Workflow: name, Run: heldRun}
	case last.Phase.IsActive():
		t := Ticket{last.Number, last.Attempt, true, o.Params}
		return t, compareParams(t, last.Params)
	case isRequested:
		return Ticket{r.Run, r.Attempt, true, o.Params}, nil
	case !o.Retry:
		r = request{Run: last.Number + 1, Attempt: 1, Params: o.Params}
	case last.Phase == api.RunFailed:
		r = request{Run: last.Number, Attempt: last.Attempt + 1}
	case last.Number == 0:
		return Ticket{}, fmt.Errorf("nothing to retry: workflow %s has not run yet", name)
	default:
		return Ticket{}, fmt.Errorf("nothing to retry: run %d of workflow %s succeeded", last.Number, name)
	}
	text, err := json.Marshal(r)
	if err != nil {
		return Ticket{}, err
	}
	return Ticket{r.Run, r.Attempt, false, o.Params}, d.store.saveRequest(ctx, rec, string(text))
}
