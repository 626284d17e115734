package pod

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/nodeagent/internal/console"
	"github.com/writ-dev/writ/nodeagent/internal/logs"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// endTimeout bounds the removal of a sandbox, and what comes after a SIGKILL.
const endTimeout = 10 * time.Second

// Options configure a Worker. Those without a remark are required.
type Options struct {
	Pod     *corev1.Pod
	Runtime runtime.Runtime
	Logs    *logs.Store
	// RetireLogs replaces the removal of a deleted pod's logs. Optional.
	RetireLogs func() error
	// Consoles are where others attach to the pod's containers.
	Consoles *console.Set
	// Dir is where the pod's volumes are made, in a directory named by its UID.
	Dir string
	// ResolvConf is the contents of /etc/resolv.conf.
	ResolvConf string
	// Domain is where the Services of the pod's namespace have their names.
	Domain string
	// HostIP is the node's address.
	HostIP string
	// Admit returns why the sandbox cannot be created yet. Optional.
	Admit func() error
	// Attach connects a sandbox to the network; Detach undoes it.
	Attach func(ctx context.Context, netNS int) error
	Detach func() error
	// Withdraw returns when nobody is sent to the pod, which is being deleted, any
	// more, or when ctx ends. Its containers are asked to end only then.
	Withdraw func(ctx context.Context)
	// DiscountsResume keeps the first start of each container under this worker out of its restart count.
	DiscountsResume bool
	// Dial connects to the pod from the node, for probes.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// ConfigMap and Secret fetch objects of the pod's namespace.
	ConfigMap func(ctx context.Context, name string) (*corev1.ConfigMap, error)
	Secret    func(ctx context.Context, name string) (*corev1.Secret, error)
	// Claim returns the directory of a PersistentVolumeClaim, which the worker
	// never removes. It is called again after an error. Optional.
	Claim func(ctx context.Context, claimName string) (hostDir string, err error)
	// FreeImages removes unused images when the disk is full, and returns how
	// many. Optional.
	FreeImages func(ctx context.Context) int
	// Images has the images that were uploaded to the cluster. Optional.
	Images ImageSource
	// ServiceAccount, Tokens and CA (PEM) give the pod its API credentials. Optional.
	ServiceAccount func(ctx context.Context, name string) (*corev1.ServiceAccount, error)
	Tokens         TokenIssuer
	CA             string
	// Bindings is needed by pods with api.AnnotationBindings. Optional.
	Bindings BindingSource
	// Services returns the Services of its namespace that the pod may reach. Optional.
	Services func() []ServiceLink
	// Allocatable stands in for missing limits in the downward API. Optional.
	Allocatable corev1.ResourceList
	// Report receives each new status; it must not block.
	Report func(corev1.PodStatus)
	// Event records an event about the pod; it must not block. Kind is Normal
	// or Warning.
	Event func(kind, reason, message string)
	// Keep leaves the pod running when Run's context ends, if Runtime is a
	// runtime.Durable. Optional.
	// It is asked at that moment, and may be nil.
	Keep func() bool
	// Now is the clock; time.Now when nil.
	Now    func() time.Time
	Logger *slog.Logger
}

// Worker runs one pod.
type Worker struct {
	o    Options
	pod  *corev1.Pod // as it was at the beginning: the machine has the fields that can change
	log  *slog.Logger
	wake chan struct{}
	// freed is closed when the sandbox is removed for good.
	freed chan struct{}
	// stopped is closed when the pod has no sandbox any more, or Run has returned.
	stopped chan struct{}
	// isInterrupted is the machine's field, for the tasks that wait for containers.
	isInterrupted atomic.Bool

	engine    runtime.Engine  // nil if the runtime is not one
	durable   runtime.Durable // likewise
	latest    atomic.Pointer[corev1.Pod]
	automount atomic.Pointer[bool] // the ServiceAccount's setting, once read
	volumes   volumeSet
	pauses    pauseState
	bindings  bindingSet
	uploads   sync.Map // the digests of the uploaded images that the pod may run

	mu     sync.Mutex // guards the mailbox
	inbox  []func(*machine)
	closed bool

	// What follows belongs to Run's goroutine.
	machine *machine
	probes  map[*container]context.CancelFunc
	tasks   sync.WaitGroup
}

// New makes a worker; Run runs it.
func New(o Options) *Worker {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	w := &Worker{
		o: o, pod: o.Pod, log: o.Logger.With("pod", o.Pod.Namespace+"/"+o.Pod.Name),
		wake: make(chan struct{}, 1), freed: make(chan struct{}), probes: map[*container]context.CancelFunc{},
		stopped:  make(chan struct{}),
		machine:  newMachine(o.Pod, o.Now()),
		volumes:  volumeSet{byName: map[string]*volume{}, stale: make(chan struct{}, 1)},
		bindings: bindingSet{stale: make(chan struct{}, 1)},
	}
	if o.DiscountsResume {
		w.machine.discountResume()
	}
	w.engine, _ = o.Runtime.(runtime.Engine)
	w.durable, _ = o.Runtime.(runtime.Durable)
	w.latest.Store(o.Pod)
	return w
}

// send puts a message for the machine into the mailbox. The senders are few,
// and each waits for something that happens once.
func (w *Worker) send(f func(*machine)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return
	}
	w.inbox = append(w.inbox, f)
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Update takes a newer version of the object.
func (w *Worker) Update(p *corev1.Pod) {
	if old := w.latest.Swap(p); !maps.Equal(old.Labels, p.Labels) || !maps.Equal(old.Annotations, p.Annotations) {
		w.bindings.requestRefresh()
		w.volumes.requestRefresh()
	}
	w.send(func(m *machine) { m.update(p, w.o.Now()) })
}

// Granted says that the pod's grants are enforced: containers may start.
func (w *Worker) Granted() { w.send(func(m *machine) { m.granted = true }) }

// Stop ends the pod within grace, because its object is gone.
func (w *Worker) Stop(grace time.Duration) {
	w.send(func(m *machine) { m.leave(grace, w.o.Now()) })
}

// report says how the pod is, and on which address of the node.
func (w *Worker) report() {
	s := w.machine.status(w.o.Now())
	if w.o.HostIP != "" {
		s.HostIP, s.HostIPs = w.o.HostIP, []corev1.HostIP{{IP: w.o.HostIP}}
	}
	w.markPreviousLogs()
	w.o.Report(s)
}

// Run runs the pod until it is deleted and stopped, and then removes its
// volumes and logs. When ctx ends before, the pod is stopped within
// limitStopGrace and its logs stay. Nothing of the pod runs when it returns,
// unless Options.Keep applies.
func (w *Worker) Run(ctx context.Context) error {
	markStopped := sync.OnceFunc(func() { close(w.stopped) })
	defer markStopped()
	defer w.unmarkPreviousLogs()

	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	setup, cancelSetup := context.WithCancel(work)
	defer cancelSetup()
	refresh, cancelRefresh := context.WithCancel(work)
	defer cancelRefresh()
	if err := w.adopt(work, setup); err != nil {
		return err
	}
	w.task(func() { w.refreshVolumes(refresh) })
	w.task(func() { w.refreshBindings(refresh) })
	m := w.machine
	ending := ctx.Done()
	w.report()
	for !m.gone() {
		w.isInterrupted.Store(m.isInterrupted)
		todo, wake := m.step(w.o.Now())
		for _, a := range todo {
			w.perform(work, setup, a)
		}
		if m.isStopping() {
			cancelSetup()
		}
		if m.stage == removed {
			cancelRefresh()
		}
		w.superviseProbes(work)
		w.report()
		if m.stage == removed {
			markStopped()
		}
		if m.gone() {
			break
		}
		timer, stop := after(wake, w.o.Now())
		select {
		case <-w.wake:
		case <-timer:
		case <-ending:
			if w.o.Keep != nil && w.o.Keep() && w.durable != nil {
				w.endTasks(cancel)
				return nil
			}
			ending = nil
			grace := w.ComputeStopGrace(false)
			m.shutDown(grace, w.o.Now())
			m.leave(grace, w.o.Now())
			m.withdrawn() // there is nobody left who could be told
		}
		stop()
		w.deliver()
	}
	if m.pod.DeletionTimestamp != nil {
		w.report() // its terminal phase
	}
	w.endTasks(cancel)
	if ctx.Err() != nil && w.machine.pod.DeletionTimestamp == nil {
		return os.RemoveAll(w.dir())
	}
	if w.o.RetireLogs != nil {
		return errors.Join(os.RemoveAll(w.dir()), w.o.RetireLogs())
	}
	return errors.Join(os.RemoveAll(w.dir()), w.o.Logs.Remove(string(w.pod.UID)))
}

// dir is where the pod's files are.
func (w *Worker) dir() string { return filepath.Join(w.o.Dir, string(w.pod.UID)) }

// after is a timer for a moment; the zero moment never comes.
func after(t, now time.Time) (<-chan time.Time, func() bool) {
	if t.IsZero() {
		return nil, func() bool { return false }
	}
	timer := time.NewTimer(max(0, t.Sub(now)))
	return timer.C, timer.Stop
}

// deliver gives the machine what came in.
func (w *Worker) deliver() {
	w.mu.Lock()
	inbox := w.inbox
	w.inbox = nil
	w.mu.Unlock()
	for _, f := range inbox {
		f(w.machine)
	}
}

// endTasks closes the mailbox, cancels the tasks and waits for them.
func (w *Worker) endTasks(cancel func()) {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	cancel()
	w.tasks.Wait()
}

// task runs f beside the worker. Run waits for it.
func (w *Worker) task(f func()) {
	w.tasks.Go(func() {
		f()
	})
}

// perform begins an action; its end comes as a message. setup ends as soon as
// the pod starts to stop, which cancels pulls, volume setup and postStart hooks.
func (w *Worker) perform(ctx, setup context.Context, a action) {
	switch a.verb {
	case prepareSandbox:
		w.task(func() { w.prepare(setup) })
	case removeSandbox:
		isFinal := w.machine.isFinal()
		w.task(func() {
			w.removeSandbox()
			if isFinal { // an emptyDir survives a reboot
				w.removeVolumes()
			}
			close(w.freed)
			w.send(func(m *machine) { m.sandboxDown() })
		})
	case withdrawPod:
		until := w.machine.held
		w.task(func() {
			ctx, cancel := context.WithDeadline(ctx, until)
			defer cancel()
			w.o.Withdraw(ctx)
			w.send(func(m *machine) { m.withdrawn() })
		})
	case startContainer:
		w.start(ctx, setup, a.container)
	case runPreStop:
		w.startPreStop(ctx, a.container)
	case termContainer:
		w.o.Event(corev1.EventTypeNormal, "Killing", "Stopping container "+a.container.spec.Name)
		w.sendStopSignal(ctx, a.container)
	case killContainer:
		w.kill(ctx, a.container)
	}
}

const (
	sigKill = 9
	sigTerm = 15
)

func (w *Worker) signal(c *container, signal int) {
	err := w.o.Runtime.Signal(runtimeID(c), signal)
	if err != nil && !errors.Is(err, runtime.ErrNotFound) {
		w.log.Warn("signal container", "container", c.spec.Name, "signal", signal, "error", err.Error())
	}
}

// prepare makes the sandbox, connects it, and has the images unpacked and the
// API credentials fetched meanwhile, so that a granted pod starts at once.
func (w *Worker) prepare(ctx context.Context) {
	// Errors of a prefetch are met again, and reported, when a container starts.
	var prefetch sync.WaitGroup
	prefetch.Go(func() { _, _ = w.setUpAPIAccess(ctx) })
	for _, c := range w.machine.containers {
		prefetch.Go(func() { _, _ = w.o.Runtime.Image(ctx, c.spec.Image) })
	}
	err := w.makeSandbox(context.WithoutCancel(ctx))
	prefetch.Wait()
	if err != nil && ctx.Err() == nil {
		w.removeSandbox()
		w.o.Event(corev1.EventTypeWarning, reasonSandbox, err.Error())
	}
	w.send(func(m *machine) { m.sandboxUp(err, w.o.Now()) })
}

func (w *Worker) makeSandbox(ctx context.Context) error {
	if w.o.Admit != nil {
		if err := w.o.Admit(); err != nil {
			return err
		}
	}
	netNS, err := w.o.Runtime.CreateSandbox(ctx, runtime.SandboxConfig{
		ID: string(w.pod.UID), Hostname: hostname(w.pod),
		ResolvConf: formatResolvConf(w.pod, w.o.ResolvConf), Hosts: formatHosts(w.pod, w.o.Domain),
		Options: &runtime.SandboxOptions{Sysctls: collectSysctls(w.pod), Resources: sumPodResources(w.pod)},
	})
	if err != nil {
		return fmt.Errorf("create sandbox: %w", err)
	}
	if err := w.o.Attach(ctx, netNS); err != nil {
		return fmt.Errorf("attach to network: %w", err)
	}
	return nil
}

// removeSandbox undoes makeSandbox, as far as it came.
func (w *Worker) removeSandbox() {
	ctx, cancel := context.WithTimeout(context.Background(), endTimeout)
	defer cancel()
	if err := w.o.Detach(); err != nil {
		w.log.Debug("detach from network", "error", err.Error())
	}
	if err := w.o.Runtime.RemoveSandbox(ctx, string(w.pod.UID)); err != nil {
		w.log.Error("remove sandbox", "error", err.Error())
	}
}
