// Package cronjob starts the Jobs of CronJobs when they are due.
//
// What is due is worked out anew each time, from when the last Job was due: so
// of all the times that passed while no server ran, the last one gets a Job,
// unless startingDeadlineSeconds says that it is too late. The Job and the note
// of when it was due commit as one transaction, and its name is made of that
// time: no time gets two. The pods are the business of the Jobs.
package cronjob

import (
	"context"
	"fmt"
	"sync"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

const component = "cronjob-controller"

type reconciler struct {
	controller.Env
	tables tables
}

// New makes the controller.
func New(env controller.Env) (*controller.Controller, error) {
	env = env.WithDefaults()
	return controller.New(controller.Options{
		Name: component,
		Env:  env,
		Watches: []controller.Watch{
			{Kind: api.CronJob},
			{Kind: api.Job, Map: controller.ToController(api.CronJob)},
		},
		Reconciler: &reconciler{Env: env, tables: tables{known: map[object.Key]table{}}},
		Workers:    4,
	})
}

// tables remembers since when each CronJob has its time table. A time that has
// passed before a table was written is not one that was missed.
type tables struct {
	mu    sync.Mutex
	known map[object.Key]table
}

type table struct {
	uid, schedule, zone string
	since               time.Time
}

// since returns when c got its time table, if that was seen.
func (t *tables) since(k object.Key, c *batchv1.CronJob, now time.Time) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	present := table{uid: string(c.UID), schedule: c.Spec.Schedule, zone: zone(c)}
	if was, ok := t.known[k]; ok && was.uid == present.uid {
		present.since = was.since
		if was != present {
			present.since = now
		}
	}
	t.known[k] = present
	return present.since
}

func (t *tables) forget(k object.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.known, k)
}

// job is one Job of a CronJob.
type job struct {
	object object.Object
	*batchv1.Job
}

// Reconcile starts the Job that is due, if any, and removes those that history
// forgets.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, c, err := controller.Live[batchv1.CronJob](ctx, r.Client, k)
	if err != nil {
		return controller.Result{}, err
	}
	if c == nil {
		r.tables.forget(k)
		return controller.Result{}, nil
	}
	jobs, err := r.jobs(ctx, o)
	if err != nil {
		return controller.Result{}, err
	}
	now := r.Now()
	p := plan(input{cron: c, jobs: jobs, since: r.tables.since(k, c, now), now: now})
	ops, err := p.operations(o, c)
	if err != nil {
		return controller.Result{}, err
	}
	if len(ops) > 0 {
		if _, err := r.Client.Transact(ctx, api.Transaction{Operations: ops}); err != nil {
			if p.start != nil && !apierrors.IsConflict(err) {
				r.Record(ctx, component, o, corev1.EventTypeWarning, "FailedCreate", "Error creating job: "+err.Error())
			}
			return controller.Result{}, fmt.Errorf("step %s: %w", k, err)
		}
	}
	for _, e := range p.events {
		r.Record(ctx, component, o, e.kind, e.reason, e.message)
	}
	return controller.Result{RequeueAfter: p.again}, nil
}

// jobs returns the Jobs that o controls and that are not going.
func (r *reconciler) jobs(ctx context.Context, o object.Object) ([]job, error) {
	controlled, err := controller.ListControlled(ctx, r.Client, api.Job, o)
	if err != nil {
		return nil, err
	}
	var jobs []job
	for _, item := range controlled {
		if item.Meta().DeletionTimestamp != "" {
			continue
		}
		j, err := api.Decode[batchv1.Job](item)
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, job{item, j})
	}
	return jobs, nil
}

// operations puts the decision into one transaction. A Job is started only if
// the CronJob is still as it was read.
func (p *decision) operations(o object.Object, c *batchv1.CronJob) ([]api.Operation, error) {
	var ops []api.Operation
	for _, j := range p.delete {
		ops = append(ops, controller.DeleteOperation(j.object))
	}
	if p.start != nil {
		p.start.OwnerReferences = append(p.start.OwnerReferences, controller.ControllerReference(api.CronJob, o))
		op, err := controller.CreateOperation(api.Job, p.start)
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	op, changed, err := controller.StatusOperation(o, p.status)
	if err != nil {
		return nil, err
	}
	if changed {
		if p.start != nil {
			op.ResourceVersion = c.ResourceVersion
		}
		ops = append(ops, op)
	}
	return ops, nil
}
