package pod

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// Labels by which a later agent recognizes a container.
const (
	labelPod       = "writ.dev/pod"
	labelContainer = "writ.dev/container"
	labelRun       = "writ.dev/run"
	labelImage     = "writ.dev/image"
)

// remains is what an earlier agent left of a pod on a durable runtime. It may be
// newer than the pod's status. The maps are by container name.
type remains struct {
	sandbox    bool
	containers map[string]runtime.ContainerStatus
	exits      map[string]exitRecord
}

// exitRecord is saved before an ended container is removed from the runtime, so
// that it does not run again if the agent ends before the status is written.
type exitRecord struct {
	Run, Crashes int
	State        corev1.ContainerStateTerminated
}

func parseRun(c runtime.ContainerStatus) int {
	run, _ := strconv.Atoi(c.Labels[labelRun])
	return run
}

func (w *Worker) exitFile(name string) string { return filepath.Join(w.dir(), name+".exit.json") }

// saveExit takes a copy of the container's state from the start of its run.
func (w *Worker) saveExit(c container, e runtime.Exit, reason string) {
	if w.durable == nil {
		return
	}
	if e.At.Sub(c.startedAt) >= backoffReset {
		c.crashes = 0
	}
	file := w.exitFile(c.spec.Name)
	data, err := json.Marshal(exitRecord{c.run, c.crashes, *terminated(&c, e, reason)})
	if err = errors.Join(err, atomicfile.MkdirAll(w.dir(), atomicfile.Options{Mode: 0o700})); err == nil {
		err = atomicfile.WriteFile(file, data, atomicfile.Options{Mode: 0o600})
	}
	if err != nil {
		w.log.Warn("save container exit", "container", c.spec.Name, "error", err.Error())
	}
}

func (w *Worker) findRemains(ctx context.Context) (remains, error) {
	left := remains{containers: map[string]runtime.ContainerStatus{}, exits: map[string]exitRecord{}}
	for _, c := range w.machine.containers {
		var record exitRecord
		file := w.exitFile(c.spec.Name)
		data, err := os.ReadFile(file)
		if err == nil {
			err = json.Unmarshal(data, &record)
		}
		if err == nil {
			left.exits[c.spec.Name] = record
		} else if !errors.Is(err, fs.ErrNotExist) {
			w.o.Event(corev1.EventTypeWarning, "CorruptState", fmt.Sprintf("state file %s is corrupt: %v; using the pod's status instead, so the file can be deleted", file, err))
		}
	}
	if _, err := w.durable.AdoptSandbox(ctx, string(w.pod.UID)); errors.Is(err, runtime.ErrNotFound) {
		return left, nil
	}
	left.sandbox = true
	list, err := w.durable.ListContainers(ctx)
	for _, c := range list {
		if name := c.Labels[labelContainer]; c.SandboxID == string(w.pod.UID) && parseRun(c) > parseRun(left.containers[name]) {
			left.containers[name] = c
		}
	}
	return left, err
}

// adopt takes over what is left of the pod, before the first status is reported.
func (w *Worker) adopt(ctx, setup context.Context) error {
	if w.durable == nil {
		return nil
	}
	left, err := w.findRemains(ctx)
	if err != nil {
		return fmt.Errorf("adopt pod: %w", err)
	}
	w.machine = restoreMachine(w.pod, left, w.o.Now())
	if w.o.DiscountsResume {
		w.machine.discountResume()
	}
	if !left.sandbox {
		return nil
	}
	w.adoptVolumes()
	w.task(func() { w.reattach(ctx, setup) })
	for _, c := range w.machine.containers {
		if c.phase != running {
			continue
		}
		r := w.openRun(*c, w.o.Logs.Track(LogName(string(w.pod.UID), c.spec.Name), c.run-1))
		if err := w.durable.AdoptContainer(ctx, runtimeID(c), r.console.Streams()); err != nil {
			w.log.Warn("connect container streams", "container", c.spec.Name, "error", err.Error())
		}
		w.adoptUpload(c.image)
		w.failInterruptedPostStart(c)
		w.task(func() { w.awaitExit(ctx, c, r) })
	}
	return nil
}

// reattach connects an adopted sandbox. A failure leaves its containers running.
func (w *Worker) reattach(ctx, setup context.Context) {
	defer w.send(func(m *machine) { m.reattaching = false })
	for failures := 0; ; failures++ {
		netNS, err := w.durable.AdoptSandbox(ctx, string(w.pod.UID))
		if err == nil {
			err = w.o.Attach(context.WithoutCancel(ctx), netNS)
		}
		if err == nil {
			return
		}
		w.o.Event(corev1.EventTypeWarning, "NetworkNotReady", "attach to network: "+err.Error())
		if !sleep.For(setup, backoff(retryBase, retryMax, failures)) {
			return
		}
	}
}

// adoptVolumes resumes the refresh of projected volumes, and notes which others
// are in use: their modes and owners are the containers' by now.
func (w *Worker) adoptVolumes() {
	for _, spec := range append(slices.Clone(w.pod.Spec.Volumes), *newAPIAccessVolume()) {
		v := w.newVolume(&spec)
		if _, err := os.Stat(filepath.Join(v.dir, dataLink)); err == nil && v.projection != nil {
			w.volumes.byName[spec.Name] = v
		}
	}
	for _, c := range w.machine.containers {
		for _, m := range c.spec.VolumeMounts {
			if c.phase == running || c.state != nil {
				w.volumes.adopted = append(w.volumes.adopted, m.Name)
			}
		}
	}
	w.volumes.requestRefresh()
}

// adoptContainer restores c from what is left on the node, and reports false if
// its status s is all that is known.
func (m *machine) adoptContainer(c *container, s corev1.ContainerStatus, left remains) bool {
	record, ended := left.exits[c.spec.Name]
	if live, ok := left.containers[c.spec.Name]; ok && parseRun(live) >= record.Run {
		// If it has exited meanwhile, waiting for it tells at once.
		c.id, c.run, c.state = IDPrefix+live.ID, parseRun(live), c.last
		c.imageRef = cmp.Or(live.Labels[labelImage], c.imageRef)
		if ended && record.Run < c.run {
			c.state, c.crashes = &record.State, record.Crashes+1
		}
		m.up(c, live.Image, live.Started)
		if s.ContainerID == c.id && s.State.Running != nil {
			c.startedAt, c.started = s.State.Running.StartedAt.Time, c.started || valueOf(s.Started)
			c.ready = s.Ready || c.started && c.spec.ReadinessProbe == nil
		}
		c.ready = c.ready && live.Exit == nil
		return true
	}
	if !ended || s.State.Waiting == nil && int(s.RestartCount) >= record.Run {
		return false
	}
	c.id, c.run, c.crashes = record.State.ContainerID, record.Run, record.Crashes
	c.phase, c.state = exited, &record.State
	m.settle(c, record.State.FinishedAt.Time)
	return true
}

// adoptSandbox keeps the progress of the init containers.
func (m *machine) adoptSandbox() {
	m.stage, m.reattaching = ready, true
	laterRan := false
	for _, c := range slices.Backward(m.containers) {
		c.passed = c.started || laterRan
		laterRan = laterRan || c.run > 0
	}
}
