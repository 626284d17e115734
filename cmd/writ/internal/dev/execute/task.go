package execute

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply/guest"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/envvar"
	"github.com/writ-dev/writ/internal/sleep"
)

const cleanupTimeout = time.Minute

// idleCommand keeps a new pod running. The user's command runs beside it, so that its streams
// stay apart and complete, and so that neither the command nor its output is stored in the cluster.
var idleCommand = []string{"sleep", "2147483647"}

func (s *session) runInNewPod(ctx context.Context, named object.Object) error {
	workload, container, err := s.findTemplateContainer(ctx, named)
	if err != nil {
		return err
	}

	task := guest.Task{Workload: workload, Container: container.Name, Command: idleCommand, Warn: func(message string) { s.ui.StepOnce("warning", message) }}
	err = s.useTask(ctx, task, func(_ *guest.Guest, pod string) error {
		return s.runInContainer(ctx, pod, container.Name, s.selectCommand())
	})
	if !errors.Is(err, guest.ErrStart) {
		return err
	}
	if len(s.Command) == 0 {
		return fmt.Errorf("%w; the image seems to have no shell, so name a command after --", err)
	}

	s.ui.Step("note", "the image cannot run sleep, so the command is the pod's main process: it has no terminal, and both of its outputs are read from the pod's log")
	task.MayEnd = true
	task.Command = nil
	for _, word := range s.Command {
		task.Command = append(task.Command, envvar.Escape(word))
	}
	return s.useTask(ctx, task, func(g *guest.Guest, pod string) error { return s.followMainProcess(ctx, g, pod, container.Name) })
}

// useTask starts the pod of a task, calls use, and removes the pod.
func (s *session) useTask(ctx context.Context, task guest.Task, use func(g *guest.Guest, pod string) error) error {
	task.Name = "writ-exec-" + strings.ToLower(rand.Text()[:8])
	g, err := guest.PrepareTask(ctx, s.cluster.Direct, task)
	if err != nil {
		return err
	}
	defer s.removeTask(ctx, g)

	starting, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()

	if err := g.Start(starting); err != nil {
		return err
	}
	pod, err := g.AwaitPod(starting, func(obstacle string) { s.ui.Step("waiting", "%s", terminal.Sanitize(obstacle)) })
	if err != nil {
		return err
	}
	return use(g, pod)
}

// removeTask also works after an interruption.
func (s *session) removeTask(ctx context.Context, g *guest.Guest) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()

	if err := g.Close(ctx); err != nil {
		s.ui.Warnf("the new pod stays for up to two minutes: %v", err)
	}
}

// followMainProcess sends standard input to the main process of a container, and prints its log.
func (s *session) followMainProcess(ctx context.Context, g *guest.Guest, pod, container string) error {
	attached, detach := context.WithCancel(ctx)
	defer detach()

	attachment := make(chan error, 1)
	go func() {
		// Without an output, containerd would end the attachment before the input.
		attachment <- s.cluster.Direct.Attach(attached, s.Namespace, pod, client.ExecOptions{Container: container, Stdin: os.Stdin, Stdout: io.Discard})
	}()

	printed := make(chan error, 1)
	go func() { printed <- s.printLog(attached, pod, container) }()

	var logError error
	select {
	case logError = <-printed:
	case attachError := <-attachment:
		if _, hasEnded, _ := g.ReadExitCode(ctx, pod); attachError != nil && !hasEnded && !isGoneContainer(attachError) && ctx.Err() == nil {
			return fmt.Errorf("send standard input to pod %s: %w", pod, attachError)
		}
		logError = <-printed
	}

	code, err := awaitExit(ctx, g, pod)
	switch {
	case ctx.Err() != nil:
		return terminal.ExitError(exitInterrupted)
	case err != nil && isMissingProgram(err):
		return s.reportMissingProgram(s.Command[0])
	case err != nil:
		return err
	case logError != nil:
		return fmt.Errorf("the command ended with code %d, but its output is incomplete: %w", code, logError)
	case code != 0:
		return terminal.ExitError(code)
	}
	return nil
}

// isGoneContainer reports whether a node refused a stream because the process had already ended.
func isGoneContainer(err error) bool {
	text := err.Error()
	return strings.Contains(text, "not running") || strings.Contains(text, "not found") || strings.Contains(text, "completed pod") || strings.Contains(text, "CONTAINER_EXITED")
}

func (s *session) printLog(ctx context.Context, pod, container string) error {
	log, err := s.cluster.Direct.Logs(ctx, s.Namespace, pod, client.LogOptions{Container: container, Follow: true})
	if err != nil {
		return err
	}
	defer log.Close()

	_, err = io.Copy(s.ui.Out, log)
	return err
}

func awaitExit(ctx context.Context, g *guest.Guest, pod string) (int, error) {
	for {
		code, hasEnded, err := g.ReadExitCode(ctx, pod)
		if hasEnded || err != nil {
			return code, err
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			return 0, ctx.Err()
		}
	}
}
