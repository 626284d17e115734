package execute

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/sleep"
)

// The exit codes of a shell for an interrupted command, a closed pipe and a missing program.
const (
	exitInterrupted = 130
	exitBrokenPipe  = 141
	exitNotFound    = 127
)

// resizePeriod is how often the size of the terminal is read. Windows has no signal for a change.
const resizePeriod = 250 * time.Millisecond

// runInContainer connects a command to this process's streams, and to its terminal if it has one.
func (s *session) runInContainer(ctx context.Context, pod, container string, command []string) error {
	signal.Ignore(syscall.SIGPIPE) // a closed pipe must not prevent the cleanup

	o := client.ExecOptions{Container: container, Command: command, Stdin: os.Stdin, Stdout: s.ui.Out, Stderr: s.ui.Err}
	err := s.useTerminal(ctx, &o, func() error { return s.cluster.Direct.Exec(ctx, s.Namespace, pod, o) })

	exit, hasExited := errors.AsType[*client.ExitError](err)
	switch {
	case err == nil:
		return nil
	case hasExited:
		return terminal.ExitError(exit.Code)
	case ctx.Err() != nil:
		return terminal.ExitError(exitInterrupted)
	case errors.Is(err, syscall.EPIPE):
		return terminal.ExitError(exitBrokenPipe)
	case isMissingProgram(err):
		return s.reportMissingProgram(command[0])
	}
	return fmt.Errorf("run the command in pod %s: %w", pod, err)
}

// useTerminal calls run, with the terminal in raw mode and described in o if the command gets it.
func (s *session) useTerminal(ctx context.Context, o *client.ExecOptions, run func() error) error {
	input, output := int(os.Stdin.Fd()), int(os.Stdout.Fd())
	if s.NoTTY || !term.IsTerminal(input) || !term.IsTerminal(output) {
		return run()
	}

	state, err := term.MakeRaw(input)
	if err != nil {
		return fmt.Errorf("take over the terminal: %w; pass --no-tty to do without", err)
	}
	defer func() { _ = term.Restore(input, state) }() // a terminal that is gone needs no restoring

	ctx, stop := context.WithCancel(ctx)
	defer stop()

	sizes := make(chan client.TerminalSize)
	go sendSizes(ctx, output, sizes)

	o.TTY = true
	o.Resize = sizes
	return run()
}

func sendSizes(ctx context.Context, terminal int, sizes chan<- client.TerminalSize) {
	var sent client.TerminalSize
	for {
		width, height, err := term.GetSize(terminal)
		size := client.TerminalSize{Width: uint16(width), Height: uint16(height)}
		if err == nil && size != sent {
			select {
			case sizes <- size:
				sent = size
			case <-ctx.Done():
			}
		}

		if !sleep.For(ctx, resizePeriod) {
			return
		}
	}
}

// missingProgram matches what Writ's runtimes, runc and crun say of an absent command. The
// protocol has no code for it.
var missingProgram = regexp.MustCompile(`not found in (the container's |\$)PATH|no such file in the image|(exec:|run) .*: stat .*: no such file or directory`)

func isMissingProgram(err error) bool { return missingProgram.MatchString(err.Error()) }

func (s *session) reportMissingProgram(program string) error {
	hint := "use --local to run a program of this machine"
	if strings.ContainsAny(program, " |;&") {
		hint = "pass the program and each argument as separate words, or use: sh -c 'COMMAND'"
	}

	fmt.Fprintf(s.ui.Err, "error: the image of %s has no program %q; %s\n", s.Target, program, hint)
	return terminal.ExitError(exitNotFound)
}
