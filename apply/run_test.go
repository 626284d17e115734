package apply_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/run"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// stop is the error of an apply, with its result.
type stop struct{ *apply.Result }

func (s stop) Error() string { return s.Err.Error() }
func (s stop) Unwrap() error { return s.Err }

func wrapResult(r *apply.Result) error {
	if r.Err == nil {
		return nil
	}
	return stop{r}
}

// findResult returns the result behind an error of the functions below.
func findResult(err error) *apply.Result {
	if s, ok := errors.AsType[stop](err); ok {
		return s.Result
	}
	return &apply.Result{Status: apply.Succeeded}
}

func findStatus(err error) apply.Status { return findResult(err).Status }

func execute(ctx context.Context, c api.Client, p *apply.Plan, o apply.CommitOptions) error {
	return wrapResult(apply.NewRun(c, p, o).Finish(ctx))
}

// applyWithoutWait takes the release to be ready, because in a world nothing becomes so by itself.
func applyWithoutWait(ctx context.Context, c api.Client, p *apply.Plan, o apply.CommitOptions) (*apply.Result, error) {
	o.NoWait = true
	o.NetworkDelay = -1

	ready := *p
	ready.Steps = slices.Clone(p.Steps)
	for i, s := range ready.Steps {
		if s.Kind == plan.StepAwaitReady && s.Phase == apply.PhaseWait {
			ready.Steps[i].Ready, ready.Steps[i].Gone = nil, nil
		}
	}

	result, _ := apply.Apply(ctx, c, &ready, o)
	return result, wrapResult(result)
}

// expectReady returns a plan that only waits for some objects.
func expectReady(keys []object.Key) *apply.Plan {
	return &apply.Plan{Release: "app", Namespace: "default", Steps: []apply.Step{{Kind: plan.StepAwaitReady, Phase: apply.PhaseWait, Ready: keys}}}
}

// await runs only the step of p that waits for the release, until shortly before the context's deadline.
func await(ctx context.Context, c api.Client, p *apply.Plan, progress func(apply.Progress)) error {
	return awaitSettled(ctx, c, p, -1, progress)
}

func awaitSettled(ctx context.Context, c api.Client, p *apply.Plan, settle time.Duration, progress func(apply.Progress)) error {
	step := p.FindStep(plan.StepAwaitReady, apply.PhaseWait)
	step.Phase, step.Wave = apply.PhaseWave, new(0)
	release, err := api.Encode(api.ReleaseKind, &api.Release{Namespace: p.Namespace, Name: p.Release})
	if err != nil {
		return err
	}

	alone := &plan.Plan{Ref: p.Ref, Revision: p.Revision, Created: p.Created, Steps: []apply.Step{step}, Record: &plan.Record{Object: release}}
	for _, o := range p.Objects {
		o.Terminating = true // exempts it from the comparison with the cluster
		o.Base = cmp.Or(o.Base, new(apply.Base))
		alone.Objects = append(alone.Objects, o)
	}

	o := run.Options{Timeout: time.Hour, Settle: settle, Progress: progress, Report: func(context.Context, *apply.Result) {}}
	if deadline, ok := ctx.Deadline(); ok {
		o.Timeout = time.Until(deadline)
	}
	return wrapResult(run.New(releaseless{c}, alone, o).Finish(context.WithoutCancel(ctx)))
}

// releaseless hides the releases, so that only a wait meets the faults of a client.
type releaseless struct{ api.Client }

func (c releaseless) Get(ctx context.Context, k object.Key) (object.Object, error) {
	if k.Kind == api.ReleaseKind.Kind {
		return object.Object{}, apierrors.NewNotFound(api.ReleaseKind.GVR().GroupResource(), k.Name)
	}
	return c.Client.Get(ctx, k)
}

func (c releaseless) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if k.Kind == api.ReleaseKind.Kind {
		return &api.List{}, nil
	}
	return c.Client.List(ctx, k, o)
}

// formatError returns an error as the command prints it.
func formatError(err error) string {
	var text strings.Builder
	diag.Print(&text, err)
	return text.String()
}

func listWritten(s apply.Step) (keys []object.Key) {
	for _, w := range s.Writes {
		keys = append(keys, w.Key)
	}
	return keys
}
