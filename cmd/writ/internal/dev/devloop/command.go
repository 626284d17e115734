package devloop

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

// The exit codes of a command that does not start or is killed, as in a shell.
const (
	exitCannotRun = 126
	exitNotFound  = 127
	exitSignal    = 128
)

// reportDelay lets the node report the last crashes and connections.
const reportDelay = time.Second

// Command is the user's command, which runs once the project is ready.
type Command struct {
	// Delegate, if set, runs the command in another process instead of Execute.
	Delegate func(variables []string) (code int, _ error)

	ui   *terminal.Printer
	args []string
}

// FindCommand checks that a command exists, and leaves standard output to it.
func FindCommand(ui *terminal.Printer, args []string) (*Command, error) {
	if _, err := exec.LookPath(args[0]); err != nil {
		code, cause := exitCannotRun, errors.Unwrap(err).Error()
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			code, cause = exitNotFound, "command not found; it runs on this machine, so install it or give its path"
		}
		fmt.Fprintf(ui.Err, "error: %q: %s\n", args[0], cause)
		return nil, terminal.ExitError(code)
	}

	ui.Out = ui.Err
	ui.Color = ui.ErrColor
	return &Command{ui: ui, args: args}, nil
}

// IsProjectPath reports whether an argument names a directory, and no program.
func IsProjectPath(argument string) bool {
	info, err := os.Stat(argument)
	_, notFound := exec.LookPath(argument)
	return err == nil && info.IsDir() && notFound != nil
}

// Target is the running project that a Command works with.
type Target struct {
	// Kubeconfig is a list as in $KUBECONFIG. Context is empty for the current one.
	Kubeconfig, Context, Namespace string
	Addresses                      []published.Address
	Monitor                        *Monitor
}

// Run runs the command to its end, even if ctx ends first. If the command fails, Run prints what
// went wrong in the cluster meanwhile, and returns the exit code as a [terminal.ExitError].
func (c *Command) Run(ctx context.Context, t Target) error {
	// Without a handler, a second Ctrl-C would end the cluster under the command.
	_, stopCatching := catchSignals()
	defer stopCatching()
	if ctx.Err() != nil {
		return ctx.Err()
	}

	kubeconfig, remove, err := selectNamespace(t.Kubeconfig, t.Context, t.Namespace)
	if err != nil {
		return fmt.Errorf("write the command's kubeconfig: %w", err)
	}
	defer remove()

	addresses, stopProxies, err := published.ServeHosts(t.Addresses)
	if err != nil {
		return err
	}
	defer stopProxies()

	var report lockedBuffer
	var monitor sync.WaitGroup
	monitoring, stopMonitor := context.WithCancel(context.WithoutCancel(ctx))
	t.Monitor.Change.ForgetCrashes()
	monitor.Go(func() { t.Monitor.Follow(monitoring, &terminal.Printer{Err: &report, ErrColor: c.ui.ErrColor}) })

	execute := c.Execute
	if c.Delegate != nil {
		execute = c.Delegate
	}
	variables := append(published.FormatVariables(addresses), "KUBECONFIG="+kubeconfig, "WRIT_KUBECONFIG="+kubeconfig)
	c.ui.Step("run", "%s  (with %s)", terminal.Sanitize(strings.Join(c.args, " ")), formatNames(variables))
	code, err := execute(variables)
	if code != 0 {
		time.Sleep(reportDelay)
	}
	stopMonitor()
	monitor.Wait()
	if err != nil || code == 0 {
		return err
	}

	c.ui.Step("failed", "the command exited with code %d", code)
	_, _ = report.text.WriteTo(c.ui.Err)
	return terminal.ExitError(code)
}

// formatNames lists the names of environment variables.
func formatNames(variables []string) string {
	names := make([]string, len(variables))
	for i, v := range variables {
		names[i], _, _ = strings.Cut(v, "=")
	}
	return strings.Join(names, ", ")
}

// Execute starts the command with the standard streams of this process and further environment
// variables, passes signals on to it, and returns its exit code.
func (c *Command) Execute(variables []string) (code int, _ error) {
	signals, stopCatching := catchSignals()
	defer stopCatching()

	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "WRIT_URL=") || strings.HasPrefix(v, "WRIT_URL_") // of an enclosing writ up
	})
	cmd := exec.Command(c.args[0], c.args[1:]...)
	cmd.Env = append(inherited, variables...)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		fmt.Fprintf(c.ui.Err, "error: start the command: %v\n", err)
		return exitCannotRun, nil
	}

	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case s := <-signals:
			if !sandbox.IsFromTerminal(s) {
				_ = cmd.Process.Signal(s) // it may have ended meanwhile
			}
		case err := <-ended:
			if cmd.ProcessState == nil {
				return 0, fmt.Errorf("wait for the command: %w", err)
			}
			if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
				return exitSignal + int(status.Signal()), nil
			}
			return cmd.ProcessState.ExitCode(), nil
		}
	}
}

func catchSignals() (_ <-chan os.Signal, stop func()) {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(signals, syscall.SIGHUP)
	}
	return signals, func() { signal.Stop(signals) }
}

// lockedBuffer collects the output of several goroutines.
type lockedBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *lockedBuffer) Write(text []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(text)
}
