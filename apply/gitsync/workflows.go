package gitsync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/workflow"
)

// activeRunInterval covers, during a run, what is not watched: the pods of earlier runs.
const activeRunInterval = 2 * time.Second

// supervisor drives the Workflows of Sources on Kubernetes. It reads only Sources and
// ServiceAccounts with the controller's rights. Each Source that has Workflows gets a
// controller of its own, which watches and writes as the Source's ServiceAccount.
type supervisor struct {
	loop *Loop
	env  controller.Env

	mu      sync.Mutex // guards drivers
	drivers map[object.Key]*sourceDriver
}

// sourceDriver drives a fixed set of Workflows with a fixed identity.
type sourceDriver struct {
	*supervisor
	object    object.Object
	source    *api.Source
	workflows []object.Key
	// reported has the last failed attempt of each Workflow that got an Event.
	reported map[object.Key][2]int64
	stop     func()
}

// driveWorkflows runs until ctx ends.
func (l *Loop) driveWorkflows(ctx context.Context, env controller.Env) error {
	s := &supervisor{loop: l, env: env, drivers: map[object.Key]*sourceDriver{}}
	c, err := controller.New(controller.Options{
		Name: "workflows", Env: env, Workers: atOnce, MinBackoff: time.Second,
		Watches: []controller.Watch{{Kind: api.SourceKind}},
		Reconciler: controller.Func(func(ctx context.Context, k object.Key) (controller.Result, error) {
			return controller.Result{}, s.reconcileSource(ctx, k)
		}),
	})
	if err == nil {
		err = c.Run(ctx)
	}
	for _, d := range s.drivers {
		d.stop()
	}
	return err
}

// describeUndrivenSchedules returns a warning for each scheduled Workflow that this loop will not start.
func (l *Loop) describeUndrivenSchedules(r *Rendering) (warnings []string) {
	if l.o.Target.ServesWritKinds() || l.drivesWorkflows.Load() {
		return nil
	}
	if r.Bundle == nil {
		return nil // it continues a rollout from the recorded documents
	}

	for _, d := range r.Bundle.Documents {
		if !api.WorkflowKind.Is(d.Object) {
			continue
		}
		if w, err := api.Decode[api.Workflow](d.Object); err == nil && w.Spec.Schedule != "" {
			warnings = append(warnings, "a single sync does not run the schedule of workflow "+w.Name+"; that needs the controller of 'writ sync install', or 'writ sync run --follow'")
		}
	}
	return warnings
}

// swapDriver registers d, which may be nil, and returns the previous driver.
func (s *supervisor) swapDriver(k object.Key, d *sourceDriver) *sourceDriver {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.drivers[k]
	if delete(s.drivers, k); d != nil {
		s.drivers[k] = d
	}
	return previous
}

// reconcileSource replaces a Source's driver if its identity or its Workflows have changed.
// Nothing is driven while they cannot be read.
func (s *supervisor) reconcileSource(ctx context.Context, k object.Key) error {
	next, c, err := s.readSource(ctx, k)
	if d := s.swapDriver(k, nil); d != nil {
		if next != nil && d.source.UID == next.source.UID && d.source.Spec.ServiceAccountName == next.source.Spec.ServiceAccountName && slices.Equal(d.workflows, next.workflows) {
			s.swapDriver(k, d)
			return err
		}
		d.stop()
	}
	if next != nil && len(next.workflows) > 0 {
		if err := next.start(ctx, c); err != nil {
			return err
		}
		s.swapDriver(k, next)
	}
	return err
}

// readSource returns a driver that is not started, and its client, or nil if the Source
// has no release. It also deletes the Jobs of removed Workflows, and returns the driver
// even if that fails.
func (s *supervisor) readSource(ctx context.Context, k object.Key) (*sourceDriver, api.Client, error) {
	o, err := s.env.Client.Get(ctx, k)
	if apierrors.IsNotFound(err) {
		return nil, nil, nil
	} else if err != nil {
		return nil, nil, err
	}
	source, err := api.Decode[api.Source](o)
	if err != nil || source.Status.Release == "" || source.DeletionTimestamp != nil {
		return nil, nil, err
	}
	d := &sourceDriver{supervisor: s, object: o, source: source, reported: map[object.Key][2]int64{}}
	c, driver, err := d.connect(ctx)
	if err != nil {
		return nil, nil, err // a sync reports this, and an unreadable release
	}
	release, err := getRelease(ctx, c, source.Status.Release)
	if err != nil {
		return nil, nil, err
	}
	if d.workflows, err = listWorkflows(ctx, c, release); err != nil {
		return nil, nil, d.reportError(ctx, "find the workflows", err)
	}
	return d, c, d.reportError(ctx, "delete the Jobs of removed workflows", d.deleteOrphans(ctx, c, driver, release))
}

// listWorkflows returns the Workflows in an inventory. That is believed only about the
// release's namespace, because those who write ConfigMaps there can edit it.
func listWorkflows(ctx context.Context, c api.Client, release *api.Release) (keys []object.Key, _ error) {
	for _, item := range release.Spec.Inventory {
		name, ok := strings.CutPrefix(item.Name, api.WorkflowConfigMapPrefix)
		if !ok || buildItemKey(item) != api.ConfigMap.Key(item.Namespace, item.Name) {
			continue
		}
		if item.Namespace != release.Namespace {
			o, err := c.Get(ctx, buildItemKey(item))
			if apierrors.IsNotFound(err) || err == nil && !record.IsMarkedBy(o, release.Namespace+"/"+release.Name) {
				continue
			} else if err != nil {
				return nil, err
			}
		}
		keys = append(keys, api.WorkflowKind.Key(item.Namespace, name))
	}
	return keys, nil
}

// deleteOrphans deletes the Jobs that removed Workflows have made from the release's
// CronJobs. Kubernetes deletes those of removed CronJobs.
func (d *sourceDriver) deleteOrphans(ctx context.Context, c api.Client, driver *workflow.Driver, release *api.Release) error {
	namespaces, seen := map[string]bool{}, map[object.Key]bool{}
	for _, item := range release.Spec.Inventory {
		if buildItemKey(item) == api.CronJob.Key(item.Namespace, item.Name) {
			namespaces[item.Namespace] = true
		}
	}
	for namespace := range namespaces {
		jobs, err := c.List(ctx, api.Job, api.ListOptions{Namespace: namespace, LabelSelector: api.LabelWorkflow})
		if apierrors.IsForbidden(err) { // then this account has made none
			continue
		} else if err != nil {
			return err
		}
		for _, job := range jobs.Items {
			k, owner := api.WorkflowKind.Key(namespace, job.Meta().Labels[api.LabelWorkflow]), job.Controller()
			if seen[k] || slices.Contains(d.workflows, k) || owner == nil ||
				!slices.ContainsFunc(release.Spec.Inventory, func(item api.InventoryItem) bool { return buildItemKey(item) == api.CronJob.Key(namespace, owner.Name) }) {
				continue
			}
			seen[k] = true
			if _, err := driver.Get(ctx, k.Namespace, k.Name); apierrors.IsNotFound(err) {
				if err := driver.DeleteJobs(ctx, k.Namespace, k.Name); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// connect fails once the ServiceAccount is deleted.
func (d *sourceDriver) connect(ctx context.Context) (api.Client, *workflow.Driver, error) {
	c, err := d.loop.connectAs(ctx, d.env.Client, d.source)
	if err != nil {
		return nil, nil, err
	}
	cluster, ok := c.(*kube.Cluster)
	if !ok {
		return nil, nil, errors.New("the client is not one for Kubernetes")
	}
	return c, workflow.NewKubernetesDriver(cluster.Client, workflow.Options{Schedules: true, RequireConsent: true}), nil
}

// start watches the ConfigMaps and Jobs of the Workflows until stop is called.
func (d *sourceDriver) start(ctx context.Context, c api.Client) error {
	mapToWorkflow := func(_ context.Context, change controller.Change) []object.Key {
		o := change.Object()
		if k := api.WorkflowKind.Key(o.Namespace(), o.Meta().Labels[api.LabelWorkflow]); slices.Contains(d.workflows, k) {
			return []object.Key{k}
		}
		return nil
	}
	var watches []controller.Watch
	for _, k := range d.workflows {
		if !slices.ContainsFunc(watches, func(w controller.Watch) bool { return w.Namespace == k.Namespace }) {
			labelled := api.ListOptions{Namespace: k.Namespace, LabelSelector: api.LabelWorkflow}
			watches = append(watches, controller.Watch{Kind: api.ConfigMap, ListOptions: labelled, Map: mapToWorkflow}, controller.Watch{Kind: api.Job, ListOptions: labelled, Map: mapToWorkflow})
		}
	}
	run, err := controller.New(controller.Options{ // with one worker, which owns d.reported
		Name: "workflows", Client: c, Logger: d.env.Logger.With(logSource, d.object.Key().String()), Watches: watches, MinBackoff: time.Second,
		Reconciler: controller.Func(func(ctx context.Context, k object.Key) (controller.Result, error) {
			again, err := d.advanceWorkflow(ctx, k)
			return controller.Result{RequeueAfter: again}, d.reportError(ctx, "workflow "+k.Namespace+"/"+k.Name, err)
		}),
	})
	if err != nil {
		return err
	}
	for _, k := range d.workflows { // a forbidden watch would deliver nothing to report
		run.Enqueue(k)
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { _ = run.Run(ctx) }) // it fails only if run twice
	d.stop = func() { cancel(); running.Wait() }
	return nil
}

func (d *sourceDriver) advanceWorkflow(ctx context.Context, k object.Key) (time.Duration, error) {
	_, driver, err := d.connect(ctx)
	if err != nil {
		return 0, err
	}
	w, again, err := driver.Advance(ctx, k.Namespace, k.Name)
	if apierrors.IsNotFound(err) { // which may be about the record of its runs
		if _, getErr := driver.Get(ctx, k.Namespace, k.Name); apierrors.IsNotFound(getErr) {
			return 0, driver.DeleteJobs(ctx, k.Namespace, k.Name)
		}
	}
	if err != nil || len(w.Status.Runs) == 0 {
		return again, err
	}
	run := w.Status.Runs[0]
	if run.Phase.IsActive() && (again == 0 || again > activeRunInterval) {
		again = activeRunInterval
	}
	// A scheduled run may have followed the failed one at once.
	if run.Phase.IsActive() && len(w.Status.Runs) > 1 {
		run = w.Status.Runs[1]
	}
	if attempt := [2]int64{run.Number, run.Attempt}; run.Phase == api.RunFailed && attempt != d.reported[k] {
		d.reported[k] = attempt
		d.env.Record(ctx, component, d.object, corev1.EventTypeWarning, "WorkflowRunFailed", fmt.Sprintf("workflow %s/%s: run %d: %s", k.Namespace, k.Name, run.Number, run.Message))
	}
	return again, nil
}

// reportError records err, if there is one, as an Event of the Source, and returns it.
func (d *sourceDriver) reportError(ctx context.Context, subject string, err error) error {
	if err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) {
		d.env.Record(ctx, component, d.object, corev1.EventTypeWarning, "WorkflowError", subject+": "+err.Error())
	}
	return err
}

func buildItemKey(item api.InventoryItem) object.Key {
	return object.Key{Group: item.Group, Kind: item.Kind, Namespace: item.Namespace, Name: item.Name}
}
