package localcluster

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/devloop"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
	"github.com/writ-dev/writ/cmd/writ/internal/ui"
	"github.com/writ-dev/writ/nodeagent"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// watcher applies a project to the local cluster again after each save.
type watcher struct {
	devloop.Loop
	options Options
	client  *client.Client
	page    devloop.Page
	monitor devloop.Monitor
}

func newWatcher(out *terminal.Printer, config project.Config, o Options) *watcher {
	w := &watcher{UI: out, Config: config, DataDir: o.Data, Survivor: "application", options: o}
	if o.restriction != nil {
		w.Survivor = "control plane"
	}

	w.Idle = func(ctx context.Context) { w.monitor.Follow(ctx, out) }
	w.Apply = w.applySave
	return w
}

func (w *watcher) startPage(ctx context.Context) (stop func(), err error) {
	return w.page.Start(ctx, w.UI, w.options.ports, ui.Options{Client: w.client, Direct: w.client, Home: "default"})
}

// awaitChange returns nil if change is.
func (w *watcher) awaitChange(change *deploy.Change, b *render.Bundle) devloop.Finish {
	if change == nil {
		return nil
	}
	return func(ctx context.Context) error { return w.reportReadiness(ctx, change, b) }
}

func (w *watcher) reportReadiness(ctx context.Context, change *deploy.Change, b *render.Bundle) error {
	if err := change.Finish(ctx); err != nil {
		return err
	}

	w.UI.Step("ready", "all objects are ready")
	_, err := w.printAddresses(ctx, b)
	return err
}

// printAddresses prints the addresses that are new, and returns all.
func (w *watcher) printAddresses(ctx context.Context, b *render.Bundle) ([]published.Address, error) {
	var locate published.NodePortLocator
	if o := w.options; o.yieldsPorts {
		locate = func(p corev1.ServicePort) int32 {
			return o.ports.Recall(nodeagent.NameNodePort(p.NodePort, p.Protocol))
		}
	}

	addresses, err := published.List(ctx, w.client, b.Documents, locate)
	w.page.SetAddresses(addresses)
	for _, a := range addresses {
		w.UI.StepOnce("open", a.String())
	}
	return addresses, err
}

// routineSteps are printed by every load, so they are omitted for a save that changes nothing.
var routineSteps = []string{"env", "image", "note", "render", "changed", "selected", "left out"}

// applySave builds, renders, plans and commits. Nobody confirms the plan, so a
// half-edited file must not get past the deletion limit.
func (w *watcher) applySave(ctx context.Context, p *project.Project) (devloop.Finish, error) {
	w.UI.HoldSteps(routineSteps)
	defer w.UI.ReleaseSteps()

	e, err := loadEnvironment(ctx, w.UI, p, w.options)
	if err != nil {
		return nil, err
	}

	w.TrackReads(e.Bundle)
	change, err := w.commitEnvironment(ctx, p, e)
	if errors.Is(err, devloop.ErrUnchanged) {
		w.UI.DropSteps()
		w.page.SetProject(p, e)
	}
	if err != nil {
		return nil, err
	}
	w.page.SetProject(p, e)
	return w.awaitChange(change, e.Bundle), nil
}

// updateRecord commits a change of no object, without output. The record still changes if lines
// have moved, because the fixes for refused connections take their positions from it.
func (w *watcher) updateRecord(ctx context.Context, change *deploy.Change) error {
	if change.Plan.Record == nil {
		return nil
	}
	if _, err := change.Commit(ctx, deploy.Options{Timeout: w.options.Timeout, NoWait: true}); err != nil {
		return err
	}
	return change.Finish(ctx)
}
