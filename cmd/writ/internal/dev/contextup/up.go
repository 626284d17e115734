// Package contextup is writ up for a kubeconfig context: it runs a temporary copy of an
// environment there, forwards its public ports to this machine, and removes it at the end.
// It works on every operating system, and never chooses a context.
package contextup

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/gctuning"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/copies"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/devloop"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/forward"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/sideload"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/site"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/subset"
	"github.com/writ-dev/writ/cmd/writ/internal/ui"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// lifetime is how long the copy of a killed command stays before it counts as expired.
const lifetime = 24 * time.Hour

// Options are the flags of writ up that apply to a context.
type Options struct {
	// Namespace is as in copies.Request. If it is empty, copies.ChooseNamespace decides.
	Namespace         string
	Select            subset.Options
	Timeout           time.Duration
	Watch, UntilReady bool
	CreateShared      bool
	// Accept is apply.CommitOptions.Accept.
	Accept []string
	// Command, if set, runs once the copy is ready, and its end removes the copy.
	Command *devloop.Command
	// BusyBox is the image of the policy test and of the placeholder application.
	BusyBox string
}

// session is one run of the command.
type session struct {
	devloop.Loop
	options   Options
	connector deploy.Connector

	// copy is the first one that was loaded. Its connection lasts for the session.
	copy      *copies.Copy
	lock      *copies.Lock
	loader    *sideload.Loader // nil if Writ cannot load images into the cluster
	forwarder *forward.Forwarder
	page      devloop.Page
	monitor   devloop.Monitor
	// addresses are the forwarded ports.
	addresses []published.Address
}

// Up runs a copy of a project in the context of f until ctx ends.
func Up(ctx context.Context, f deploy.Connector, config project.Config, o Options) error {
	ctx, stop := devloop.CancelOnHangup(ctx)
	defer stop()

	p, err := project.Open(config)
	if err != nil {
		return err
	}

	s := &session{UI: f.UI, Config: config, Survivor: "application", options: o, connector: f}
	s.Apply = s.applySave
	s.Idle = func(ctx context.Context) { s.monitor.Follow(ctx, s.UI) }
	if err := s.inspectCluster(ctx); err != nil {
		return err
	}
	if o.Watch {
		s.TakeSnapshot(ctx, p)
	}

	_, err = s.LoadFirst(ctx, p, func(p *project.Project) (err error) {
		s.copy, err = s.loadCopy(ctx, p)
		return err
	})
	if err != nil {
		return err
	}
	defer s.copy.Close()

	gctuning.Stay()
	s.lock, err = s.copy.Claim(ctx, s.buildOptions(), 0)
	if err != nil {
		return err
	}
	defer s.lock.Release()

	return s.end(ctx, s.lock.Hold(ctx, s.run))
}

// end removes the copy, unless a failure would then cost the data of an earlier run.
func (s *session) end(ctx context.Context, outcome error) error {
	if s.lock.IsLost() {
		return outcome
	}

	isReported := errors.As(outcome, new(terminal.ExitError))
	if hasFailed := outcome != nil && ctx.Err() == nil; hasFailed && !isReported {
		diag.Print(s.UI.Err, outcome) // it describes the copy before its removal
		outcome = terminal.ExitError(1)
		if !s.lock.IsNew {
			s.UI.Step("kept", "the copy of an earlier run; to start afresh, run: %s", s.formatRemoval())
			return outcome
		}
	}
	return cmp.Or(s.remove(context.WithoutCancel(ctx)), outcome)
}

// inspectCluster finds out the type of the cluster, how it gets images, and where the copy may run.
func (s *session) inspectCluster(ctx context.Context) error {
	f := &s.connector
	if f.Kubeconfig == "" && len(client.KubeconfigFromEnv()) == 0 { // not the cluster of a local writ up
		config, err := client.OpenKubeconfig("")
		if err != nil {
			return err
		}
		f.Kubeconfig = config.String()
	}

	c, err := f.Connect()
	if err != nil {
		return err
	}
	defer c.Close()

	isKubernetes, err := inspect.IsKubernetes(ctx, c.Direct)
	if err != nil {
		return fmt.Errorf("%w; check that %s is running and reachable", err, c)
	}
	if isKubernetes {
		f.Target = string(check.Kubernetes)
		s.loader, err = sideload.ReadCustomLoader(f.Context)
		if err != nil {
			return err
		}
		if s.loader == nil {
			s.loader = sideload.Detect(ctx, c.Direct, f.Context)
		}
	}
	s.UI.StepOnce("cluster", c.String())

	if s.options.Namespace == "" {
		s.options.Namespace, err = copies.ChooseNamespace(ctx, s.UI, c)
	}
	return err
}

// nameCopy returns the same name for each run in a directory, so that a run resumes the copy
// of one that was killed. A run with a command gets a new name, and so starts without data.
func (s *session) nameCopy(dir string) string {
	if s.options.Command != nil {
		dir += rand.Text()
	}

	machine, _ := os.Hostname() // the user and the directory remain
	return fmt.Sprintf("up-%.3x", sha256.Sum256([]byte(host.UserName()+"\x00"+machine+"\x00"+dir)))
}

func (s *session) loadCopy(ctx context.Context, p *project.Project) (*copies.Copy, error) {
	devloop.SelectEnvironment(s.UI, p)
	if err := p.DiscoverEnvironments(ctx); err != nil {
		return nil, err
	}
	s.unpinEnvironment(p)

	c, err := copies.Load(ctx, s.connector, p, copies.Request{
		Name: s.nameCopy(p.Dir), Namespace: s.options.Namespace, Select: s.options.Select,
		Lifetime: lifetime, CreateShared: s.options.CreateShared, Unpublished: true,
	})
	if err != nil {
		return nil, err
	}

	s.TrackReads(c.Rendered.Bundle)
	if err := s.prepareForCluster(c); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// unpinEnvironment lets the user's context replace the cluster that the environment names.
func (s *session) unpinEnvironment(p *project.Project) {
	selected, _ := p.Environment() // loading reports the error
	if selected.Context != s.connector.Context {
		for _, pin := range selected.Pins() {
			s.UI.Step("note", "the environment names %s; 'writ up' runs a copy of it in context %s", pin, s.connector.Context)
		}
	}

	site.Unpin(p)
}

// buildOptions asks for nothing and deletes no data, since nobody confirms the plans.
func (s *session) buildOptions() deploy.Options {
	return deploy.Options{
		ForceFields: []string{"all"}, KeepData: true, Waiver: deploy.DevelopmentWaiver,
		Timeout: s.options.Timeout, Yes: true, Accept: s.options.Accept,
		FailsOnCrashLoop: s.options.Command != nil,
	}
}

// run applies the copy, and serves it until ctx ends.
func (s *session) run(ctx context.Context) error {
	s.forwarder = forward.New(s.copy.Cluster.Direct, func(message string) { s.UI.Step("warning", "%s", message) })
	defer s.forwarder.Close()
	if s.options.Command == nil { // a command gets its URLs, and may run beside another writ up
		s.forwarder.Ports = devloop.OpenPorts(s.UI, s.copy.Project.Dir, "forwarded-ports.json")
	}
	s.monitor = devloop.Monitor{Client: s.copy.Cluster.Direct, Namespace: s.copy.Namespace}
	s.monitor.Earlier, _ = devloop.ListEventVersions(ctx, s.monitor.Client, s.copy.Namespace) // the user may not read Events

	var probe sync.WaitGroup
	probeCtx, stopProbe := context.WithCancel(ctx)
	defer probe.Wait()
	defer stopProbe()
	probe.Go(func() { s.reportEnforcement(probeCtx) })

	s.page.SetProject(s.copy.Project, s.copy.Rendered)
	finish, commitErr := s.commit(ctx, s.copy, s.buildOptions())
	if commitErr != nil && (!s.options.Watch || ctx.Err() != nil) {
		return commitErr
	}
	if s.options.UntilReady {
		if err := finish(ctx); err != nil {
			return err
		}
		probe.Wait()
		return ctx.Err()
	}

	if s.options.Command != nil {
		if err := finish(ctx); err != nil {
			return err
		}
		probe.Wait() // its result would interrupt the command's output
		return s.runCommand(ctx)
	}

	c := s.copy.Cluster // the page comes before the wait, which it can explain
	stopPage, err := s.page.Start(ctx, s.UI, s.forwarder.Ports, ui.Options{Client: c.Client, Direct: c.Direct, Namespace: s.copy.Namespace, Home: s.copy.Namespace, Kubernetes: c.IsKubernetes()})
	if err != nil {
		return err
	}
	defer stopPage()

	if s.options.Watch {
		s.printUsage()
		s.Run(ctx, finish, commitErr)
		return nil
	}
	if err := finish(ctx); err != nil {
		return err
	}
	s.printUsage()
	s.Idle(ctx)
	return nil
}

func (s *session) runCommand(ctx context.Context) error {
	kubeconfig, err := client.OpenKubeconfig(s.connector.Kubeconfig)
	if err != nil {
		return err
	}
	return s.options.Command.Run(ctx, devloop.Target{
		Kubeconfig: kubeconfig.String(), Context: s.connector.Context, Namespace: s.copy.Namespace, Addresses: s.addresses, Monitor: &s.monitor,
	})
}

func (s *session) applySave(ctx context.Context, p *project.Project) (devloop.Finish, error) {
	c, err := s.loadCopy(ctx, p)
	if err != nil {
		return nil, err
	}
	defer c.Close() // the client remains usable

	if err := c.EnsureShared(ctx, false); err != nil {
		return nil, err
	}
	return s.commit(ctx, c, s.buildOptions())
}

func (s *session) commit(ctx context.Context, c *copies.Copy, o deploy.Options) (devloop.Finish, error) {
	change, err := c.Begin(ctx, s.lock, o)
	if err != nil {
		return nil, err
	}
	if err := s.deliverAndCommit(ctx, c, change, o); err != nil {
		return nil, c.Record(ctx, s.lock, o, err)
	}

	s.page.SetProject(c.Project, c.Rendered)
	return func(ctx context.Context) error {
		if err := c.Record(ctx, s.lock, o, change.Finish(ctx)); err != nil {
			return err
		}

		s.UI.Step("ready", "all objects are ready")
		if s.options.UntilReady {
			return nil
		}
		return s.forwardPorts(ctx, c)
	}, nil
}

func (s *session) deliverAndCommit(ctx context.Context, c *copies.Copy, change *deploy.Change, o deploy.Options) error {
	if err := s.loadImages(ctx, c); err != nil {
		return err
	}
	if err := change.DeliverImages(ctx); err != nil {
		return err
	}

	if change.Plan.IsStaged() {
		var stop func()
		ctx, stop = s.InterruptOnSave(ctx)
		defer stop()
	}
	s.monitor.Change = change
	change.Plan.Probe = nil // reportEnforcement runs it in every session
	_, err := change.Commit(ctx, o)
	return err
}

func (s *session) forwardPorts(ctx context.Context, c *copies.Copy) error {
	ports, skipped := forward.ListPublicPorts(c.Published())
	for _, reason := range skipped {
		s.UI.Step("warning", "%s", reason)
	}

	// The front page gets the local port that several backends would prefer.
	slices.SortStableFunc(ports, func(a, b forward.Port) int { return len(a.Path) - len(b.Path) })
	opened, err := s.forwarder.Update(ctx, ports)
	s.addresses = s.forwarder.ListAddresses(ports)
	s.page.SetAddresses(s.addresses)
	for _, line := range opened {
		s.UI.Step("open", "%s", line)
	}
	return err
}

// formatClusterFlags returns the flags with which other commands reach the cluster.
func (s *session) formatClusterFlags() string {
	return " --context " + shellword.Quote(s.connector.Context) + s.copy.Cluster.FormatTargetFlag()
}

func (s *session) formatRemoval() string {
	return s.copy.FormatRemoval() + s.formatClusterFlags()
}

func (s *session) printUsage() {
	flags := "-n " + s.copy.Namespace + s.formatClusterFlags()
	s.UI.Step("look", "writ get all %s", flags)
	s.UI.Step("look", "writ logs -f %s", flags)
	s.UI.Step("look", "writ exec %s WORKLOAD -- COMMAND", flags)
	fmt.Fprintf(s.UI.Err, "\n%s\n\n", terminal.Paint(s.UI.ErrColor, terminal.Dim, "Ctrl-C removes the copy and its data."))
}

func (s *session) remove(ctx context.Context) error {
	const minTimeout = 2 * time.Minute // --timeout may have been meant only for the pods

	s.UI.Step("removing", "the copy; if this is interrupted, run: %s", s.formatRemoval())
	if err := s.lock.Remove(ctx, s.UI, s.copy.Cluster, deploy.Options{Timeout: max(s.options.Timeout, minTimeout)}); err != nil {
		return err
	}

	if s.copy.IsGuest {
		s.UI.Step("removed", "the copy from namespace %s", s.copy.Namespace)
	} else {
		s.UI.Step("removed", "namespace %s", s.copy.Namespace)
	}
	return nil
}
