// Package devloop has what writ up does in the same way in a local cluster and on a Kubernetes
// context: it chooses the environment, applies the project again after each save, and serves
// the web page.
package devloop

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/internal/watch"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// defaultEnvironment is run if none is chosen. Commands that change a shared
// cluster have no default.
const defaultEnvironment = "dev"

// SelectEnvironment selects dev, if the project has it and the user has chosen none.
func SelectEnvironment(ui *terminal.Printer, p *project.Project) {
	if len(p.Environments) == 0 && slices.Contains(p.File.EnvironmentNames(), defaultEnvironment) {
		p.Environments = []string{defaultEnvironment}
		ui.Step("env", "%s; choose another with --env", defaultEnvironment)
	}
}

// ErrUnchanged is the result of an Apply that had nothing to do. See [Loop.IsSettled].
var ErrUnchanged = errors.New("no document has changed")

// Finish waits for a committed change, and reports that it is ready.
type Finish func(context.Context) error

// Loop applies a project again after each save.
type Loop struct {
	UI     *terminal.Printer
	Config project.Config
	// DataDir, if set, is not watched.
	DataDir string
	// Apply builds, renders, plans and commits a save. It calls TrackReads. Its Finish is nil if
	// there is nothing to wait for.
	Apply func(context.Context, *project.Project) (Finish, error)
	// Idle, if set, runs until the next save.
	Idle func(context.Context)
	// Survivor names what keeps running after a failure.
	Survivor string
	// KeepsData says that the data survives a restart of the command.
	KeepsData bool

	// root is that of the last project that opened; watched and reads are its known sources.
	root     string
	watched  watch.Options
	reads    []string
	snapshot *watch.Snapshot
	// saved are the files whose change has interrupted a commit.
	saved []string
	// isSettled says that the last apply has succeeded and become ready.
	isSettled bool
	// endCommit releases the context of the last commit.
	endCommit context.CancelFunc
}

// TakeSnapshot records the project's sources. Call it before they are built.
func (l *Loop) TakeSnapshot(ctx context.Context, p *project.Project) {
	o := watch.Options{Tree: p.Root}
	cache, _ := host.CacheDir() // without these directories, nothing is written to them
	state, _ := host.StateDir()
	for _, dir := range []string{cache, state, l.DataDir} {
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
			o.Dirs, o.Files = l.watched.Dirs, l.watched.Files // until go.mod is repaired
			break
		}
	}

	l.root = p.Root
	l.watched = o
	l.refreshSnapshot()
}

func (l *Loop) refreshSnapshot() {
	l.snapshot = watch.TakeSnapshot(l.watched)
	l.snapshot.Track(l.reads)
}

// TrackReads also watches the files that a bundle was rendered from. Before TakeSnapshot, it
// does nothing.
func (l *Loop) TrackReads(b *render.Bundle) {
	if l.snapshot == nil {
		return
	}

	l.reads = nil
	for _, r := range b.Reads {
		l.reads = append(l.reads, filepath.Join(l.root, filepath.FromSlash(r.File)))
	}
	l.snapshot.Track(l.reads)
}

// InterruptOnSave returns the context for a commit that waits for hooks or waves. Until stop is
// called, a save cancels it, since that may be the fix for what never finishes. Before
// TakeSnapshot, it does nothing.
func (l *Loop) InterruptOnSave(ctx context.Context) (_ context.Context, stop func()) {
	if l.snapshot == nil {
		return ctx, func() {}
	}
	if l.endCommit != nil {
		l.endCommit()
	}

	ctx, l.endCommit = context.WithCancel(ctx) // the change's Finish still reads logs with it
	watching, stopWatching := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		l.saved = l.snapshot.Wait(watching)
		if l.saved != nil {
			l.endCommit()
		}
	})

	return ctx, func() {
		stopWatching()
		watcher.Wait()
	}
}

// LoadFirst calls load, which builds and renders the project. If that fails after TakeSnapshot,
// it tries again after each save. It returns the project that has loaded.
func (l *Loop) LoadFirst(ctx context.Context, p *project.Project, load func(*project.Project) error) (*project.Project, error) {
	err := load(p)
	for err != nil && l.snapshot != nil && ctx.Err() == nil && !errors.As(err, new(terminal.UsageError)) {
		diag.Print(l.UI.Err, err)
		l.UI.Step("failed", "nothing runs yet; fix the error and save again")
		l.UI.Step("watching", "%s", l.root)

		changed := l.snapshot.Wait(ctx)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		p, err = l.openSave(ctx, changed)
		if err == nil {
			err = load(p)
		}
	}
	return p, err
}

// IsSettled reports whether the last apply has succeeded and become ready. Only then may Apply
// skip a save that changes nothing.
func (l *Loop) IsSettled() bool { return l.isSettled }

// Run takes the results of the first apply, and then applies each save until ctx ends.
func (l *Loop) Run(ctx context.Context, finish Finish, err error) {
	for {
		changed := l.saved
		l.saved = nil
		if changed == nil {
			changed = l.waitForSave(ctx, finish, err)
		} else {
			l.isSettled = false
		}
		if ctx.Err() != nil {
			return
		}

		finish, err = l.applySave(ctx, changed)
	}
}

// NeedsConsent reports whether a plan was refused because it deletes data, which only --accept allows.
func NeedsConsent(err error) bool {
	return slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == "DELETES" })
}

func (l *Loop) suggestRemedy(err error) string {
	if !NeedsConsent(err) {
		return "fix the error and save again"
	}

	const remedy = "undo the edit, or restart 'writ up' with the flag that the error names"
	if l.KeepsData {
		return remedy + "; the data survives the restart"
	}
	return remedy + "; the restart loses all data"
}

// waitForSave reports the outcome of an apply and then calls Idle. A save interrupts both, since
// it may be the fix for a rollout that never finishes.
func (l *Loop) waitForSave(ctx context.Context, finish Finish, err error) []string {
	idle, cancel := context.WithCancel(ctx)
	saved := make(chan []string, 1)
	go func() {
		defer cancel()
		saved <- l.snapshot.Wait(idle)
	}()

	if errors.Is(err, ErrUnchanged) {
		l.UI.Step("unchanged", "%v", err)
	} else {
		l.isSettled = l.reportOutcome(idle, finish, err)
	}
	if l.Idle != nil {
		l.Idle(idle)
	}
	return <-saved
}

// reportOutcome prints the error of an apply, or calls finish unless it is nil.
func (l *Loop) reportOutcome(ctx context.Context, finish Finish, err error) (isReady bool) {
	if err != nil && ctx.Err() == nil {
		diag.Print(l.UI.Err, err)
		l.UI.Step("failed", "the %s keeps running; %s", l.Survivor, l.suggestRemedy(err))
	}
	if finish != nil {
		err = finish(ctx)
		if err != nil && ctx.Err() == nil {
			diag.Print(l.UI.Err, err)
		}
	}

	if ctx.Err() == nil {
		l.UI.Step("watching", "%s", l.root)
	}
	return err == nil
}

func (l *Loop) applySave(ctx context.Context, changed []string) (Finish, error) {
	p, err := l.openSave(ctx, changed)
	if err != nil {
		return nil, err
	}
	return l.Apply(ctx, p)
}

// openSave names the changed files, opens the project again and records its sources.
func (l *Loop) openSave(ctx context.Context, changed []string) (*project.Project, error) {
	name := locate.From(filepath.Dir(changed[0]))(diag.Position{File: filepath.Base(changed[0])}).File
	if len(changed) > 1 {
		name += fmt.Sprintf(" and %d more", len(changed)-1)
	}
	l.UI.Step("changed", "%s", terminal.Sanitize(name))
	l.reads = append(l.reads, changed...) // a failed render does not say what it read

	p, err := project.Open(l.Config)
	if err != nil {
		l.refreshSnapshot()
		return nil, err
	}

	l.TakeSnapshot(ctx, p)
	return p, nil
}
