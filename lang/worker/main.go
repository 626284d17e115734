package worker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/signal"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/writ-dev/writ/internal/confine"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/internal/command"
	"github.com/writ-dev/writ/lang/internal/fallback"
)

// Exit codes of a worker process.
const (
	exitAbandoned    = 84 // nobody waits for the answer
	exitTime         = 85 // the CPU time limit is exceeded
	exitMemory       = 86 // the memory limit is exceeded
	exitFallbackTime = 87 // exitTime, while go-jsonnet repeats a failed evaluation
)

// maxRequest bounds a request, in bytes.
const maxRequest = 16 << 20

// Service is what a process can be asked for.
type Service struct {
	// Evaluators are by language.
	Evaluators map[string]lang.Evaluator
	// Library is the one of all programs.
	Library fs.FS
	// Tasks are by name.
	Tasks map[string]Task
}

// Task goes on with a program where it is evaluated, so that only what is made of
// its value is sent, and not the value. About is what who asks says besides the
// program. Reads is all that was read.
type Task func(ctx context.Context, p lang.Program, about []byte) (made []byte, reads []lang.Read, err error)

// Main evaluates programs, one after another, until stdin ends: it reads a
// request, runs the evaluator of its language or the task, and writes the
// answer to stdout. It returns an error only when it cannot answer. It limits
// the memory and CPU time of the whole process. It ends the process when either is
// exceeded, and when stdin ends, because an evaluator cannot be interrupted: call it
// only in a process that does nothing else. It ignores interrupts, which a terminal
// sends to all processes: who asked decides what they end.
func Main(ctx context.Context, stdin io.Reader, stdout io.Writer, s Service) error {
	signal.Ignore(os.Interrupt)
	http.DefaultTransport = offlineTransport{}

	requests, broken := make(chan request), make(chan error, 1)
	go func() {
		in := bufio.NewReader(pollable(stdin))
		for {
			var r request
			err := readMessage(in, maxRequest, &r)
			if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
				os.Exit(exitAbandoned)
			}
			if err != nil {
				broken <- err
				return
			}
			requests <- r
		}
	}()
	PrepareHeap()
	out := bufio.NewWriterSize(stdout, 64<<10)
	if err := errors.Join(writeFrame(out, nil), out.Flush()); err != nil {
		return fmt.Errorf("signal worker start: %w", err)
	}
	var limit memoryLimit
	var at place
	defer at.close()
	for {
		var r request
		select {
		case r = <-requests:
		case err := <-broken:
			return fmt.Errorf("read evaluation request: %w", err)
		}
		if err := limit.set(r.Memory); err != nil {
			return fmt.Errorf("limit memory: %w", err)
		}
		if r.Stack > 0 {
			debug.SetMaxStack(r.Stack * stackPerCall)
		}
		answering, restoreGC := allowFrugality(command.WithMemoryLimit(confine.WithPolicy(ctx, r.Confinement), r.Memory))
		answering, isInFallback := fallback.Watch(answering, func(found diag.List) { sendProvisional(out, found) })
		stop := limitCPUTime(r.Time, isInFallback)
		a, err := s.answer(answering, r, &at)
		stop()
		restoreGC()
		if err != nil {
			a.Diagnostics = diag.From(err)
		}
		a.Spent = spent(r.Memory)
		if err := errors.Join(writeResponse(out, a), out.Flush()); err != nil {
			return fmt.Errorf("write evaluation: %w", err)
		}
	}
}

// offlineTransport keeps kustomize's library from downloading a file that package tool overlooked.
type offlineTransport struct{}

func (offlineTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("programs are evaluated offline")
}

// place is the module that programs are of, and what is known of it from one
// program to the next.
type place struct {
	name   string
	root   *os.Root
	shared lang.Shared
}

// open opens the module of a request. One that does not change stays open.
func (p *place) open(r request) error {
	if p.root != nil && r.Still && p.name == r.Root {
		return nil
	}
	p.close()
	if p.name != r.Root {
		p.name, p.shared = r.Root, lang.Shared{}
	}
	var err error
	if p.root, err = os.OpenRoot(r.Root); err != nil {
		return fmt.Errorf("open module root: %w", err)
	}
	return nil
}

func (p *place) close() {
	if p.root != nil {
		_ = p.root.Close()
		p.root = nil
	}
}

func (s Service) answer(ctx context.Context, r request, at *place) (a response, err error) {
	if err := at.open(r); err != nil {
		return a, err
	}
	files := lang.NewRootFS(at.root)
	defer files.Close()

	p := lang.Program{
		FS: lang.Edit(files, r.Edits), Entry: r.Entry, Inputs: r.Inputs, Offers: r.Offers, Overlay: r.Overlay, Library: s.Library, Stack: r.Stack, Tests: r.Tests, Cover: r.Cover, Explain: r.Explain,
		Settings: r.Settings, Expression: r.Expression, OnlyExplained: r.OnlyExplained, Still: r.Still, Shared: &at.shared,
		Trace: func(t lang.Trace) { a.Traces = append(a.Traces, t) },
	}
	if r.Task != "" {
		task, ok := s.Tasks[r.Task]
		if !ok {
			return a, fmt.Errorf("no task %q", r.Task)
		}
		a.made, a.Reads, err = task(ctx, p, r.About)
		return a, err
	}
	evaluator, ok := s.Evaluators[r.Language]
	if !ok {
		return a, fmt.Errorf("no evaluator for language %q", r.Language)
	}
	if !r.Lint {
		a.Result, err = evaluator.Eval(ctx, p)
		return a, err
	}
	linter, ok := evaluator.(lang.Linter)
	if !ok {
		return a, fmt.Errorf("no linter for language %q", r.Language)
	}
	a.Found, a.Reads, err = linter.Lint(ctx, p)
	return a, err
}

// memoryLimit is what this process may use, from the first request on.
type memoryLimit struct{ bytes int64 }

func (m *memoryLimit) set(bytes int64) error {
	if bytes <= 0 || m.bytes != 0 {
		return nil
	}
	m.bytes = bytes
	if err := limitMemory(bytes); err != nil {
		return err
	}
	debug.SetMemoryLimit(bytes / 10 * 9)
	if held() > uint64(bytes)/4 {
		debug.FreeOSMemory() // what the heap was prepared with
	}
	go func() {
		for held() <= uint64(bytes) {
			time.Sleep(20 * time.Millisecond)
		}
		os.Exit(exitMemory)
	}()
	return nil
}

// held is how many bytes this process has of the system.
func held() uint64 {
	samples := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)
	return samples[0].Value.Uint64() - samples[1].Value.Uint64()
}

// spent says that so much memory is held that the next program would not have
// what it may use.
func spent(limit int64) bool {
	if limit <= 0 || held() < uint64(limit)/4 {
		return false
	}

	// Collecting that much costs more than a new process does.
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	if live[0].Value.Uint64() > uint64(limit)/8 {
		return true
	}

	debug.FreeOSMemory()
	return held() > uint64(limit)/4
}
