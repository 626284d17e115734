package deploy

import (
	"cmp"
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
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/gitsync"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// Change is a plan with the cluster and the documents that it was made for.
type Change struct {
	*Cluster
	Plan    *apply.Plan
	bundle  *render.Bundle
	project *project.Project // nil if nothing was rendered
	// began is when planning began, plus the time spent waiting for confirmation.
	began time.Time
	// answered names the risks that the user has accepted at the terminal.
	answered []string

	// The rest is set by Commit.
	run    *apply.Run
	result *apply.Result
	// running is Plan, or the plan of its rollback.
	running *apply.Plan
	// generated has the objects of running that no user wrote.
	generated map[object.Key]bool
	options   Options
	// announces says that the commit and the success are printed.
	announces bool

	shown *progress

	crashes *crashPrinter
	// crashNamespaces are the namespaces in which the change has pods.
	crashNamespaces []string
}

// Prepare plans a project. With a saved plan it uses that instead, and p may be nil.
func (f Connector) Prepare(ctx context.Context, p *project.Project, saved *apply.Plan, o apply.Options) (c *Change, err error) {
	if saved != nil && o.RevokeNow && !saved.RevokesNow {
		return nil, terminal.UsageError("a saved plan is applied as it was made; plan again with --revoke-now")
	}

	if saved != nil {
		saved.ShowsDetails = o.Details
		if saved.Target == apply.Kube {
			f.DefaultTarget = check.Kubernetes
		}
	}

	began := time.Now()
	c = &Change{Plan: saved, project: p}

	var selection *part
	if p != nil && isPart(p) {
		selection, err = f.widenSelection(ctx, p)
		if err != nil {
			return nil, err
		}
	}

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
		c, err = c.planSelection(ctx, p, *e, selection, o)
	case saved.Target == c.kind && p != nil:
		c.bundle, err = c.restoreBundle(ctx, p, *e, saved)
	case saved.Target == c.kind:
	case saved.Target == apply.Kube:
		err = terminal.UsageError("the plan is for a Kubernetes cluster, but the target is writ; choose its environment, or leave out --target")
	default:
		err = terminal.UsageError("the plan is for a Writ cluster; apply it without --target kube")
	}
	if err == nil && p != nil {
		err = c.checkPins(ctx, *e)
	}
	if err == nil && saved != nil {
		err = c.inspectImages(ctx)
	}
	if err != nil {
		c.Close()
	}
	c.began = began
	return c, err
}

// planSelection is PlanEnvironment with the built images. selection is nil for a whole release.
func (c *Cluster) planSelection(ctx context.Context, p *project.Project, e project.Environment, selection *part, o apply.Options) (*Change, error) {
	change, err := c.PlanEnvironment(ctx, p, e, o)
	if err != nil {
		return change, err
	}

	if selection != nil {
		if err := selection.checkPlan(p, e, change.Plan); err != nil {
			return change, err
		}
	}
	return change, change.planBuiltImages(ctx, e.Spec.Name)
}

// PlanEnvironment decrypts and plans a loaded environment of p.
func (c *Cluster) PlanEnvironment(ctx context.Context, p *project.Project, e project.Environment, o apply.Options) (*Change, error) {
	o.Source = git.DescribeWorkTree(ctx, p.Dir)
	o.Release, o.Namespace = p.Release(e.Spec)
	b, err := c.PrepareBundle(ctx, p, e, o)
	if err != nil {
		return &Change{Cluster: c}, err
	}
	return c.computePlan(ctx, p, b, o)
}

// PlanBundle plans o.Release with documents that derive from those of PrepareBundle, and with
// the images that were built for them.
func (c *Cluster) PlanBundle(ctx context.Context, p *project.Project, environment string, b *render.Bundle, o apply.Options) (*Change, error) {
	o.Source = git.DescribeWorkTree(ctx, p.Dir)
	change, err := c.computePlan(ctx, p, b, o)
	if err != nil {
		return nil, err
	}
	return change, change.planBuiltImages(ctx, environment)
}

func (c *Cluster) computePlan(ctx context.Context, p *project.Project, b *render.Bundle, o apply.Options) (*Change, error) {
	o.Origin = c.readOrigin(ctx, p)
	plan, err := apply.Compute(ctx, c, b, c.completeOptions(o))
	return c.newChange(ctx, p, b, plan, err)
}

// readOrigin returns the repository of p or, if that is nil, of the selected project.
func (c *Cluster) readOrigin(ctx context.Context, p *project.Project) git.Origin {
	if p = cmp.Or(p, c.selected); p == nil {
		return git.Origin{}
	}
	return git.ReadOrigin(ctx, p.Dir)
}

func (c *Cluster) completeOptions(o apply.Options) apply.Options {
	o.Target, o.ClusterName, o.Server, o.By = c.kind, c.name, c.server, host.UserName()
	return o
}

func (c *Cluster) newChange(ctx context.Context, p *project.Project, b *render.Bundle, plan *apply.Plan, err error) (*Change, error) {
	if err == nil {
		gitsync.WarnIfSynced(ctx, c.Direct, c, plan)
	}
	return &Change{Cluster: c, Plan: plan, bundle: b, project: p, began: time.Now()}, p.Locate(c.explainPlanError(err))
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

// Options control how a plan is made, confirmed and applied.
type Options struct {
	apply.Options
	Output      string
	Yes, NoWait bool
	Timeout     time.Duration
	// RollbackOnFailure restores the previous revision if the apply does not become ready.
	RollbackOnFailure bool
	// Accept is apply.CommitOptions.Accept.
	Accept []string
	// FailsOnCrashLoop ends the wait before its timeout if a workload keeps crashing.
	FailsOnCrashLoop bool
	// AllowsSelfSigned is for a developer's cluster, which lacks the certificates of production.
	AllowsSelfSigned bool
	// HidePlan prints neither the plan nor the result of a deletion.
	HidePlan bool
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

// PlanRollback plans an earlier revision of o.Release. For 0, see apply.ComputeRollback.
func (c *Cluster) PlanRollback(ctx context.Context, number int64, o Options) (*Change, error) {
	began := time.Now()
	if _, err := GetRelease(ctx, c, o.Namespace, o.Release); err != nil {
		return nil, err
	}

	o.Origin = c.readOrigin(ctx, nil)
	plan, err := apply.ComputeRollbackAfterDeletions(ctx, c, number, c.completeOptions(o.Options), o.Timeout, func(d diag.Diagnostic) {
		c.ui.Step("waiting", "up to %s: %s: %s", o.Timeout, d.Object, d.Message)
	})
	change, err := c.newChange(ctx, nil, nil, plan, err)
	change.began = began
	if err == nil {
		err = change.planRestoredImages(ctx)
	}
	return change, err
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
	change.printPlan(o)

	if err := change.obtainConsent(o); err != nil {
		return err
	}
	if !o.Yes {
		if err := ui.Confirm("remove this release from " + c.name + "?"); err != nil {
			return err
		}
	}
	revision, err := change.Commit(ctx, o)
	if err != nil {
		return err
	}
	if err := change.Finish(ctx); err != nil {
		return err
	}
	if kept := change.result.Unpruned; len(kept) > 0 {
		return fmt.Errorf("release %s/%s is not removed: %s is not deleted: %s", o.Namespace, o.Release, kept[0].Key, kept[0].Status.Message)
	}
	// The record is deleted last, so that an interrupted deletion can resume.
	if err := apply.Forget(ctx, c, o.Namespace, o.Release); err != nil {
		return err
	}
	if o.Output != "" {
		return ui.Encode(o.Output, outcome{Cluster: change.name, Status: statusApplied, Revision: revision, Plan: change.Plan})
	}
	if !o.HidePlan {
		fmt.Fprintf(ui.Out, "removed the release%s\n", describeCommit(change.Plan))
	}
	return nil
}

// ReleaseName identifies a release.
type ReleaseName struct{ Namespace, Name string }

// FindReleases returns the named release or, without a name, all releases of the
// namespace. An empty namespace means all or, with a note, the context's if the user may
// not read all.
func FindReleases(ctx context.Context, c *Cluster, namespace, name string) ([]ReleaseName, error) {
	if name != "" {
		_, err := GetRelease(ctx, c, namespace, name)
		return []ReleaseName{{namespace, name}}, err
	}
	list, err := c.List(ctx, api.ReleaseKind, api.ListOptions{Namespace: namespace})
	if apierrors.IsForbidden(err) && namespace == "" && c.Namespace != "" {
		c.ui.Step("note", "you may not read all namespaces, so the releases outside %s are unknown", c.Namespace)
		list, err = c.List(ctx, api.ReleaseKind, api.ListOptions{Namespace: c.Namespace})
	}
	if err != nil {
		return nil, fmt.Errorf("read releases: %w", err)
	}
	var all []ReleaseName
	for _, o := range list.Items {
		all = append(all, ReleaseName{o.Namespace(), o.Name()})
	}
	return all, nil
}

// GetRelease reads a release. If it is missing, the error lists the others.
func GetRelease(ctx context.Context, c *Cluster, namespace, name string) (*api.Release, error) {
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
	hint := "select its namespace with -n or --env; see 'writ history -A" + c.kind.FormatFlag() + "'"
	if len(names) > 0 {
		hint = "available releases: " + strings.Join(names, ", ")
	}
	return nil, diag.List{{Code: "RELEASE", Message: fmt.Sprintf("no release %s in namespace %s", name, namespace), Hint: hint}}
}
