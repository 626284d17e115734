package localcluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/gctuning"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/devloop"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/hello"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/subset"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// Up runs a project in its own cluster until ctx ends. Where pods cannot run, it runs
// only the control plane, and ends with an error.
func Up(ctx context.Context, ui *terminal.Printer, config project.Config, o Options) error {
	o.builds = host.InheritBuildDelegate()
	if o.Command != nil {
		delegateCommand(o.Command)
	}

	o.restriction = sandbox.FindRestriction()
	switch {
	case o.restriction == nil:
		if !sandbox.Privileged() {
			return rerunWithBuildWorker(o.Command)
		}
	case o.DeleteData: // it needs no pods
	case o.UntilReady, o.Command != nil:
		return newUpError("no pod can run", o.restriction)
	default:
		printRestriction(ui, o.restriction)
	}

	ctx, stop := devloop.CancelOnHangup(ctx)
	defer stop()

	err := runProject(ctx, ui, config, o)
	if err == nil && o.restriction != nil && !o.DeleteData {
		return newUpError("no pod ran", o.restriction)
	}
	return err
}

// rerunWithBuildWorker reruns the command in a user namespace. The worker stays outside,
// where it runs the builders as the user. So does the user's command, which may be nil.
func rerunWithBuildWorker(command *devloop.Command) error {
	stop, err := host.StartBuildWorker()
	if err != nil {
		return err
	}
	defer stop()

	if command != nil {
		stop, err := serveCommand(command)
		if err != nil {
			return err
		}
		defer stop()
	}
	return rerunInNamespace()
}

func runProject(ctx context.Context, ui *terminal.Printer, config project.Config, o Options) (err error) {
	config.Mode, config.Check, config.ClassifyInputs = project.Full, check.Options{}, true
	p, err := project.Open(config)
	if err != nil {
		return err
	}

	var run *runDir
	if o.Command == nil {
		run, err = openRunDir(p.Dir)
	} else {
		run, err = openCommandRunDir(p.Dir)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, run.close()) }()

	if o.DeleteData {
		return deleteSelectedData(ctx, ui, p, o.Data)
	}

	w := newWatcher(ui, config, o)
	if o.Watch {
		w.TakeSnapshot(ctx, p)
	}
	var e project.Environment
	p, err = w.LoadFirst(ctx, p, func(p *project.Project) (err error) {
		e, err = loadEnvironment(ctx, ui, p, o)
		return err
	})
	if err != nil {
		return err
	}
	w.TrackReads(e.Bundle)
	_, run.namespace = p.Release(e.Spec)
	if err := o.prepareData(ui, p, e.Spec.Name); err != nil {
		return err
	}
	if o.Command == nil {
		o.ports = devloop.OpenPorts(ui, p.Dir, "ports.json")
	} else { // a command gets its URLs, and may run beside another writ up
		o.ports = published.NewPortMemory(func(message string) { ui.Step("warning", "%s", message) })
		o.yieldsPorts = true
	}
	w.options = o
	w.KeepsData = o.Data != ""

	begin := time.Now()
	gctuning.Stay()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	cluster, err := startCluster(ctx, fail, run, o)
	if err != nil {
		return o.suggestReset(err)
	}
	defer func() { err = errors.Join(err, cluster.stop()) }()
	w.client = cluster.client
	w.monitor = devloop.Monitor{Client: cluster.client, Earlier: cluster.earlierEvents}
	printCluster(ui, cluster.client, o, time.Since(begin))
	defer runUntilStopped(ctx, "alert printer", time.Second, func(ctx context.Context) { followAlerts(ctx, ui, cluster.client) })()
	if o.Observe {
		defer suggestAtExit(ctx, ui, cluster.client)
	}

	change, err := w.commitEnvironment(ctx, p, e)
	if err != nil && (!o.Watch || ctx.Err() != nil) {
		return cmp.Or(findFailure(ctx), err)
	}

	if !o.UntilReady && o.Command == nil { // before the wait, which the page can explain
		w.page.SetProject(p, e)
		stop, err := w.startPage(ctx)
		if err != nil {
			return cmp.Or(findFailure(ctx), err)
		}
		defer stop()
	}
	if o.Watch {
		printUsage(ui, run)
		w.Run(ctx, w.awaitChange(change, e.Bundle), err)
		return findFailure(ctx)
	}
	if o.restriction != nil {
		printUsage(ui, run)
		<-ctx.Done()
		return findFailure(ctx)
	}
	if err := change.Finish(ctx); err != nil {
		return cmp.Or(findFailure(ctx), err)
	}
	ui.Step("ready", "%s after the cluster was started", time.Since(begin).Round(10*time.Millisecond))
	if o.UntilReady {
		return nil
	}
	fmt.Fprintln(ui.Err)
	addresses, err := w.printAddresses(ctx, e.Bundle)
	if err != nil {
		return err
	}
	if o.Command != nil {
		err := o.Command.Run(ctx, devloop.Target{Kubeconfig: run.kubeconfig(), Namespace: run.namespace, Addresses: addresses, Monitor: &w.monitor})
		return cmp.Or(findFailure(ctx), err)
	}

	printUsage(ui, run)
	w.monitor.Follow(ctx, ui)
	return findFailure(ctx)
}

func printCluster(ui *terminal.Printer, c *client.Client, o Options, startup time.Duration) {
	if o.restriction == nil {
		ui.Step("cluster", "%s  ready in %s", c.URL(), startup.Round(time.Millisecond))
	} else {
		ui.Step("cluster", "%s  without a node", c.URL())
	}
	switch {
	case o.isResumed:
		ui.Step("data", "resumed from %s; --reset starts afresh", o.Data)
	case o.Data != "":
		ui.Step("data", "kept in %s until you pass --reset", o.Data)
	}
	if remedy := sandbox.UserRemedy(); remedy != "" && o.restriction == nil {
		ui.Step("warning", "%s", remedy)
	}
	if o.Observe {
		ui.Step("observe", "undeclared connections are allowed and recorded; 'writ suggest' prints their declarations")
	}
}

func loadEnvironment(ctx context.Context, ui *terminal.Printer, p *project.Project, o Options) (e project.Environment, err error) {
	devloop.SelectEnvironment(ui, p)
	if err := p.DiscoverEnvironments(ctx); err != nil {
		return e, err
	}
	if _, err := p.Environment(); err != nil {
		return e, err
	}

	selection, err := subset.Select(ctx, p, o.Select, nil)
	if err != nil {
		return e, err
	}
	p.Derive = selection.Narrow
	p.RefuseMistakes = true

	// The node is this machine, whatever platform the environment has.
	p.Images, err = host.BuildLocalImages(ctx, ui, p, o.builds)
	if err != nil {
		return e, err
	}
	r, err := p.Load(ctx)
	if err != nil {
		return e, err
	}
	e = r.Environments[0]
	for _, pin := range append(e.Spec.Pins(), e.Pins...) {
		ui.Step("note", "the environment names %s; 'writ up' runs it in a local cluster instead", pin)
	}
	ui.Step("render", "%d documents from %d files  %.19s", len(e.Documents), len(e.Reads), e.Digest)
	selection.Print(ui)
	return e, storeHelloImage(e.Bundle)
}

// storeHelloImage makes the placeholder image if a document uses it.
func storeHelloImage(b *render.Bundle) error {
	if !slices.ContainsFunc(b.Documents, func(d render.Document) bool { return bytes.Contains(d.Object.JSON(), []byte(`"`+hello.Image+`"`)) }) {
		return nil
	}
	store, err := host.OpenImages()
	if err == nil {
		_, err = store.StoreExecutable(hello.Image)
	}
	return err
}

// commitEnvironment plans an environment, prints the plan and commits it. It returns the
// change to wait for, which is nil where pods cannot run.
func (w *watcher) commitEnvironment(ctx context.Context, p *project.Project, e project.Environment) (*deploy.Change, error) {
	ui := w.UI
	o := w.options

	change, err := deploy.NewLocalCluster(ui, w.client).PlanEnvironment(ctx, p, e, apply.Options{
		Adopt: true, ForceFields: []string{"all"}, Observe: o.Observe, SkipCanaries: true,
		KeepData: true, Waiver: deploy.DevelopmentWaiver,
	})
	if err != nil {
		return nil, o.suggestReset(err)
	}
	if w.IsSettled() && !change.Plan.Asks() {
		return nil, cmp.Or(w.updateRecord(ctx, change), devloop.ErrUnchanged)
	}

	ui.ReleaseSteps()
	fmt.Fprintln(ui.Out)
	change.Plan.Print(ui.Out, ui.Color)
	fmt.Fprintln(ui.Out)

	options := deploy.Options{Timeout: o.Timeout, FailsOnCrashLoop: o.Command != nil, AllowsSelfSigned: true, Accept: o.Accept}
	change.UploadImages(ctx, e.Spec.Name)
	if o.restriction != nil {
		return nil, commitWithoutPods(ctx, ui, change, options)
	}

	if change.Plan.IsStaged() {
		var stop func()
		ctx, stop = w.InterruptOnSave(ctx)
		defer stop()
	}
	w.monitor.Change = change
	if _, err := change.Commit(ctx, options); err != nil {
		if devloop.NeedsConsent(err) {
			err = o.suggestReset(err)
		}
		return nil, err
	}
	ui.Step("applied", "revision %d, one transaction", change.Revision())
	return change, nil
}

// suggestAtExit prints missing declarations before their records are lost.
func suggestAtExit(ctx context.Context, ui *terminal.Printer, c *client.Client) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	time.Sleep(500 * time.Millisecond) // the node reports connections several times a second
	ui.Step("suggest", "declarations that enforce mode needs:")
	if err := PrintSuggestions(ctx, ui, c, "", ""); err != nil {
		ui.Step("warning", "read the recorded connections: %v", err)
	}
}

func printUsage(ui *terminal.Printer, run *runDir) {
	ui.Step("look", "writ logs -f · writ exec WORKLOAD -- COMMAND · writ get all · writ get refused")
	ui.Step("kubectl", "export KUBECONFIG=%s", shellword.Quote(run.kubeconfig()))
	fmt.Fprintf(ui.Err, "\n%s\n\n", terminal.Paint(ui.ErrColor, terminal.Dim, "Ctrl-C stops everything."))
}
