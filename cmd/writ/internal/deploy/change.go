package deploy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/atomicfile"
	"github.com/writ-dev/writ/cmd/writ/internal/host"
	"github.com/writ-dev/writ/cmd/writ/internal/inspect"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/locate"
	"github.com/writ-dev/writ/render/project"
)

// Change is a plan with the cluster and the documents that it was made for.
type Change struct {
	*Cluster
	Plan    *apply.Plan
	bundle  *render.Bundle
	project *project.Project // nil if nothing was rendered
}

// Prepare plans a project. With a saved plan it uses that instead, and p may be nil.
func (f Connector) Prepare(ctx context.Context, p *project.Project, saved *apply.Plan, o apply.Options) (c *Change, err error) {
	c = &Change{Plan: saved, project: p}
	e := &project.Environment{}
	if p != nil {
		e, c.Cluster, err = f.loadProject(ctx, p, saved)
	} else {
		c.Cluster, err = f.ConnectToRelease(ctx, new(saved.Namespace), saved.Release)
	}
	switch {
	case err != nil:
		return nil, err
	case saved == nil:
		c, err = c.PlanEnvironment(ctx, p, *e, o)
	case saved.Target == c.kind && p != nil:
		c.bundle, err = p.Decrypt(ctx, e.Bundle, nil)
	case saved.Target == c.kind:
	case saved.Target == apply.Kube:
		err = terminal.UsageError("the plan is for a Kubernetes cluster; apply it with --target kube")
	default:
		err = terminal.UsageError("the plan is for a Writ cluster; apply it without --target kube")
	}
	if err != nil {
		c.Close()
	}
	return c, err
}

// PlanEnvironment decrypts and plans a loaded environment of p.
func (c *Cluster) PlanEnvironment(ctx context.Context, p *project.Project, e project.Environment, o apply.Options) (*Change, error) {
	o.Source = git.DescribeWorkTree(ctx, p.Dir)
	o.Release, o.Namespace = p.Release(e.Spec)
	b, err := p.Decrypt(ctx, e.Bundle, nil)
	if err != nil {
		return &Change{Cluster: c}, err
	}
	return c.computePlan(ctx, p, b, o)
}

func (c *Cluster) computePlan(ctx context.Context, p *project.Project, b *render.Bundle, o apply.Options) (*Change, error) {
	o.Target, o.ClusterName, o.Server, o.By = c.kind, c.name, c.server, host.UserName()
	plan, err := apply.Compute(ctx, c, b, o)
	if err == nil {
		gitsync.WarnIfSynced(ctx, c.Direct, c, plan)
	}
	return &Change{c, plan, b, p}, p.Locate(c.explainPlanError(err))
}

// explainPlanError adds the remedy to a failure to reach or log in to the cluster.
func (c *Cluster) explainPlanError(err error) error {
	switch {
	case apierrors.IsUnauthorized(err):
		return fmt.Errorf("%w; nothing was applied: renew the credentials of %s", err, c.name)
	case errors.As(err, new(*net.OpError)):
		return fmt.Errorf("%w; nothing was applied: check that %s is running and reachable", err, c.name)
	}
	return err
}

// Commit applies the plan without asking or waiting, and returns the new revision.
func (c *Change) Commit(ctx context.Context, o apply.CommitOptions) (uint64, error) {
	o.Bundle, o.Server = c.bundle, c.server
	result, err := apply.Apply(ctx, c.Cluster, c.Plan, o)
	if result == nil {
		return 0, c.project.Locate(err)
	}
	return result.Revision, c.project.Locate(err)
}

// Options control how a plan is made, confirmed and applied.
type Options struct {
	apply.Options
	MaxDeletes  *int
	Output      string
	Yes, NoWait bool
	Timeout     time.Duration
	// RollbackOnFailure restores the previous revision if the apply does not become ready.
	RollbackOnFailure bool
}

// Apply prints the plan, asks for confirmation, commits it and waits for readiness.
func (c *Change) Apply(ctx context.Context, o Options) error {
	if o.RollbackOnFailure {
		out, err := c.applyOrRollBack(ctx, o)
		if out.setError(err); o.Output != "" {
			err = errors.Join(err, c.ui.Encode(o.Output, out))
		}
		return err
	}
	out, err := c.confirmAndCommit(ctx, o)
	if err == nil && o.Output != "" {
		err = c.ui.Encode(o.Output, map[string]any{"revision": out.Revision, "plan": c.Plan})
	}
	if err != nil {
		return err
	}
	return c.finishApply(ctx, o, out.Revision)
}

func (c *Change) printPlan(o Options) {
	if o.Output == "" {
		c.Plan.Print(c.ui.Out, c.ui.Color)
	}
}

// confirmAndCommit runs the stages of an apply up to and including the commit.
func (c *Change) confirmAndCommit(ctx context.Context, o Options) (out outcome, err error) {
	out = outcome{Cluster: c.name, Plan: c.Plan, Status: statusNotApplied}
	c.printPlan(o)
	options := c.buildCommitOptions(ctx, o)
	if err := c.Plan.CheckConsent(*options.Consent); err != nil { // before prompting
		return out, c.project.Locate(err)
	}
	if c.Plan.Asks() && !o.Yes {
		if err := c.ui.Confirm("apply this plan to " + c.name + "?"); err != nil {
			return out, err
		}
	}
	out.Revision, err = c.Commit(ctx, options)
	switch {
	case err != nil && out.Revision == 0:
		out.Status = classifyCommitError(c.Plan, err)
	case c.Plan.Empty() && c.Plan.Record == nil:
		out.Status = statusUnchanged
	default:
		if out.Status = statusApplied; o.Output == "" {
			fmt.Fprintf(c.ui.Out, "applied at revision %d%s\n", out.Revision, describeCommit(c.Plan))
		}
	}
	return out, err
}

func (c *Change) buildCommitOptions(ctx context.Context, o Options) apply.CommitOptions {
	shown := newProgress(c.ui)
	return apply.CommitOptions{
		Bundle: c.bundle, KeepRevisions: o.KeepRevisions, Consent: &apply.Consent{MaxDeletes: o.MaxDeletes, Replace: o.AllowReplace},
		Hooks: &apply.HookOptions{Timeout: o.Timeout, DeferPost: true, Progress: func(p apply.Progress) {
			if shown.update(p); p.Status.State == converge.Failed {
				printFailingContainers(ctx, c.ui, c.Direct, []apply.Progress{p})
			}
		}},
	}
}

// finishApply waits for readiness and runs the post-apply hooks.
func (c *Change) finishApply(ctx context.Context, o Options, revision uint64) error {
	if !o.NoWait {
		if err := c.reportReadiness(ctx, o.Timeout, revision); err != nil {
			return err
		}
	}
	return c.project.Locate(apply.RunPostHooks(ctx, c.Cluster, c.Plan, c.buildCommitOptions(ctx, o)))
}

func (c *Change) reportReadiness(ctx context.Context, timeout time.Duration, revision uint64) error {
	begin := time.Now()
	err := c.Wait(ctx, timeout)
	if errors.Is(err, context.Canceled) {
		return diag.List{{
			Code: "INTERRUPTED", Message: fmt.Sprintf("stopped waiting; the change at revision %d remains applied, and the rollout continues", revision),
			Hint: fmt.Sprintf("see 'writ get all'; 'writ rollback %s -n %s' reverts it", c.Plan.Release, c.Plan.Namespace),
		}}
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(c.ui.Err, "all ready after %s\n", time.Since(begin).Round(time.Millisecond))
	return nil
}

func describeCommit(p *apply.Plan) string {
	if !p.Target.IsTransactional() {
		return ", object by object"
	}
	return " in one transaction"
}

// Wait shows progress until every object of the plan is ready or deleted.
func (c *Change) Wait(ctx context.Context, timeout time.Duration) error {
	waitCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	shown := newProgress(c.ui)
	err := apply.Wait(waitCtx, c.Cluster, c.Plan.Goal(), shown.update)
	var pending *apply.WaitError
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.As(err, &pending):
		printFailingContainers(ctx, c.ui, c.Direct, pending.Pending)
		if errors.Is(err, apply.ErrFailed) {
			return pending.Diagnostic("will not be ready; the changes remain applied")
		}
		return pending.Diagnostic(fmt.Sprintf("not ready after %s; the changes remain applied", timeout))
	}
	return err
}

// WritePlan saves a plan and prints its checksum.
func WritePlan(ui *terminal.Printer, path string, p *apply.Plan) error {
	text, checksum, err := p.Encode()
	if err != nil {
		return err
	}
	if err := atomicfile.WriteOutput(path, text, 0o600); err != nil {
		return fmt.Errorf("write the plan: %w", err)
	}
	ui.Step("plan", "%s  %s", path, checksum)
	return nil
}

const maxPlanBytes = 1 << 30

// ReadPlan reads a plan file, and verifies checksum unless it is empty.
func ReadPlan(path, checksum string) (*apply.Plan, error) {
	info, err := os.Stat(path)
	if err == nil && info.Size() > maxPlanBytes {
		err = fmt.Errorf("it has %d bytes, more than %d", info.Size(), maxPlanBytes)
	}
	if err != nil {
		return nil, fmt.Errorf("read the plan: %w", err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the plan: %w", err)
	}
	p, is, err := apply.Decode(text)
	if err != nil {
		return nil, locate.MapDiagnostics(diag.From(err), func(d *diag.Diagnostic) { d.Pos.File = path })
	}
	if checksum != "" && checksum != is {
		return nil, diag.List{{Code: "PLAN", Pos: diag.Position{File: path}, Message: fmt.Sprintf("is plan %s, not %s", is, checksum), Hint: "apply the plan that was reviewed"}}
	}
	return p, nil
}

// IsPlanFile tells plan files from sources. An empty JSON file counts as a plan.
func IsPlanFile(path string) bool {
	info, err := os.Stat(path)
	if err != nil || info.IsDir() || info.Size() > maxPlanBytes {
		return false
	}
	text, err := os.ReadFile(path)
	return err == nil && (apply.IsPlan(text) || filepath.Ext(path) == ".json" && apply.IsBlank(text))
}

// PlanRollback plans an earlier revision of o.Release; 0 is the previous one.
func (c *Cluster) PlanRollback(ctx context.Context, number int64, o apply.Options) (*Change, error) {
	if _, err := GetRelease(ctx, c, o.Namespace, o.Release); err != nil {
		return nil, err
	}
	revisions, err := apply.History(ctx, c, o.Namespace, o.Release)
	if err != nil {
		return nil, err
	}
	r, err := apply.Find(revisions, number)
	if err != nil {
		return nil, err
	}
	b, err := r.LoadBundle(ctx)
	if err != nil {
		return nil, err
	}
	o.Source, o.Rollback, o.Restores = r.Spec.Source, r.Spec.Revision, r
	return c.computePlan(ctx, nil, b, o)
}

// DeleteRelease plans, confirms and commits the removal of o.Release, and waits for it.
func (c *Cluster) DeleteRelease(ctx context.Context, o Options) error {
	if _, err := GetRelease(ctx, c, o.Namespace, o.Release); err != nil {
		return err
	}
	o.Forget = true
	change, err := c.computePlan(ctx, nil, render.FromObjects(nil), o.Options)
	if err != nil {
		return err
	}
	ui := c.ui
	change.Plan.Print(ui.Out, ui.Color)
	if !o.Yes {
		if err := ui.Confirm("remove this release from " + c.name + "?"); err != nil {
			return err
		}
	}
	revision, err := change.Commit(ctx, apply.CommitOptions{AllowDeletes: -1})
	if err != nil {
		return err
	}
	if err := change.Wait(ctx, o.Timeout); err != nil {
		return err
	}
	// The record is deleted last, so that an interrupted deletion can resume.
	if err := apply.Forget(ctx, c, o.Namespace, o.Release); err != nil {
		return err
	}
	fmt.Fprintf(ui.Out, "removed at revision %d%s\n", revision, describeCommit(change.Plan))
	return nil
}

// GetRelease reads a release. If it is missing, the error lists the others.
func GetRelease(ctx context.Context, c api.Client, namespace, name string) (*api.Release, error) {
	names, err := inspect.ListNames(ctx, c, api.ReleaseKind, namespace)
	if err != nil {
		return nil, err
	}
	if slices.Contains(names, name) {
		o, err := c.Get(ctx, api.ReleaseKind.Key(namespace, name))
		if err != nil {
			return nil, err
		}
		return api.Decode[api.Release](o)
	}
	hint := "see 'writ get releases -A'"
	if len(names) > 0 {
		hint = "available releases: " + strings.Join(names, ", ")
	}
	return nil, diag.List{{Code: "RELEASE", Message: fmt.Sprintf("no release %s in namespace %s", name, namespace), Hint: hint}}
}
