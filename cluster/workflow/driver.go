// Package workflow drives the runs of Workflows, on Writ's cluster and on Kubernetes.
//
// A run is a record in the Workflow's status. Its Jobs are all created suspended,
// which freezes their templates, and each is resumed when its predecessors have
// succeeded. A pure function plans each transition. The driver saves the record by
// compare-and-swap before it changes a Job, and Jobs have deterministic names. So any
// number of drivers may work on one Workflow, and may be killed at any point.
//
//	d := workflow.NewKubernetesDriver(c, workflow.Options{})
//	ticket, err := d.Start(ctx, "shop", "nightly", workflow.StartOptions{})
//	w, again, err := d.Advance(ctx, "shop", "nightly") // whenever its Jobs or pods change
//	run, err := ticket.Find(w)
package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

// maxRounds bounds the plans of one call, in case others keep changing what it writes.
const maxRounds = 20

// errRefused marks a Job that repeating the request will not create.
var errRefused = errors.New("cannot start")

// Options configure a Driver.
type Options struct {
	// Schedules makes Advance start scheduled runs.
	Schedules bool
	// RequireConsent refuses a step unless its CronJob names the Workflow and the run's
	// parameters: see api.AnnotationStepPrefix. It is for a driver on Kubernetes that has
	// more rights than those who can write the Workflow's ConfigMaps.
	RequireConsent bool
	// Now is the clock; nil means time.Now.
	Now func() time.Time
}

// Driver starts and advances runs. It has no state, and is safe for concurrent use.
type Driver struct {
	client  api.Client
	store   store
	options Options
}

// NewDriver returns a Driver for Writ's cluster, where only the server may call Advance.
func NewDriver(c api.Client, o Options) *Driver { return &Driver{c, writStore{c}, o} }

// NewKubernetesDriver returns a Driver for Workflows that were compiled to ConfigMaps.
// It creates Jobs with the rights of c, as anyone who can write those ConfigMaps directs.
func NewKubernetesDriver(c *client.Client, o Options) *Driver { return &Driver{c, kubeStore{c}, o} }

// Get reads a Workflow with its status. The result must not be changed.
func (d *Driver) Get(ctx context.Context, namespace, name string) (*api.Workflow, error) {
	r, err := d.store.load(ctx, namespace, name)
	return r.workflow, err
}

// List reads the Workflows of a namespace, or of all if it is empty. They must not be
// changed. With an error it still returns those that could be decoded.
func (d *Driver) List(ctx context.Context, namespace string) ([]*api.Workflow, error) {
	return d.store.list(ctx, namespace)
}

// Advance makes all transitions that are possible now, and returns the Workflow after
// them. Call it when the Workflow, or a Job or pod with its api.LabelWorkflow, changes,
// and after the returned delay if that is positive.
func (d *Driver) Advance(ctx context.Context, namespace, name string) (_ *api.Workflow, again time.Duration, _ error) {
	for range maxRounds {
		s, err := d.readSnapshot(ctx, namespace, name)
		if err == nil {
			p := plan(s.input)
			if p.needsPodRefusals {
				s.podRefusals = d.readPodRefusals(ctx, s)
				p = plan(s.input)
			}
			if len(p.create)+len(p.restart)+len(p.resume)+len(p.release)+len(p.delete) == 0 && equality.Semantic.DeepEqual(p.status, s.workflow.Status) {
				return s.workflow, p.again, nil
			}
			err = d.execute(ctx, s, p)
		}
		if err != nil && !isRace(err) {
			return nil, 0, err
		}
	}
	return nil, 0, apierrors.NewConflict(buildResource(), name, errors.New("it or its Jobs keep changing"))
}

// DeleteJobs deletes the Jobs of a Workflow that no longer exists.
func (d *Driver) DeleteJobs(ctx context.Context, namespace, name string) error {
	jobs, err := d.listLabelled(ctx, api.Job, namespace, name)
	for _, job := range jobs {
		err = cmp.Or(err, ignoreNotFound(d.store.deleteJob(ctx, job)))
	}
	return err
}

// snapshot is the input of a plan, with the objects that it was decoded from.
type snapshot struct {
	input
	record  record
	objects map[string]object.Object
}

// readSnapshot reads the record before and after the Jobs. With an older record, the Jobs
// of a new run would look unused; with a newer one, they would look deleted.
func (d *Driver) readSnapshot(ctx context.Context, namespace, name string) (*snapshot, error) {
	r, err := d.store.load(ctx, namespace, name)
	if err != nil {
		return nil, err
	}
	s := &snapshot{input{workflow: r.workflow, jobs: map[string]*batchv1.Job{}, schedules: d.options.Schedules, now: time.Now()}, r, map[string]object.Object{}}
	_, s.confirmsSuccess = d.store.(kubeStore)
	if d.options.Now != nil {
		s.now = d.options.Now()
	}
	jobs, err := d.listLabelled(ctx, api.Job, namespace, name)
	if err != nil {
		return nil, err
	}
	for _, o := range jobs {
		s.objects[o.Name()] = o
		if s.jobs[o.Name()], err = api.Decode[batchv1.Job](o); err != nil {
			return nil, err
		}
	}
	if findLatest(&r.workflow.Status).Phase.IsActive() {
		if s.pods, err = d.ListPods(ctx, namespace, name); err != nil {
			return nil, err
		}
	}
	after, err := d.Get(ctx, namespace, name)
	if err == nil && after.ResourceVersion != r.workflow.ResourceVersion {
		err = apierrors.NewConflict(buildResource(), name, errors.New("it changed while its Jobs were read"))
	}
	return s, err
}

// ListPods returns the pods of all runs of a Workflow. They must not be changed.
func (d *Driver) ListPods(ctx context.Context, namespace, name string) ([]*corev1.Pod, error) {
	objects, err := d.listLabelled(ctx, api.Pod, namespace, name)
	if err != nil {
		return nil, err
	}
	pods := make([]*corev1.Pod, len(objects))
	for i, o := range objects {
		if pods[i], err = api.Decode[corev1.Pod](o); err != nil {
			return nil, err
		}
	}
	return pods, nil
}

func (d *Driver) listLabelled(ctx context.Context, k api.Kind, namespace, name string) ([]object.Object, error) {
	if finder, ok := d.client.(index.Finder); ok {
		return finder.Find(k, namespace, index.ByLabel(namespace, api.LabelWorkflow, name)), nil
	}
	list, err := d.client.List(ctx, k, api.ListOptions{Namespace: namespace, LabelSelector: api.LabelWorkflow + "=" + name})
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", k.Resource, err)
	}
	return list.Items, nil
}

func (d *Driver) execute(ctx context.Context, s *snapshot, p *decision) error {
	if !equality.Semantic.DeepEqual(p.status, s.workflow.Status) {
		if err := d.store.saveStatus(ctx, s.record, p.status); err != nil {
			return fmt.Errorf("record the run: %w", err)
		}
		// These are left to the next plan, whose record is current if a Job is refused.
		p.create = nil
		p.restart = nil
	}
	for _, name := range p.resume {
		if err := ignoreNotFound(d.resumeJob(ctx, s.objects[name])); err != nil {
			return fmt.Errorf("resume Job %s: %w", name, err)
		}
	}
	for _, name := range p.release {
		if err := ignoreNotFound(controller.Annotate(ctx, d.client, s.objects[name].Key(), api.AnnotationHeld, "")); err != nil {
			return fmt.Errorf("release Job %s: %w", name, err)
		}
	}
	for _, name := range p.delete {
		if err := ignoreNotFound(d.store.deleteJob(ctx, s.objects[name])); err != nil {
			return fmt.Errorf("delete Job %s: %w", name, err)
		}
	}
	for _, step := range p.create {
		if err := d.createJob(ctx, s.workflow, step); errors.Is(err, errRefused) {
			s.refusal = fmt.Sprintf("step %s %v", step.Name, err)
			return d.store.saveStatus(ctx, s.record, plan(s.input).status)
		} else if err != nil {
			return fmt.Errorf("create Job %s: %w", step.Job, err)
		}
	}
	return d.createReplacements(ctx, s, p.restart)
}

// resumeJob edits the Job's tree, which keeps the fields of a newer Kubernetes.
func (d *Driver) resumeJob(ctx context.Context, job object.Object) error {
	tree := job.Tree()
	tree["spec"].(map[string]any)["suspend"] = false
	o, err := object.FromTree(tree)
	if err == nil {
		_, err = d.client.Update(ctx, o)
	}
	return err
}

func (d *Driver) createJob(ctx context.Context, w *api.Workflow, step api.StepStatus) error {
	c, err := controller.Get[batchv1.CronJob](ctx, d.client, api.CronJob.Key(w.Namespace, step.CronJob))
	if err == nil {
		params := findLatest(&w.Status).Params
		if err = api.ValidateStepTemplate(c); err == nil && d.options.RequireConsent {
			err = checkConsent(c, w.Name, params)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", errRefused, err)
		}
		err = write(ctx, d.client.Create, api.Job, buildJob(c, w.Name, step.Job, params))
	}
	return d.classifyCreation(ctx, w, step.Job, err)
}

// classifyCreation turns the result of creating a Job into nil, errRefused or a transient error.
func (d *Driver) classifyCreation(ctx context.Context, w *api.Workflow, job string, err error) error {
	if apierrors.IsAlreadyExists(err) {
		other, getErr := d.client.Get(ctx, api.Job.Key(w.Namespace, job))
		if getErr != nil || other.Meta().Labels[api.LabelWorkflow] == w.Name { // another driver was first
			return ignoreNotFound(getErr)
		}
	} else if !apierrors.IsNotFound(err) && !apierrors.IsInvalid(err) && !apierrors.IsForbidden(err) && !apierrors.IsBadRequest(err) {
		return err
	}
	return fmt.Errorf("%w: %w", errRefused, err)
}

func ignoreNotFound(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
