package worker

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/writ-dev/writ/internal/capped"
	"github.com/writ-dev/writ/internal/confine"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/internal/command"
)

// startTime is how long a process may take to start, unless Options.WallTimeout is
// longer; endTime how long one that is told to end may take to do so.
const startTime, endTime = 30 * time.Second, 2 * time.Second

// request is what a process is asked to do.
type request struct {
	Language string            `json:"language,omitempty"`
	Root     string            `json:"root"`
	Entry    string            `json:"entry"`
	Inputs   map[string]string `json:"inputs,omitempty"`
	Offers   map[string]string `json:"offers,omitempty"`
	Overlay  map[string][]byte `json:"overlay,omitempty"`
	Edits    map[string][]byte `json:"edits,omitempty"`
	Time     time.Duration     `json:"time"`
	Memory   int64             `json:"memory"`
	Stack    int               `json:"stack"`
	Still    bool              `json:"still,omitempty"`
	// Confinement is the policy of the caller's context.
	Confinement confine.Policy `json:"confinement,omitempty"`
	// Lint asks for what the language's linter finds, and for no evaluation.
	Lint     bool          `json:"lint,omitempty"`
	Tests    bool          `json:"tests,omitempty"`
	Cover    bool          `json:"cover,omitempty"`
	Explain  []string      `json:"explain,omitempty"`
	Settings lang.Settings `json:"settings"`
	// OnlyExplained is that of the program.
	OnlyExplained bool `json:"onlyExplained,omitempty"`
	// Expression is that of the program, if it has one.
	Expression string `json:"expression,omitempty"`
	// Task is what is to be done instead, and About what it is told.
	Task  string          `json:"task,omitempty"`
	About json.RawMessage `json:"about,omitempty"`
}

// response is the answer: a result, what a task made, or what is wrong with the
// program and perhaps its coverage.
type response struct {
	Result *lang.Result `json:"result,omitempty"`
	// Reads are those of a task or an analysis.
	Reads       []lang.Read `json:"reads,omitempty"`
	Found       diag.List   `json:"found,omitempty"`
	Diagnostics diag.List   `json:"diagnostics,omitempty"`
	// Traces are what the program traced.
	Traces []lang.Trace `json:"traces,omitempty"`
	// Spent says that the process holds so much memory that it should end.
	Spent bool `json:"spent,omitempty"`
	// Provisional says that another response follows; see sendProvisional.
	Provisional bool `json:"provisional,omitempty"`

	made []byte // by a task
}

// Requests and responses are JSON, each after its length in eight bytes. Before
// the first response comes an empty one when the process has started. After a
// response comes in the same way what a task made, or the value of the result
// in binary form, or nothing.

func writeMessage(w io.Writer, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return writeFrame(w, b)
}

func writeFrame(w io.Writer, b []byte) error {
	if _, err := w.Write(binary.BigEndian.AppendUint64(nil, uint64(len(b)))); err != nil {
		return err
	}
	_, err := w.Write(b)
	return err
}

var errTooLarge = errors.New("the message is too large")

func readMessage(r io.Reader, limit uint64, v any) error {
	b, err := readFrame(r, limit)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

func readFrame(r io.Reader, limit uint64) ([]byte, error) {
	var size [8]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint64(size[:])
	if n > limit {
		return nil, errTooLarge
	}
	b := make([]byte, n)
	_, err := io.ReadFull(r, b)
	return b, err
}

func writeResponse(w io.Writer, a response) error {
	rest := a.made
	if a.Result != nil {
		r := *a.Result
		rest = r.Value.AppendBinary(nil)
		r.Value, a.Result = lang.Value{}, &r
	}
	if err := writeMessage(w, a); err != nil {
		return err
	}
	return writeFrame(w, rest)
}

func readResponse(r io.Reader) (*response, error) {
	var a response
	if err := readMessage(r, MaxResult, &a); err != nil {
		return nil, err
	}
	rest, err := readFrame(r, MaxResult)
	if err != nil {
		return nil, err
	}
	if a.Result != nil {
		a.Result.Value, err = lang.ParseBinary(rest)
		return &a, err
	}
	a.made = rest
	return &a, nil
}

// process is one worker process. It answers in the order in which it was asked.
type process struct {
	cmd  *exec.Cmd
	in   io.WriteCloser
	out  *bufio.Reader
	talk *capped.Head
	// asked is how many programs it has been given and not answered; the pool
	// guards it.
	asked int
	// retained identifies its last program, if that was costly; the pool guards it.
	retained string
	// isSpent says that it holds too much memory for another program. Like gone, it belongs
	// to whose turn it is.
	isSpent bool
	// gone says that it is not to be used any more. It belongs to whose turn it is.
	gone bool
	// started says that it has told so; it belongs to whose turn it is too.
	started bool
	// provisional are the errors found so far for the request being answered.
	provisional diag.List

	sending sync.Mutex
	// last is closed when the answer to the last request has been dealt with.
	last chan struct{}
}

func start(o Options) (*process, error) {
	w := &process{cmd: exec.Command(o.Command[0], o.Command[1:]...), talk: &capped.Head{Limit: 64 << 10}}
	w.cmd.Env = append(o.surroundings(), o.Env...)
	w.cmd.Dir = o.Dir
	w.cmd.Stderr = w.talk
	w.cmd.WaitDelay = endTime
	// The pipe stays open as long as this process lives: its end is the sign
	// that nobody waits any more.
	in, err := w.cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("start evaluation: %w", err)
	}
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("start evaluation: %w", err)
	}
	w.in, w.out = in, bufio.NewReaderSize(out, 64<<10)
	if err := w.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start evaluation: %w", err)
	}
	return w, nil
}

// surroundings is the environment of every process. Programs are short and memory
// is bounded anyway, so memory is collected seldom, from the start of the process
// on. When all processors are busy with many programs, each process has its share:
// more threads than that would only get in each other's way.
func (o Options) surroundings() []string {
	// kustomize's library would run git for a remote base that package tool overlooked.
	env := append(command.Environ(), "GOGC=400", "GIT_ALLOW_PROTOCOL=none")
	if o.Still {
		busy := min(o.Size, cmp.Or(o.Programs, o.Size))
		env = append(env, fmt.Sprintf("GOMAXPROCS=%d", max(1, runtime.GOMAXPROCS(0)/busy)))
	}
	return env
}

// send sends a request, and returns when it is its turn to be answered. The
// caller closes next to let others have theirs. A process that does not even take
// the request in time is killed.
func (w *process) send(ctx context.Context, timeout time.Duration, r request) (next chan struct{}, err error) {
	next = make(chan struct{})
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	w.sending.Lock()
	before := w.last
	w.last = next
	stop := context.AfterFunc(limited, func() { _ = w.cmd.Process.Kill() })
	err = writeMessage(w.in, r)
	stop()
	w.sending.Unlock()
	if before != nil {
		<-before
	}
	return next, err
}

// begin waits until the process has started, for which a busy machine may need
// longer than a program. After an error the process must be killed.
func (w *process) begin(ctx context.Context, timeout time.Duration) error {
	if w.started {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = w.cmd.Process.Kill() })
	defer stop()
	if _, err := readFrame(w.out, 0); err != nil {
		return fmt.Errorf("start evaluation: %w", err)
	}
	w.started = true
	return nil
}

// answer reads the answer to a request; sent is how sending it went. After an
// error, the end of ctx too, the process must be killed.
func (w *process) answer(ctx context.Context, sent error) (*response, error) {
	if sent != nil {
		return nil, fmt.Errorf("send evaluation request: %w", sent)
	}
	// The process may be busy with anything: only its end ends the reading.
	stop := context.AfterFunc(ctx, func() { _ = w.cmd.Process.Kill() })
	defer stop()
	a, err := w.readFinalResponse()
	if err != nil {
		return nil, fmt.Errorf("read evaluation: %w", err)
	}
	if !stop() {
		return nil, ctx.Err() // it was killed while it answered
	}
	return a, nil
}

// end lets an idle process end.
func (w *process) end() {
	_ = w.in.Close()
	timer := time.AfterFunc(endTime, func() { _ = w.cmd.Process.Kill() })
	defer timer.Stop()
	_ = w.cmd.Wait()
}

// kill ends a process that does not answer, and returns how it ended: by
// itself, if it did.
func (w *process) kill() ending {
	done := make(chan error, 1)
	go func() { done <- w.cmd.Wait() }()
	var err error
	select {
	case err = <-done:
	case <-time.After(50 * time.Millisecond):
		_ = w.cmd.Process.Kill()
		err = <-done
	}
	_ = w.in.Close()
	command.RemoveDirs(w.cmd.Process.Pid)
	e := ending{talk: w.talk.String()}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		e.status, e.code = exit.Error(), exit.ExitCode()
	}
	return e
}

// ending is how a process ended.
type ending struct {
	status string // empty when it ended well
	code   int
	talk   string
}

// memory says that memory was what ended it: the process has noticed itself, or
// the kernel gave it none, or the kernel killed it.
func (e ending) memory() bool {
	return e.code == exitMemory || e.says("out of memory", "cannot allocate memory", "pthread_create failed")
}

func (e ending) stack() bool { return e.says("stack exceeds", "stack overflow") }

func (e ending) says(texts ...string) bool {
	for _, t := range texts {
		if strings.Contains(e.talk, t) {
			return true
		}
	}
	return false
}

// String is the status and the first line of what it said.
func (e ending) String() string {
	first, _, _ := strings.Cut(strings.TrimSpace(e.talk), "\n")
	return strings.TrimSpace(e.status + " " + first)
}
