package deploy

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/lang/diag"
)

// A container keeps crashing if it has restarted minRestarts times, and still crashes after
// crashPatience in which no other pod was starting, such as its database, or after maxCrashPatience.
const (
	minRestarts      = 3
	crashPatience    = 10 * time.Second
	maxCrashPatience = 2 * time.Minute
)

// prepareCrashPrinter must precede the commit.
func (c *Change) prepareCrashPrinter(ctx context.Context) {
	c.crashes = newCrashPrinter(c.Cluster, c.shown.printAbove)
	changed := map[object.Key]bool{}
	for _, o := range c.Plan.Objects {
		if mayHavePods(o.Key) && o.Action != apply.Delete && o.Action != apply.Orphan {
			c.addCrashSource(o.Key)
			changed[o.Key] = o.Action != apply.Unchanged
		}
	}
	for _, step := range c.Plan.Steps {
		for _, hook := range step.Hooks {
			if isAlwaysListed(hook.Key) {
				c.addCrashSource(hook.Key)
				changed[hook.Key] = true // it replaces its last run
			}
		}
	}

	if c.options.NoWait && !c.Plan.IsStaged() {
		c.crashNamespaces = nil // the apply ends before a pod starts
	}
	for _, namespace := range c.crashNamespaces {
		c.crashes.skipHistory(ctx, namespace, changed)
	}
}

// mayHavePods reports whether an object is a workload, or may provision one.
func mayHavePods(k object.Key) bool {
	return isAlwaysListed(k) || k == api.ServiceInstanceKind.Key(k.Namespace, k.Name)
}

func (c *Change) addCrashSource(k object.Key) {
	c.crashes.addObject(k)
	if !slices.Contains(c.crashNamespaces, k.Namespace) {
		c.crashNamespaces = append(c.crashNamespaces, k.Namespace)
	}
}

// watchPods passes the change's pods to handle, one at a time, until ctx ends.
func (c *Change) watchPods(ctx context.Context, handle func(pod *corev1.Pod, isGone bool)) {
	var mu sync.Mutex
	var watchers sync.WaitGroup
	for _, namespace := range c.crashNamespaces {
		watchers.Go(func() {
			_ = inspect.WatchPods(ctx, c.Direct, namespace, func(pod *corev1.Pod, isGone bool) {
				mu.Lock()
				defer mu.Unlock()
				handle(pod, isGone)
			}, func(error) {}) // the wait reports what it cannot read
		})
	}
	watchers.Wait()
}

// printCrashesDuring prints crashes while execute runs.
func (c *Change) printCrashesDuring(ctx context.Context, execute func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var hopeless error
	var watcher sync.WaitGroup
	loops := crashLoops{firstCrash: map[object.Key]time.Time{}, starting: map[types.UID]bool{}}
	watcher.Go(func() {
		c.watchPods(ctx, func(pod *corev1.Pod, isGone bool) {
			loops.observe(pod, isGone, time.Now())
			if isGone {
				return
			}

			workload, crashed := c.crashes.printNew(ctx, pod)
			if crashed != nil && c.options.FailsOnCrashLoop && loops.keepsCrashing(workload, crashed.RestartCount, time.Now()) {
				hopeless = diag.List{{
					Code: "WAIT", Message: fmt.Sprintf("%s keeps crashing: container %s has restarted %d times", workload, crashed.Name, crashed.RestartCount),
					Hint: "correct the cause in its output above",
				}}
				cancel()
			}
		})
	})

	err := execute(ctx)
	cancel()
	watcher.Wait()
	if err != nil && hopeless != nil {
		return hopeless
	}
	return err
}

// FollowCrashes writes the output of further crashes to w until ctx ends. It follows Finish.
func (c *Change) FollowCrashes(ctx context.Context, w io.Writer) {
	if c.crashes == nil {
		return
	}

	c.crashes.print = func(text string) { fmt.Fprint(w, text) }
	clear(c.crashes.outdated)

	c.watchPods(ctx, func(pod *corev1.Pod, isGone bool) {
		if !isGone {
			c.crashes.printNew(ctx, pod)
		}
	})
}

// ForgetCrashes lets FollowCrashes print a new crash that equals one that has been printed.
func (c *Change) ForgetCrashes() { clear(c.crashes.printed) }

// crashLoops tells a workload that keeps crashing from one that waits for another to start.
type crashLoops struct {
	firstCrash map[object.Key]time.Time
	// starting are the pods that are neither ready nor have crashed.
	starting     map[types.UID]bool
	lastStarting time.Time
}

func (l *crashLoops) observe(pod *corev1.Pod, isGone bool, now time.Time) {
	if len(l.starting) > 0 {
		l.lastStarting = now
	}

	hasCrashed := slices.ContainsFunc(listStatuses(pod), func(s corev1.ContainerStatus) bool { return diagnose.FindCrash(pod, s) != nil })
	if isGone || hasCrashed || podstate.Ended(pod) || podstate.IsReady(pod) {
		delete(l.starting, pod.UID)
	} else {
		l.starting[pod.UID] = true
	}
}

// keepsCrashing is called for each crash.
func (l *crashLoops) keepsCrashing(workload object.Key, restarts int32, now time.Time) bool {
	if l.firstCrash[workload].IsZero() {
		l.firstCrash[workload] = now
	}

	duration := now.Sub(l.firstCrash[workload])
	isAlone := min(duration, now.Sub(l.lastStarting)) >= crashPatience
	return restarts >= minRestarts && (isAlone || duration >= maxCrashPatience)
}
