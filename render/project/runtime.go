package project

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/bundler"
	"github.com/writ-dev/writ/lang/split"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
	"github.com/writ-dev/writ/render/units"
	"github.com/writ-dev/writ/render/why"
	"github.com/writ-dev/writ/stdlib"
)

// Runtime configures where programs are evaluated, and the callbacks that observe
// evaluation. All fields are optional.
type Runtime struct {
	// Workers evaluates programs in child processes of this executable, which must call
	// [ServeWorker]. Resource limits and Trace require it.
	Workers bool
	// MaxLimits caps the default limits and those in writ.yaml and [Settings]. A zero
	// field sets no cap.
	MaxLimits render.Limits
	// Background, if set, lets workers exit asynchronously. The caller must wait on it.
	Background *sync.WaitGroup
	// OpenCache opens the evaluation cache. If it fails, nothing is cached.
	OpenCache func() (*cache.Cache, error)
	// Render, if set, is called in place of evaluating each program. Vendored packages
	// are then not verified.
	Render func(context.Context, render.Options) (*render.Bundle, error)
	// Progress is called with the number of programs evaluated so far and their total.
	// In the last call, total is 0.
	Progress func(done, total int)
	// Trace receives std.trace output, possibly concurrently.
	Trace func([]lang.Trace)
	// Warn receives warnings. If it is nil, they are discarded.
	Warn func(diag.List)
}

// ServeWorker runs the current process as an evaluation worker, on standard input and
// output. A program that sets [Runtime.Workers] must call it when its first argument is
// [worker.Argument].
func ServeWorker(ctx context.Context) error {
	splitter := &cue.Splitter{}
	front := frontend.Reusing()
	front[render.CUE] = splitter.Whole()

	s := worker.Service{Evaluators: map[string]lang.Evaluator{}, Library: stdlib.FS(), Tasks: map[string]worker.Task{units.Task: units.Serve(front)}}
	s.Tasks[split.Task] = split.Serve(splitter)
	for l, e := range front {
		s.Evaluators[string(l)] = e
	}
	front[render.Jsonnet] = worker.SaveMemory(front[render.Jsonnet]) // for the task
	return worker.Main(ctx, os.Stdin, os.Stdout, s)
}

// capLimits lowers the project's limits to MaxLimits.
func (p *Project) capLimits() {
	l, most := &p.File.Limits, p.MaxLimits
	l.Time = capLimit(l.Time, worker.DefaultTimeout, most.Time)
	l.Memory = capLimit(l.Memory, worker.DefaultMemory, most.Memory)
	l.Stack = capLimit(l.Stack, lang.DefaultStack, most.Stack)
}

func capLimit[T ~int | ~int64](limit, byDefault, most T) T {
	if most > 0 && cmp.Or(limit, byDefault) > most {
		return most
	}
	return limit
}

func newWorkerOptions(root string, l render.Limits) worker.Options {
	return worker.Options{Root: root, Timeout: l.Time, Memory: l.Memory, Stack: l.Stack}
}

func (r Runtime) forwardTraces(root string, traces []lang.Trace) {
	if r.Trace == nil {
		return
	}
	move, traces := locate.From(root), slices.Clone(traces)
	for i := range traces {
		traces[i].Pos = move(traces[i].Pos)
	}
	r.Trace(traces)
}

func (l *loader) recordTraces(traces []lang.Trace) {
	l.traced.CompareAndSwap(false, len(traces) > 0)
	l.forwardTraces(l.Root, traces)
}

func (l *loader) openPool(programs int) (err error) {
	if l.pool == nil {
		o := newWorkerOptions(l.Root, l.File.Limits)
		o.Traced = l.recordTraces
		o.Still = true
		o.Programs = programs
		l.pool, err = worker.NewPool(o)
	}
	return err
}

// prestartWorkers overlaps process startup with listing the programs.
func (l *loader) prestartWorkers() {
	programs := 1
	if selected, _ := l.File.Selected(l.Environments); len(l.File.Units) > 0 || len(selected) > 1 {
		programs = runtime.GOMAXPROCS(0)
	}
	if l.Workers && l.openPool(programs) == nil {
		l.pool.Start()
	}
}

// releasePool ends the workers. A report keeps a worker that can explain its findings.
func (l *loader) releasePool() {
	switch {
	case l.pool == nil || !l.isReporting:
		l.closePool()
	case l.Background != nil:
		l.Background.Go(l.pool.Shrink)
	default:
		l.pool.Shrink()
	}
}

func (l *loader) closePool() {
	if l.pool != nil && l.Background != nil {
		l.Background.Go(l.pool.Close)
	} else if l.pool != nil {
		l.pool.Close()
	}
	l.pool = nil
}

// Module is an open module root with evaluators for its programs.
type Module struct {
	// FS holds the files below the module root.
	FS fs.FS
	// Evaluators holds the evaluator for each language.
	Evaluators map[render.Language]lang.Evaluator
	// Close closes the module root and stops any workers.
	Close func()
}

// OpenModule opens a module root and verifies its vendored packages. limits apply only
// with r.Workers. The caller must call [Module.Close].
func (r Runtime) OpenModule(root string, limits render.Limits) (*Module, error) {
	return r.openModule(newWorkerOptions(root, limits), ".")
}

func (r Runtime) openModule(o worker.Options, packageHomes ...string) (*Module, error) {
	root, err := os.OpenRoot(o.Root)
	if err != nil {
		return nil, fmt.Errorf("open the module root: %w", err)
	}
	m := &Module{FS: root.FS(), Evaluators: frontend.NewEvaluators(), Close: func() { root.Close() }}
	for _, home := range packageHomes {
		if _, err := bundler.VerifyIn(m.FS, home); err != nil {
			m.Close()
			return nil, locate.Error(err, o.Root)
		}
	}
	if !r.Workers {
		return m, nil
	}
	o.Traced = func(traces []lang.Trace) { r.forwardTraces(o.Root, traces) }
	pool, err := worker.NewPool(o)
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	for name := range m.Evaluators {
		m.Evaluators[name] = pool.Evaluator(string(name))
	}
	m.Close = func() { pool.Close(); root.Close() }
	r.splitModule(m, o.Root, pool)
	return m, nil
}

// Explain calls ask with a [why.Asker], which traces rendered values to their sources
// and is valid only during the call. The error of ask is passed through
// [Project.Locate].
func (p *Project) Explain(ask func(why.Asker) error) error {
	m, err := Runtime{Workers: p.Workers}.OpenModule(p.Root, p.File.Limits)
	if err != nil {
		return err
	}
	defer m.Close()

	return p.Locate(ask(p.newAsker(ApplyUnsaved(m.FS, p.Root, p.Unsaved), m.Evaluators)))
}

func (p *Project) newAsker(module fs.FS, evaluators map[render.Language]lang.Evaluator) why.Asker {
	selected := render.Select{Inputs: p.Inputs, Code: p.Code}
	return why.Asker{FS: module, Dir: p.subdir, Project: p.File, Select: selected, Evaluators: evaluators}
}

// openAsker returns an asker that uses the loader's cache, and the workers that have rendered
// the programs.
func (l *loader) openAsker() (why.Asker, error) {
	evaluators := frontend.NewEvaluators()
	if l.Workers {
		if err := l.openPool(0); err != nil {
			return why.Asker{}, err
		}
		for language := range evaluators {
			evaluators[language] = l.pool.Evaluator(string(language))
		}
	}
	return l.newAsker(l.root.FS(), units.CacheExplanations(l.session, evaluators)), nil
}

// Value evaluates the selected program and returns the value at a field path. It
// returns a [ConfigError] unless exactly one program is selected.
func (p *Project) Value(ctx context.Context, path string) (lang.Value, error) {
	l, err := p.newLoader()
	if err != nil {
		return lang.Value{}, err
	}
	defer l.close()
	targets, err := l.listTargets()
	if err != nil {
		return lang.Value{}, err
	}
	if len(targets) != 1 {
		return lang.Value{}, ConfigError(fmt.Sprintf("expected one program, got %d: select one with --unit and --env", len(targets)))
	}
	m, err := p.openModule(newWorkerOptions(p.Root, p.File.Limits), l.findPackageHomes(targets)...)
	if err != nil {
		return lang.Value{}, err
	}
	defer m.Close()
	o := targets[0].Options(m.FS, p.subdir, m.Evaluators)
	language, _ := o.DetectLanguage() // the evaluation reports a failure
	if language == render.CUE {
		if part, ok := frontend.EvaluateField(ctx, o, path); ok {
			return part, nil
		}
	}

	v, err := frontend.Evaluate(ctx, o)
	if err == nil {
		part, missing := v.Pick(path)
		if missing == nil || language != render.CUE || !strings.Contains(path, "#") {
			return part, missing
		}
	}
	v, err = frontend.Part(ctx, o, path, err)
	return v, p.Locate(err)
}

// proveReproducible renders the targets again with another directory, time zone,
// locale, CPU count and Jsonnet evaluator, and with whole CUE packages, and compares. The
// second module holds only the files that the first pass recorded, which exposes unrecorded reads.
func (l *loader) proveReproducible(ctx context.Context, targets []render.Target, bundles []*render.Bundle) error {
	if !l.Workers {
		return ConfigError("Prove requires Workers")
	}
	dir, err := os.MkdirTemp("", "writ-prove-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var reads []lang.Read
	for _, b := range bundles {
		reads = append(reads, b.Reads...)
	}
	o := newWorkerOptions(filepath.Join(dir, "another", "place"), l.File.Limits)
	o.Fresh, o.Dir = true, dir
	o.Env = []string{"TZ=Pacific/Kiritimati", "LANG=tr_TR.UTF-8", "LC_ALL=tr_TR.UTF-8", "HOME=/nonexistent", "USER=nobody", "GOMAXPROCS=1", "GOGC=20", "CUE_EXPERIMENT=", "JSONNET_PATH=/nonexistent"}
	if err := lang.Extract(l.root.FS(), reads, o.Root); err != nil {
		return fmt.Errorf("copy the module: %w", err)
	}
	m, err := Runtime{Workers: true}.openModule(o)
	if err != nil {
		return err
	}
	defer m.Close()
	targets = slices.Clone(targets)
	for i := range targets {
		targets[i].Settings.ReferenceJsonnet = true
		targets[i].Settings.WholeCUE = true
	}
	again, err := render.All(ctx, targets, render.AllOptions{Render: frontend.Render, FS: l.root.FS(), Dir: l.subdir, Evaluators: m.Evaluators})
	if failures, ok := errors.AsType[diag.List](err); ok {
		for i := range failures {
			failures[i].Notes = append(failures[i].Notes, diag.Note{Text: "in the second evaluation, which uses one CPU, whole CUE packages, and go-jsonnet for Jsonnet"})
		}
		return failures
	} else if err != nil {
		return fmt.Errorf("evaluate again: %w", err)
	}
	var problems diag.List
	for i, t := range targets {
		differences := render.Compare(bundles[i], again[i])
		for _, d := range differences {
			first, second := d.FormatValues()
			problems = append(problems, diag.Diagnostic{Code: "PROVE", Pos: d.OldPos, Object: d.Key.String(), Path: d.Path, Message: fmt.Sprintf("is not reproducible: got %s, then %s", first, second)})
		}
		if len(differences) == 0 && !slices.Equal(bundles[i].Reads, again[i].Reads) {
			problems = append(problems, diag.Diagnostic{Code: "PROVE", Pos: diag.Position{File: t.Entry}, Message: "is not reproducible: the second evaluation read different files"})
		}
	}
	return problems.Err()
}
