package pod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/nodeagent/internal/console"
	"github.com/writ-dev/writ/nodeagent/internal/logs"
	"github.com/writ-dev/writ/nodeagent/internal/probe"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// runtimeID is the container's ID in the runtime, for its latest run.
func runtimeID(c *container) string { return strings.TrimPrefix(c.id, IDPrefix) }

// LogName is the name of a container's log in the log store.
func LogName(podUID, container string) string { return podUID + "/" + container }

// waitError keeps a container waiting for another attempt. It carries the
// reasons for the status and for the event.
type waitError struct {
	error
	reason, event string
}

func (e waitError) Unwrap() error { return e.error }

// start begins a run: everything up to the process, then the wait for its end.
func (w *Worker) start(ctx, setup context.Context, c *container) {
	c.id = fmt.Sprintf("%s%s-%s-%d", IDPrefix, w.pod.UID, c.spec.Name, c.run)
	id, begun := runtimeID(c), *c
	w.task(func() {
		var config runtime.ContainerConfig
		info, err := w.ensureImage(setup, c, begun.imageRef)
		if err == nil {
			config, err = w.config(setup, c.spec, id, begun.imageRef)
		}
		if err == nil {
			err = w.markPostStartPending(c)
		}
		if err != nil {
			w.postponeStart(setup, c, err)
			return
		}
		begun.startedAt = w.o.Now()
		r, err := w.launch(ctx, begun, config)
		if err != nil && ctx.Err() != nil {
			return // The next agent starts it.
		}
		if err != nil {
			message := hideExpansion(err.Error(), slices.Concat(c.spec.Command, c.spec.Args), slices.Concat(config.Command, config.Args))
			w.o.Event(corev1.EventTypeWarning, eventFailed, fmt.Sprintf("start container %s: %s", c.spec.Name, message))
			exit := runtime.Exit{Code: 128, At: w.o.Now(), Message: message}
			w.saveExit(begun, exit, reasonStartError)
			w.ended(c, exit, reasonStartError)
			return
		}
		w.o.Event(corev1.EventTypeNormal, "Started", "Started container "+c.spec.Name)
		hookOK := w.runHook(setup, "PostStart", c.lifecycle().PostStart, c, id)
		if hookOK {
			w.markPostStartDone(c)
		}
		w.send(func(m *machine) {
			m.up(c, info, w.o.Now())
			if !hookOK {
				m.kill(c, gracePeriod(w.pod, nil), w.o.Now())
			}
		})
		w.awaitExit(ctx, c, r)
	})
}

// awaitExit reports the end of a run. If ctx ends first, the container keeps running.
func (w *Worker) awaitExit(ctx context.Context, c *container, r *run) {
	id := runtimeID(&r.begun)
	exit, err := w.o.Runtime.Wait(ctx, id)
	if ctx.Err() != nil {
		r.console.Detach()
		_ = r.log.Close() // only tracked
		return
	}
	if err != nil {
		exit = runtime.Exit{Code: 137, At: w.o.Now(), Message: err.Error()}
	}
	w.closeRun(r)
	exit.Message = cmp.Or(exit.Message, w.readTerminationMessage(ctx, c.spec, exit.Code != 0))

	reason := ""
	if w.isInterrupted.Load() {
		reason = ReasonNodeShutdown
	}
	w.saveExit(r.begun, exit, reason)
	w.removeContainer(id)
	w.ended(c, exit, reason)
}

// launch starts the process.
func (w *Worker) launch(ctx context.Context, c container, config runtime.ContainerConfig) (r *run, err error) {
	var log *logs.Log
	name := LogName(string(w.pod.UID), c.spec.Name)
	if w.durable != nil {
		log, config.Log = w.o.Logs.Track(name, c.run-1), &runtime.LogConfig{Dir: w.o.Logs.Dir(), Container: name, Run: c.run - 1}
	} else if log, err = w.o.Logs.Create(name, c.run-1); err != nil {
		return nil, err
	}
	r = w.openRun(c, log)
	config.Streams = r.console.Streams()
	config.Labels = map[string]string{labelPod: w.pod.Namespace + "/" + w.pod.Name, labelContainer: c.spec.Name, labelRun: strconv.Itoa(c.run), labelImage: c.imageRef}
	w.pauses.starts.RLock()
	defer w.pauses.starts.RUnlock()
	if err := w.o.Runtime.StartContainer(ctx, config); err != nil {
		w.removeContainer(config.ID)
		w.closeRun(r)
		return nil, err
	}
	return r, nil
}

func (w *Worker) openRun(c container, log *logs.Log) *run {
	return &run{begun: c, log: log, console: w.o.Consoles.Open(runtimeID(&c), console.Options{
		Stdin: c.spec.Stdin, Once: c.spec.StdinOnce, TTY: c.spec.TTY, Stdout: log.Stdout(), Stderr: log.Stderr(),
	})}
}

// run is what a run of a container has open.
type run struct {
	// begun is a copy of the container's state, for use outside Run's goroutine.
	begun   container
	log     *logs.Log
	console *console.Console
}

func (w *Worker) removeContainer(id string) {
	ctx, cancel := context.WithTimeout(context.Background(), endTimeout)
	defer cancel()
	if err := w.o.Runtime.RemoveContainer(ctx, id); err != nil && !errors.Is(err, runtime.ErrNotFound) {
		w.log.Warn("remove container", "id", id, "error", err.Error())
	}
}

func (w *Worker) closeRun(r *run) {
	r.console.Close()
	if err := r.log.Close(); err != nil {
		w.log.Warn("close log", "id", r.begun.id, "error", err.Error())
	}
}

// postponeStart reports why a run could not begin and schedules another attempt.
func (w *Worker) postponeStart(setup context.Context, c *container, err error) {
	if setup.Err() != nil {
		w.send(func(m *machine) { m.missing(c, reasonCreating, "", w.o.Now()) })
		return
	}
	wait, ok := errors.AsType[waitError](err)
	if !ok {
		wait = waitError{err, reasonConfigError, eventFailed}
	}
	w.o.Event(corev1.EventTypeWarning, wait.event, err.Error())
	w.send(func(m *machine) { m.missing(c, wait.reason, err.Error(), w.o.Now()) })
}

// ended tells the machine that a run is over.
func (w *Worker) ended(c *container, e runtime.Exit, reason string) {
	w.send(func(m *machine) {
		if reason == reasonStartError {
			c.startedAt = w.o.Now()
		} else if e.Code != 0 && !c.stop {
			e.Message = w.addUserRemedy(c, e.Message)
		}
		if e.OOMKilled {
			w.o.Event(corev1.EventTypeWarning, reasonOOMKilled, describeOOMKill(c.spec, e.PeakMemory))
		}
		m.exit(c, e, reason, w.o.Now())
		if c.reason == reasonCrashLoop && c.phase == waiting {
			w.o.Event(corev1.EventTypeWarning, "BackOff", "Back-off restarting failed container "+c.spec.Name)
		}
	})
}

func describeOOMKill(c *corev1.Container, peak int64) string {
	switch limit := c.Resources.Limits.Memory(); {
	case limit.IsZero():
		return "container " + c.Name + " was killed because the node ran out of memory; it has no memory limit"
	case peak > 0 && peak < limit.Value()/10*9:
		return fmt.Sprintf("container %s was killed because the node or its pod ran out of memory; it had used %dMi of its limit of %s", c.Name, peak>>20, limit)
	default:
		return "container " + c.Name + " was killed at its memory limit of " + limit.String()
	}
}

// config is what the runtime needs to know.
func (w *Worker) config(ctx context.Context, spec *corev1.Container, id, image string) (runtime.ContainerConfig, error) {
	if err := w.prepareBindings(ctx); err != nil {
		return runtime.ContainerConfig{}, err
	}
	env, err := w.environment(ctx, spec)
	if err != nil {
		return runtime.ContainerConfig{}, err
	}
	mounts, err := w.prepareMounts(ctx, spec, env)
	if err == nil {
		mounts, err = w.addMessageFile(spec, mounts)
	}
	if err != nil {
		return runtime.ContainerConfig{}, err
	}
	c := runtime.ContainerConfig{
		ID: id, SandboxID: string(w.pod.UID), Image: image,
		Command: env.expandAll(spec.Command), Args: env.expandAll(spec.Args),
		Env: env.list(), WorkingDir: spec.WorkingDir, Mounts: mounts,
		AtMostOnce: w.pod.Spec.RestartPolicy == corev1.RestartPolicyNever,
	}
	// The kernel weighs a container's OOM score against the limit that is reached.
	memory := w.o.Allocatable.Memory().Value()
	if limiter, ok := w.o.Runtime.(runtime.MemoryLimiter); ok {
		memory = min(memory, limiter.ReadMemoryLimit())
	}
	c.Resources = convertResources(spec.Resources, w.pod, memory)
	applySecurity(&c, valueOf(w.pod.Spec.SecurityContext), valueOf(spec.SecurityContext))
	return c, nil
}

// superviseProbes starts the probes of containers that run and ends those of
// containers that do not.
func (w *Worker) superviseProbes(ctx context.Context) {
	for _, c := range w.machine.containers {
		cancel, probed := w.probes[c]
		switch should := c.phase == running && !c.stop && !w.machine.reattaching; {
		case should && !probed:
			// Not the run's context alone: a restart begins with new probes.
			ctx, cancel := context.WithCancel(ctx)
			w.probes[c] = cancel
			id, run, started := runtimeID(c), c.run, c.started
			w.task(func() { w.probe(ctx, c, id, run, started) })
		case !should && probed:
			cancel()
			delete(w.probes, c)
		}
	}
}

// probeTarget is how probes and hooks reach a run.
func (w *Worker) probeTarget(c *container, id string) probe.Target {
	return probe.Target{
		IP: w.pod.Status.PodIP, Ports: c.spec.Ports, Dial: w.o.Dial, Pauses: w.pauses.count.Load,
		Exec: func(ctx context.Context, argv []string, out io.Writer) (int, error) {
			code, err := w.o.Runtime.Exec(ctx, id, runtime.ExecConfig{Argv: argv, Stdout: out, Stderr: out})
			if errors.Is(err, runtime.ErrUnavailable) {
				err = probe.ErrSkipped
			}
			return code, err
		},
	}
}

// probe runs the probes of one run: startup first, then the others.
func (w *Worker) probe(ctx context.Context, c *container, id string, run int, started bool) {
	target := w.probeTarget(c, id)
	// tell hands a verdict to the machine if it is still about this run.
	tell := func(f func(*machine)) {
		w.send(func(m *machine) {
			if c.run == run && c.phase == running {
				f(m)
			}
		})
	}
	if p := c.spec.StartupProbe; p != nil && !started {
		if !w.startup(ctx, c, p, target, tell) {
			return
		}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if p := c.spec.LivenessProbe; p != nil {
			probe.Run(ctx, p, target, w.verdict(c, "Liveness", p, tell, nil))
		}
	}()
	if p := c.spec.ReadinessProbe; p != nil {
		probe.Run(ctx, p, target, func(r probe.Result) {
			if r.Err != nil && r.Changed {
				w.unhealthy(c, "Readiness", r.Err)
			}
			if r.Changed {
				tell(func(*machine) { c.ready = r.OK && !c.stop })
			}
		})
	}
	<-done
}

// startup reports whether the startup probe succeeded.
func (w *Worker) startup(ctx context.Context, c *container, p *corev1.Probe, t probe.Target, tell func(func(*machine))) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	passed := false
	probe.Run(ctx, p, t, w.verdict(c, "Startup", p, tell, func() {
		passed = true
		tell(func(*machine) { c.started, c.ready = true, c.spec.ReadinessProbe == nil })
		cancel()
	}))
	return passed
}

// verdict ends the run when the probe has failed for good.
func (w *Worker) verdict(c *container, kind string, p *corev1.Probe, tell func(func(*machine)), ok func()) func(probe.Result) {
	return func(r probe.Result) {
		switch {
		case !r.Changed:
		case r.OK && ok != nil:
			ok()
		case !r.OK:
			w.unhealthy(c, kind, r.Err)
			grace := gracePeriod(w.pod, p)
			tell(func(m *machine) { m.kill(c, grace, w.o.Now()) })
		}
	}
}

func (w *Worker) unhealthy(c *container, kind string, err error) {
	w.o.Event(corev1.EventTypeWarning, "Unhealthy", fmt.Sprintf("%s probe of container %s failed: %v", kind, c.spec.Name, err))
}

// gracePeriod is how long a container may take to end; by is the failed probe, or nil.
func gracePeriod(p *corev1.Pod, by *corev1.Probe) time.Duration {
	seconds := int64(30)
	if s := p.Spec.TerminationGracePeriodSeconds; s != nil {
		seconds = *s
	}
	if s := valueOf(by).TerminationGracePeriodSeconds; s != nil {
		seconds = *s
	}
	return time.Duration(seconds) * time.Second
}
