package runner

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
)

// drainTimeout bounds the wait for the logs of a failed run, whose pods may not have stopped.
const drainTimeout = 5 * time.Second

// logStreams prints the logs of containers, each line after the name of its step.
type logStreams struct {
	ui     *terminal.Printer
	client *client.Client
	out    io.Writer
	// output guards the streams of ui.
	output   sync.Mutex
	running  sync.WaitGroup
	followed map[string]bool
}

func newLogStreams(ui *terminal.Printer, c *client.Client, toStderr bool) *logStreams {
	l := &logStreams{ui: ui, client: c, out: ui.Out, followed: map[string]bool{}}
	if toStderr {
		l.out = ui.Err
	}
	return l
}

// followPod streams each container instance that has started, once.
func (l *logStreams) followPod(ctx context.Context, step string, pod *corev1.Pod) {
	if index, ok := pod.Annotations[batchv1.JobCompletionIndexAnnotation]; ok {
		step += "[" + index + "]"
	}
	containers := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	for _, c := range containers {
		key, prefix := fmt.Sprint(pod.UID, "/", c.Name, "/", c.RestartCount), step
		if l.followed[key] || c.State.Running == nil && c.State.Terminated == nil {
			continue
		}
		if l.followed[key] = true; len(containers) > 1 {
			prefix += "/" + c.Name
		}
		l.running.Go(func() {
			r := inspect.LogRequest{Namespace: pod.Namespace, Target: pod.Name, Container: c.Name, Follow: true}
			err := inspect.PrintLogs(ctx, &terminal.Printer{Out: lineWriter{l, prefix}, Err: io.Discard}, l.client, r)
			if err != nil && ctx.Err() == nil {
				l.output.Lock()
				defer l.output.Unlock()
				l.ui.Warnf("read the log of pod %s: %s", pod.Name, terminal.Sanitize(err.Error()))
			}
		})
	}
}

// drain waits for the streams to end: without limit if all pods are known to have.
func (l *logStreams) drain(havePodsEnded bool) {
	if havePodsEnded {
		l.running.Wait()
		return
	}
	done := make(chan struct{})
	go func() { l.running.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(drainTimeout):
	}
}

// lineWriter prefixes whole lines.
type lineWriter struct {
	*logStreams
	prefix string
}

func (w lineWriter) Write(lines []byte) (int, error) {
	w.output.Lock()
	defer w.output.Unlock()
	for line := range bytes.Lines(lines) {
		if _, err := fmt.Fprintf(w.out, "%s | %s\n", terminal.Sanitize(w.prefix), inspect.CleanLogLine(bytes.TrimSuffix(line, []byte{'\n'}))); err != nil {
			return 0, err
		}
	}
	return len(lines), nil
}
