package pod

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/nodeagent/internal/logs"
	"github.com/writ-dev/writ/nodeagent/internal/probe"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// Limits of a termination message, as in Kubernetes.
const (
	maxMessageBytes = 4096
	maxLogTailBytes = 2048
	maxLogTailLines = 80
)

// How long a pod may take to stop when the agent does. Only a pod with a claim has data to save.
const (
	statelessStopGrace = 2 * time.Second
	StatefulStopGrace  = 30 * time.Second
)

func limitStopGrace(p *corev1.Pod) time.Duration {
	if slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil }) {
		return StatefulStopGrace
	}
	return statelessStopGrace
}

// runHook runs a PostStart or PreStop hook, if there is one, and reports success.
func (w *Worker) runHook(ctx context.Context, kind string, hook *corev1.LifecycleHandler, c *container, id string) bool {
	if hook == nil {
		return true
	}
	err := probe.Handle(ctx, *hook, w.probeTarget(c, id))
	if err != nil && !errors.Is(ctx.Err(), context.Canceled) {
		w.o.Event(corev1.EventTypeWarning, "Failed"+kind+"Hook", fmt.Sprintf("%s hook of container %s failed: %v", kind, c.spec.Name, err))
	}
	return err == nil
}

func (w *Worker) startPreStop(ctx context.Context, c *container) {
	id, run, limit := runtimeID(c), c.run, c.killAt.Sub(w.o.Now())
	w.task(func() {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		w.runHook(ctx, "PreStop", c.lifecycle().PreStop, c, id)
		w.send(func(*machine) {
			if c.run == run && c.phase == running {
				c.preStopDone = true
			}
		})
	})
}

// sendStopSignal sends lifecycle.stopSignal, the image's STOPSIGNAL or SIGTERM.
func (w *Worker) sendStopSignal(ctx context.Context, c *container) {
	if w.engine == nil {
		w.signal(c, sigTerm)
		return
	}
	// The machine decides when to kill; the engine's timer is only a backstop.
	config := runtime.StopConfig{Signal: string(valueOf(c.lifecycle().StopSignal)), Grace: max(0, c.killAt.Sub(w.o.Now())) + endTimeout}
	w.stopContainer(ctx, runtimeID(c), config)
}

func (w *Worker) kill(ctx context.Context, c *container) {
	if w.durable == nil {
		w.signal(c, sigKill)
		return
	}
	w.stopContainer(ctx, runtimeID(c), runtime.StopConfig{}) // may have to wait for a daemon
}

func (w *Worker) stopContainer(ctx context.Context, id string, config runtime.StopConfig) {
	w.task(func() {
		if err := w.engine.StopContainer(ctx, id, config); err != nil && ctx.Err() == nil && !errors.Is(err, runtime.ErrNotFound) {
			w.o.Event(corev1.EventTypeWarning, "FailedKillPod", err.Error())
		}
	})
}

func (w *Worker) messageFile(spec *corev1.Container) string {
	return filepath.Join(w.dir(), spec.Name+".termination-log")
}

// addMessageFile mounts an empty file at the container's terminationMessagePath.
func (w *Worker) addMessageFile(spec *corev1.Container, mounts []runtime.Mount) ([]runtime.Mount, error) {
	if spec.TerminationMessagePath == "" {
		return mounts, nil
	}
	path := w.messageFile(spec)
	if err := os.MkdirAll(w.dir(), 0o700); err != nil {
		return nil, err
	}
	if err := os.WriteFile(path, nil, 0o666); err != nil {
		return nil, err
	}
	return append(mounts, runtime.Mount{Source: path, Target: spec.TerminationMessagePath}), os.Chmod(path, 0o666)
}

// readTerminationMessage returns as much of the message as can be read.
func (w *Worker) readTerminationMessage(ctx context.Context, spec *corev1.Container, failed bool) string {
	var text strings.Builder
	if f, err := os.Open(w.messageFile(spec)); err == nil {
		defer f.Close()
		_, _ = f.Seek(-maxMessageBytes, io.SeekEnd) // fails if the file is shorter
		_, _ = io.CopyN(&text, f, maxMessageBytes)
	}
	from := 0
	if text.Len() == 0 && failed && spec.TerminationMessagePolicy == corev1.TerminationMessageFallbackToLogsOnError {
		_ = w.o.Logs.Read(ctx, LogName(string(w.pod.UID), spec.Name), logs.ReadOptions{Tail: maxLogTailLines}, &text)
		from = max(0, text.Len()-maxLogTailBytes)
	}
	return strings.ToValidUTF8(text.String()[from:], "")
}

// addUserRemedy extends a failed container's message if the node has no
// subordinate IDs: entrypoints that chown or drop privileges then fail obscurely.
func (w *Worker) addUserRemedy(c *container, message string) string {
	if w.engine == nil || w.engine.UserRemedy() == "" {
		return message
	}
	hint := "if it changes users or file owners: " + w.engine.UserRemedy()
	w.o.Event(corev1.EventTypeWarning, "NoSubordinateIDs", "container "+c.spec.Name+" failed; "+hint)
	return strings.TrimSpace(strings.TrimSpace(message) + " (" + hint + ")")
}
