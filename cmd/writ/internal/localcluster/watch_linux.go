package localcluster

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/host"
	"github.com/writ-dev/writ/cmd/writ/internal/published"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/watch"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/locate"
	"github.com/writ-dev/writ/render/project"
)

// watcher applies a project again after each save.
type watcher struct {
	ui      *terminal.Printer
	config  project.Config
	options Options
	client  *client.Client

	// project is the last one that opened; watched and reads are its known sources.
	project  *project.Project
	watched  watch.Options
	reads    []string
	snapshot *watch.Snapshot
	// urls and events are those that have been printed.
	urls   []string
	events map[string]int32

	page webPage
}

// takeSnapshot records the project's sources before they are built.
func (w *watcher) takeSnapshot(ctx context.Context) {
	p := w.project
	o := watch.Options{Tree: p.Root}
	cache, _ := host.CacheDir() // without these directories, nothing is written to them
	state, _ := host.StateDir()
	for _, dir := range []string{cache, state, w.options.Data} {
		if abs, err := filepath.Abs(dir); err == nil && dir != "" {
			o.Exclude = append(o.Exclude, abs)
		}
	}
	for _, image := range p.File.Images {
		if image.Dockerfile != nil {
			source := host.LocateDockerfile(p.Dir, *image.Dockerfile)
			source.Exclude = append(source.Exclude, o.Exclude...)
			o.Scanners = append(o.Scanners, func() map[string]fs.FileInfo { return source.StatInputs(ctx) })
		}
	}
	for _, image := range p.File.Images {
		if image.Dockerfile == nil && !o.AddGoPackage(ctx, filepath.Join(p.Dir, filepath.FromSlash(image.Go))) {
			o.Dirs, o.Files = w.watched.Dirs, w.watched.Files // until go.mod is repaired
			break
		}
	}
	w.watched, w.snapshot = o, watch.TakeSnapshot(o)
	w.snapshot.Track(w.reads)
}

func (w *watcher) trackReads(b *render.Bundle) {
	w.reads = nil
	for _, r := range b.Reads {
		w.reads = append(w.reads, filepath.Join(w.project.Root, filepath.FromSlash(r.File)))
	}
	w.snapshot.Track(w.reads)
}

// run follows a committed change, then each later one, until ctx ends.
func (w *watcher) run(ctx context.Context, run *runDir, change *deploy.Change, b *render.Bundle) {
	w.events = map[string]int32{}
	printUsage(w.ui, run)
	for {
		changed := w.waitForSave(ctx, change, b)
		if ctx.Err() != nil {
			return
		}
		name := locate.From(filepath.Dir(changed[0]))(diag.Position{File: filepath.Base(changed[0])}).File
		if len(changed) > 1 {
			name += fmt.Sprintf(" and %d more", len(changed)-1)
		}
		w.ui.Step("changed", "%s", terminal.Sanitize(name))
		w.reads = append(w.reads, changed...) // a failed render does not say what it read
		var err error
		if change, b, err = w.applySave(ctx); err != nil && ctx.Err() == nil {
			diag.Print(w.ui.Err, err)

			survivor := "application"
			if w.options.restriction != nil {
				survivor = "control plane"
			}
			w.ui.Step("failed", "the %s keeps running; fix the error and save again", survivor)
		}
	}
}

// waitForSave reports the readiness of change, unless it is nil, and then events. A save
// interrupts both, since it may be the fix for a rollout that never finishes.
func (w *watcher) waitForSave(ctx context.Context, change *deploy.Change, b *render.Bundle) []string {
	idle, cancel := context.WithCancel(ctx)
	saved := make(chan []string, 1)
	go func() {
		defer cancel()
		saved <- w.snapshot.Wait(idle)
	}()
	if change != nil {
		if err := w.reportReadiness(idle, change, b); err != nil && idle.Err() == nil {
			diag.Print(w.ui.Err, err)
		}
	}
	if idle.Err() == nil {
		w.ui.Step("watching", "%s", w.project.Root)
	}
	followEvents(idle, w.ui, w.client, w.events)
	return <-saved
}

func (w *watcher) reportReadiness(ctx context.Context, change *deploy.Change, b *render.Bundle) error {
	if err := change.Finish(ctx); err != nil {
		return err
	}
	w.ui.Step("ready", "all objects are ready")
	urls, err := published.List(ctx, w.client, b.Documents)
	for _, u := range urls {
		if text := fmt.Sprint(u); !slices.Contains(w.urls, text) {
			w.urls = append(w.urls, text)
			w.ui.Step("open", "%s", text)
		}
	}
	return err
}

// applySave builds, renders, plans and commits. Nobody confirms the plan, so a
// half-edited file must not get past the deletion limit.
func (w *watcher) applySave(ctx context.Context) (*deploy.Change, *render.Bundle, error) {
	p, err := project.Open(w.config)
	if err == nil {
		w.project = p
	}
	if w.takeSnapshot(ctx); err != nil {
		return nil, nil, err
	}
	e, err := loadEnvironment(ctx, w.ui, p)
	if err != nil {
		return nil, nil, err
	}
	w.trackReads(e.Bundle)
	change, err := commitEnvironment(ctx, w.ui, w.client, p, e, w.options, apply.Consent{MaxDeletes: w.options.MaxDeletes})
	if err == nil {
		w.page.setProject(p, e)
	}
	return change, e.Bundle, err
}
