package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/writ-dev/writ/internal/confine"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Argument is the first argument of a process that must call Main.
const Argument = "__eval"

// Limits of an evaluation unless Options set others.
const (
	DefaultTimeout = 60 * time.Second
	DefaultMemory  = 2 << 30 // bytes
)

// stackPerCall is how many bytes of stack there are for a call: so many that by default
// there is as much as the languages' own tools have, since real programs need it.
const stackPerCall = 2 << 20

// MaxResult bounds a result as JSON, in bytes.
const MaxResult = 512 << 20

// Options configure a Pool.
type Options struct {
	// Root is the directory that is the module root of all programs. The FS of
	// a Program must be that directory too. Only its lang.Edits are used, and
	// its Library is not.
	Root string
	// Size is how many processes there are at most, hence how many programs
	// are evaluated at a time; 0 means one for each processor.
	Size int
	// Programs, with Still, is how many programs there are, if that is known. Fewer than
	// Size get more processors each.
	Programs int
	// Timeout is how much CPU time an evaluation may use, including that of the
	// tools it runs; 0 means DefaultTimeout. Waiting for a CPU does not count.
	Timeout time.Duration
	// WallTimeout bounds the elapsed time of an evaluation, for one that is blocked;
	// 0 means ten times Timeout, and at least 30 seconds.
	WallTimeout time.Duration
	// Memory is how many bytes a process may use; 0 means DefaultMemory. The
	// process itself needs some 50 MiB.
	Memory int64
	// Stack is how many calls may be inside calls; 0 means lang.DefaultStack.
	// The processor's stack of a process is bounded to stackPerCall for each,
	// for languages that do not count calls.
	Stack int
	// Command is the program to start and its arguments; nil means this
	// executable with Argument.
	Command []string
	// Env is the environment of the processes, and Dir their working
	// directory. Nothing may depend on either: they are for proving that.
	Env []string
	Dir string
	// Still says that the files below Root do not change as long as there is the
	// pool, or that changes need not be seen: all programs then see about one state,
	// and what they have in common is read once. It is for many small programs: a
	// process is given the next one before it has answered.
	Still bool
	// Fresh gives every evaluation a process of its own.
	Fresh bool
	// Traced, when not nil, is told what each program traced that did; from several
	// goroutines.
	Traced func([]lang.Trace)
}

// Pool evaluates programs in processes that are started as needed and used
// again. It is safe for concurrent use. Close ends the processes; so does the
// end of this process, whatever ends it.
type Pool struct {
	o     Options
	slots chan struct{}

	mu      sync.Mutex
	running []*process
	// retired are the spent processes that may still be asked for explanations.
	retired []*process
	closed  bool
	// waiting says that a program waits for a process to be idle, which is told it.
	waiting bool
	idle    chan struct{}
}

// NewPool makes a pool; it starts no process yet.
func NewPool(o Options) (*Pool, error) {
	if o.Timeout <= 0 {
		o.Timeout = DefaultTimeout
	}
	if o.WallTimeout <= 0 {
		o.WallTimeout = defaultWallTimeout(o.Timeout)
	}
	if o.Memory <= 0 {
		o.Memory = DefaultMemory
	}
	if o.Stack <= 0 {
		o.Stack = lang.DefaultStack
	}
	if o.Size <= 0 {
		o.Size = runtime.GOMAXPROCS(0)
	}
	if o.Command == nil {
		self, err := os.Executable()
		if err != nil {
			return nil, fmt.Errorf("find this executable: %w", err)
		}
		o.Command = []string{self, Argument}
	}
	ahead := 1
	if o.Still && !o.Fresh {
		ahead = 2
	}
	return &Pool{o: o, slots: make(chan struct{}, ahead*o.Size), idle: make(chan struct{}, 1)}, nil
}

// Start starts a process, if there is none, for who knows that one will be needed
// and has something else to do before. What goes wrong shows when it is asked.
func (p *Pool) Start() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.running) > 0 || p.closed {
		return
	}
	if w, err := start(p.o); err == nil {
		p.running = append(p.running, w)
	}
}

// Close ends the processes that are idle, and those in use when their
// evaluation ends.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	idle := slices.DeleteFunc(p.running, func(w *process) bool { return w.asked > 0 })
	idle = append(idle, p.retired...)
	p.running = nil
	p.retired = nil
	p.mu.Unlock()

	endAll(idle)
}

// Evaluator returns the evaluator of a language, which is a key of the map that
// Main is given. When the context of an evaluation ends first, its process is
// killed and the context's error returned.
func (p *Pool) Evaluator(language string) lang.Evaluator { return front{p, language} }

// Linter returns the linter of a language that has one. An analysis that exceeds
// a limit is a diag.List with one of the codes of lang.
func (p *Pool) Linter(language string) lang.Linter { return front{p, language} }

// front is a language's front end in the processes of a pool.
type front struct {
	pool     *Pool
	language string
}

// Eval satisfies lang.Evaluator.
func (e front) Eval(ctx context.Context, program lang.Program) (*lang.Result, error) {
	a, err := e.pool.ask(ctx, program, request{Language: e.language})
	if err != nil {
		return nil, err
	}
	if a.Result == nil && len(a.Diagnostics) == 0 {
		return nil, fmt.Errorf("decode evaluation of %s: the answer is empty", program.Entry)
	}
	return a.Result, a.Diagnostics.Err()
}

// Lint satisfies lang.Linter.
func (e front) Lint(ctx context.Context, program lang.Program) (found diag.List, reads []lang.Read, err error) {
	a, err := e.pool.ask(ctx, program, request{Language: e.language, Lint: true})
	if err != nil {
		return nil, nil, err
	}
	return a.Found, a.Reads, a.Diagnostics.Err()
}

// Do has a task done in a process, which must have one of that name. About is
// JSON.
func (p *Pool) Do(ctx context.Context, task string, program lang.Program, about []byte) (made []byte, reads []lang.Read, err error) {
	a, err := p.ask(ctx, program, request{Task: task, About: about})
	if err != nil {
		return nil, nil, err
	}
	return a.made, a.Reads, a.Diagnostics.Err()
}

// ask adds the program to a request and has it answered.
func (p *Pool) ask(ctx context.Context, program lang.Program, r request) (*response, error) {
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	r.Root, r.Time, r.Memory, r.Stack, r.Still = p.o.Root, p.o.Timeout, p.o.Memory, cmp.Or(program.Stack, p.o.Stack), p.o.Still
	r.Confinement, r.Edits = confine.GetPolicy(ctx), lang.Edits(program.FS)
	r.Entry, r.Inputs, r.Offers, r.Overlay, r.Settings = program.Entry, program.Inputs, program.Offers, program.Overlay, program.Settings
	r.Tests, r.Cover, r.Explain, r.Expression = program.Tests, program.Cover, program.Explain, program.Expression
	r.OnlyExplained = program.OnlyExplained

	if len(r.Explain) == 0 {
		p.endRetired()
	} else if w := p.takeRetaining(r.identifyProgram()); w != nil {
		a, err := p.askOne(ctx, w, r)

		// A new process may succeed where one that is full of another value did not.
		if err == nil || ctx.Err() != nil {
			return p.passTraces(a, r), err
		}
	}

	for {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		w, err := p.take(ctx)
		if err != nil {
			return nil, err
		}
		a, err := p.askOne(ctx, w, r)
		if errors.Is(err, errGone) {
			continue
		}
		return p.passTraces(a, r), err
	}
}

// passTraces reports the traces of a response, which may be nil, and returns the response.
// The traces of a program that is only explained were reported when it was rendered.
func (p *Pool) passTraces(a *response, r request) *response {
	if a != nil && len(a.Traces) > 0 && p.o.Traced != nil && !r.OnlyExplained {
		p.o.Traced(a.Traces)
	}
	return a
}

// errGone says that a process ended with a program before the one asked for.
var errGone = errors.New("the worker process has exited")

func (p *Pool) askOne(ctx context.Context, w *process, r request) (*response, error) {
	next, sent := w.send(ctx, p.o.WallTimeout, r)

	var retained string
	defer func() {
		p.give(w, retained)
		close(next)
	}()

	if w.gone || (w.isSpent && len(r.Explain) == 0) {
		w.gone = true
		return nil, errGone
	}
	err := w.begin(ctx, max(p.o.WallTimeout, startTime))
	limited, cancel := context.WithTimeout(ctx, p.o.WallTimeout)
	defer cancel()
	begin := time.Now()
	var a *response
	if err == nil {
		a, err = w.answer(limited, sent)
	}
	if err != nil {
		w.gone = true
		return nil, p.explain(ctx, limited, w, r.Entry, r.Lint, time.Since(begin), err)
	}

	isCostly := time.Since(begin) >= costlyEvaluation
	if isCostly && len(r.Explain) == 0 && len(a.Diagnostics) == 0 {
		retained = r.identifyProgram()
	}

	// A process that holds much memory makes room for a new one.
	w.isSpent = w.isSpent || a.Spent
	mayRetire := p.o.Still && retained != ""
	w.gone = p.o.Fresh || (w.isSpent && !mayRetire)
	return a, nil
}

// patience is how long one program waits for a process to be idle before another is
// started: that takes about as long, and most programs less.
const patience = 50 * time.Millisecond

// take returns the process that has least to do, or a new one.
func (p *Pool) take(ctx context.Context) (*process, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.leastBusy()
	if w != nil && w.asked > 0 && len(p.running) < p.o.Size && !p.waiting && !p.o.Fresh {
		p.waiting = true
		p.mu.Unlock()
		select {
		case <-p.idle:
		case <-time.After(patience):
		case <-ctx.Done():
		}
		p.mu.Lock()
		p.waiting = false
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		w = p.leastBusy()
	}
	if w == nil || w.asked > 0 && len(p.running) < p.o.Size {
		var err error
		if w, err = start(p.o); err != nil {
			return nil, err
		}
		p.running = append(p.running, w)
	}
	w.asked++
	return w, nil
}

func (p *Pool) leastBusy() (w *process) {
	for _, x := range p.running {
		if w == nil || x.asked < w.asked {
			w = x
		}
	}
	return w
}

// give takes a process back, and ends one that is not to go on.
func (p *Pool) give(w *process, retained string) {
	p.mu.Lock()
	w.asked--
	w.retained = retained
	if w.gone || w.isSpent {
		p.running = slices.DeleteFunc(p.running, func(x *process) bool { return x == w })
	}

	end := w.asked == 0 && (w.gone || p.closed)
	if w.asked == 0 && w.isSpent && !end {
		p.retired = append(p.retired, w)
	}
	if p.waiting && w.asked == 0 && !w.isSpent && !end {
		select {
		case p.idle <- struct{}{}:
		default: // it is told already
		}
	}
	p.mu.Unlock()
	if end {
		w.end()
	}
}

// explain ends a process that did not answer and says why it did not.
func (p *Pool) explain(ctx, limited context.Context, w *process, entry string, lint bool, took time.Duration, err error) error {
	out := w.kill()
	took = took.Round(10 * time.Millisecond)
	what := "evaluation"
	d := diag.Diagnostic{Pos: diag.Position{File: p.fileOf(entry)}, Hint: "look for infinite recursion or a very large comprehension, or raise the limit: "}
	if lint {
		what = "the analysis of the file and its imports"
		d.Hint = "import less, split the file, or raise the limit: "
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case out.code == exitTime:
		d.Code = lang.CodeTime
		d.Message = fmt.Sprintf("%s took longer than %s and was stopped", what, p.o.Timeout)
		d.Hint += "--time, or limits.time in writ.yaml"
	case out.code == exitFallbackTime:
		d.Code = lang.CodeTime
		d.Message = fmt.Sprintf("repeating the evaluation with go-jsonnet took longer than %s and was stopped", p.o.Timeout)
		d.Hint = "raise the limit: --time, or limits.time in writ.yaml"
	case limited.Err() != nil:
		d.Code = lang.CodeTime
		d.Message = fmt.Sprintf("%s did not finish within %s of wall-clock time and was stopped", what, p.o.WallTimeout)
		d.Hint = "look for a blocked helm or kustomize, or an overloaded machine; this limit grows with --time, or limits.time in writ.yaml"
	case out.memory():
		d.Code = lang.CodeMemory
		d.Message = fmt.Sprintf("%s needs more than %s of memory and was stopped after %s", what, size(p.o.Memory), took)
		d.Hint += "--memory, or limits.memory in writ.yaml"
	case out.stack():
		d.Code = lang.CodeStack
		d.Message = fmt.Sprintf("%s overflowed its %d KiB stack, the limit for a stack depth of %d, and was stopped after %s", what, p.o.Stack*stackPerCall>>10, p.o.Stack, took)
		d.Hint = "look for recursion or a deeply nested expression, or raise the limit: --stack, or limits.stack in writ.yaml"
	case errors.Is(err, errTooLarge):
		d.Code, d.Hint = "LANG105", "look for a comprehension that generates too much"
		d.Message = fmt.Sprintf("the result is larger than %d MiB", MaxResult>>20)
	case out.status != "":
		d.Code, d.Hint = "LANG104", ""
		d.Message = "the worker process exited: " + out.String()
	default:
		return fmt.Errorf("evaluate %s: %w", entry, err)
	}
	return w.preferProvisional(d)
}

// size writes a number of bytes in the largest unit in which it is a whole one.
func size(n int64) string {
	for _, unit := range []string{"bytes", "KiB"} {
		if n%1024 != 0 {
			return fmt.Sprintf("%d %s", n, unit)
		}
		n /= 1024
	}
	return fmt.Sprintf("%d MiB", n)
}

// fileOf is the file of the program that an entry is, where it has only one: what
// was stopped cannot tell where it was.
func (p *Pool) fileOf(entry string) string {
	root, err := os.OpenRoot(p.o.Root)
	if err != nil {
		return entry
	}
	defer root.Close()
	files, err := lang.ReadDir(root.FS(), entry)
	if err != nil {
		return entry // a file, most often
	}
	var found []string
	for _, f := range files {
		name := f.Name()
		if ext := path.Ext(name); !f.IsDir() && !lang.IsTest(name) && name[0] != '_' && name[0] != '.' && (ext == ".cue" || name == "main.jsonnet") {
			found = append(found, path.Join(entry, name))
		}
	}
	if len(found) != 1 {
		return entry
	}
	return found[0]
}
