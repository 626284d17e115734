package inspect

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// followWorkload follows a workload and, if requested, its dependencies.
func (p *logPrinter) followWorkload(ctx context.Context, key object.Key, q api.LogQuery) error {
	if _, err := findLogSources(ctx, p.client, q); err != nil && !errors.Is(err, ErrNoPods) {
		return err
	}

	keys := []object.Key{key}
	scope := Scope{Namespaces: []string{key.Namespace}}
	for _, dependency := range p.dependencies {
		kind, name, err := parseLogTarget(dependency.Target())
		if err != nil {
			return err
		}
		keys = append(keys, kind.Key(dependency.Namespace, name))
		if !slices.Contains(scope.Namespaces, dependency.Namespace) {
			scope.Namespaces = append(scope.Namespaces, dependency.Namespace)
		}
	}
	scope.ListObjects = func(context.Context) ([]object.Key, error) { return keys, nil }

	p.prefix = true
	incomplete := p.printNotes(p.notes)
	return cmp.Or(p.follow(ctx, scope, false), incomplete)
}

// follow prints the lines of the present and future pods of a scope until ctx ends.
func (p *logPrinter) follow(ctx context.Context, scope Scope, withInit bool) error {
	g, ctx := errgroup.WithContext(ctx)
	for i, namespace := range scope.Namespaces {
		g.Go(func() error {
			f := &podFollower{logPrinter: p, scope: scope, withInit: withInit, group: g, pods: map[types.UID]map[string]*containerFollower{}}
			err := f.followNamespace(ctx, namespace)
			if i > 0 && apierrors.IsForbidden(err) {
				p.warn("the logs of namespace %s are missing: %v", namespace, err)
				return nil
			}
			return err
		})
	}

	if err := g.Wait(); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

func (p *logPrinter) warn(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ui.Warnf("%s", terminal.Sanitize(fmt.Sprintf(format, args...)))
}

// podFollower keeps a containerFollower running for each container of a scope in one namespace.
type podFollower struct {
	*logPrinter
	scope    Scope
	withInit bool
	group    *errgroup.Group
	pods     map[types.UID]map[string]*containerFollower
}

func (f *podFollower) followNamespace(ctx context.Context, namespace string) error {
	pods, err := ListPods(ctx, f.client, namespace)
	if err != nil {
		return err
	}
	for _, pod := range pods {
		f.update(ctx, pod, true)
	}

	var warned sync.Once
	return WatchPods(ctx, f.client, namespace, func(pod *corev1.Pod, isGone bool) {
		f.update(ctx, pod, false)
		if isGone {
			for _, c := range f.pods[pod.UID] {
				close(c.changed)
			}
			delete(f.pods, pod.UID)
		}
	}, func(err error) {
		warned.Do(func() { f.warn("new pods are missing until the cluster answers again: %v", err) })
	})
}

// update starts or wakes the followers of a pod. isOld says that the pod predates the command.
func (f *podFollower) update(ctx context.Context, pod *corev1.Pod, isOld bool) {
	statuses := f.selectContainers(pod, f.withInit)
	if len(statuses) == 0 {
		return
	}
	if f.pods[pod.UID] == nil {
		isIncluded, err := f.scope.includes(ctx, f.client, pod)
		if !isIncluded {
			if err != nil && ctx.Err() == nil {
				f.warn("the logs of pod %s may be missing: %v", pod.Name, err)
			}
			return
		}
		f.pods[pod.UID] = map[string]*containerFollower{}
	}

	for _, s := range statuses {
		c := f.pods[pod.UID][s.Name]
		if c != nil {
			c.status.Store(&s)
			select {
			case c.changed <- struct{}{}:
			default:
			}
			continue
		}

		c = &containerFollower{logPrinter: f.logPrinter, changed: make(chan struct{}, 1), source: api.LogSource{Namespace: pod.Namespace, Pod: pod.Name, Container: s.Name}}
		c.status.Store(&s)
		if isOld {
			c.restarts = s.RestartCount
			c.tail = f.request.TailLines
		}
		f.pods[pod.UID][s.Name] = c
		f.group.Go(func() error { return c.run(ctx) })
	}
}

// containerFollower prints each line of a container once, across restarts and lost connections.
type containerFollower struct {
	*logPrinter
	source api.LogSource
	status atomic.Pointer[corev1.ContainerStatus]
	// changed signals a new status, and is closed when the pod is gone.
	changed chan struct{}

	// restarts is the restart count at the last read.
	restarts int32
	// tail limits the first read.
	tail *int64
	// last is the time of the newest line that was read, and atLast counts the lines of that time.
	last   time.Time
	atLast int
	// writeErr is the error that has ended the output.
	writeErr error
}

func (c *containerFollower) run(ctx context.Context) error {
	failures := 0
	for {
		err := c.readNewLines(ctx)
		switch {
		case ctx.Err() != nil || c.writeErr != nil:
			return c.writeErr
		case apierrors.IsForbidden(err) && c.source.Namespace == c.request.Namespace:
			return err
		case err == nil:
			failures = 0
		default:
			failures++
		}

		const toleratedFailures = 2 // the status and the node may disagree for a moment
		if failures == toleratedFailures+1 {
			c.warn("the log of %s/%s cannot be read: %v", c.source.Pod, c.source.Container, err)
		}

		var retry <-chan time.Time
		if err != nil || c.status.Load().State.Running != nil {
			retry = time.After(retryDelay)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-retry:
		case _, exists := <-c.changed:
			if exists {
				continue
			}
			if err != nil && c.last.IsZero() {
				c.warn("pod %s was deleted before its log could be read", c.source.Pod)
			}
			return nil
		}
	}
}

// readNewLines returns when the container's current run ends.
func (c *containerFollower) readNewLines(ctx context.Context) error {
	if c.tail != nil {
		// Even --tail 0 reads a line, which says where to continue.
		if err := c.read(ctx, client.LogOptions{TailLines: new(max(*c.tail, 1))}, *c.tail > 0); err != nil {
			return err
		}
		c.tail = nil
		c.atLast = math.MaxInt
	}

	// The node may be a restart ahead of the status.
	if s := c.status.Load(); s.RestartCount > c.restarts || (s.RestartCount == 0 && s.State.Running == nil) {
		_ = c.read(ctx, client.LogOptions{Previous: true}, true) // there may be no such run
		c.restarts = s.RestartCount
	}
	return c.read(ctx, client.LogOptions{Follow: true}, true)
}

// read passes over the lines that earlier reads have returned.
func (c *containerFollower) read(ctx context.Context, o client.LogOptions, prints bool) error {
	start, skip := c.last, c.atLast
	o.Since = cmp.Or(start, c.request.Since)
	o.Timestamps = true

	var warnings []string
	return readLogLines(ctx, c.client.CollectWarnings(&warnings), c.source, o, func(line []byte) error {
		stamp, text, _ := bytes.Cut(line, []byte{' '})
		at, err := time.Parse(time.RFC3339, string(stamp))
		switch {
		case err != nil: // a kubelet reports its own failures in the log
			return fmt.Errorf("line without a timestamp: %.200q", line)
		case at.Before(start):
			return nil
		case at.Equal(start) && skip > 0:
			skip--
			return nil
		case at.After(c.last):
			c.last = at
			c.atLast = 1
		case at.Equal(c.last):
			c.atLast++
		}

		if !c.request.Timestamps {
			line = text
		}
		if prints {
			c.writeErr = c.printLine(c.source, line, &warnings)
		}
		return c.writeErr
	})
}
