// Package guest runs a temporary Job on either target, without changing a release: as a
// consumer of an instance, or as a one-off task of a workload. The Job owns the objects that it
// needs. Its deadline is a lease that the client renews, so the cluster removes everything
// after a client is killed.
package guest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/render"
)

const (
	// These labels name the Job of an object. Writ's cluster reserves the prefix writ.dev for itself.
	labelJob       = "writ-guest-job"
	labelNamespace = "writ-guest-namespace"

	lease = 2 * time.Minute
)

// Options describe a Guest.
type Options struct {
	// Bundle has the documents of the release, and Release is its name.
	Bundle       *render.Bundle
	Release      string
	IsKubernetes bool
	// Dependency leads to the environment's provider. Its consumer is a Job of the same name,
	// which must be unique and consist of lowercase letters, digits and hyphens.
	Dependency *api.Dependency
	Pod        corev1.PodSpec
}

// Guest is a Job with access to an instance, or with the access of a workload.
type Guest struct {
	// options has no Dependency for a task.
	options Options
	client  *client.Client

	job object.Object
	// needs are the other objects. Among them, binding says where the Job connects to.
	needs   []object.Object
	binding object.Object
	// login is nil unless a provider on Kubernetes issues the password.
	login *login
	// mayEnd says that the container runs the user's command, and so can end before it is seen to run.
	mayEnd bool

	created     []object.Key
	stopRenewal context.CancelFunc
	renewal     sync.WaitGroup
}

// Prepare computes a Guest's objects. It only reads the cluster.
func Prepare(ctx context.Context, c *client.Client, o Options) (*Guest, error) {
	job, err := buildJob(metav1.ObjectMeta{Namespace: o.Dependency.Namespace, Name: o.Dependency.Name}, corev1.PodTemplateSpec{Spec: o.Pod})
	if err != nil {
		return nil, err
	}
	dependency, err := api.Encode(api.DependencyKind, o.Dependency)
	if err != nil {
		return nil, err
	}

	g := &Guest{options: o, client: c, job: job, binding: dependency}
	if err := g.requireInstance(ctx); err != nil {
		return nil, err
	}
	if o.IsKubernetes {
		return g, g.lowerObjects(ctx)
	}
	g.needs = []object.Object{dependency}
	return g, nil
}

func buildJob(meta metav1.ObjectMeta, template corev1.PodTemplateSpec) (object.Object, error) {
	template.Labels = labels.Merge(template.Labels, labels.Set{labelJob: meta.Name})
	return api.Encode(api.Job, &batchv1.Job{
		ObjectMeta: meta,
		Spec: batchv1.JobSpec{
			Suspend:                 new(true), // until the objects that it owns exist
			BackoffLimit:            new(int32(0)),
			ActiveDeadlineSeconds:   new(int64(lease.Seconds())),
			TTLSecondsAfterFinished: new(int32(30)), // until the client has read the outcome
			Template:                template,
		},
	})
}

// Start creates the objects. The caller must call Close, even after an error.
func (g *Guest) Start(ctx context.Context) error {
	if err := g.removeLeftovers(ctx); err != nil {
		return fmt.Errorf("remove what an earlier run has left: %w", err)
	}

	job, err := g.create(ctx, g.job)
	if err != nil {
		return err
	}
	g.job = job

	for _, o := range g.needs {
		if _, err := g.create(ctx, o); err != nil {
			return err
		}
	}
	if err := g.updateLogins(ctx, g.HasNewLogin()); err != nil {
		return err
	}
	if err := g.setJobField(ctx, "suspend", "false"); err != nil {
		return err
	}

	ctx, g.stopRenewal = context.WithCancel(context.WithoutCancel(ctx))
	g.renewal.Go(func() { g.renewLease(ctx) })
	return nil
}

func (g *Guest) create(ctx context.Context, o object.Object) (object.Object, error) {
	marked := unstructured.Unstructured{Object: o.Tree()}
	marked.SetLabels(labels.Merge(marked.GetLabels(), labels.Set{labelJob: g.job.Name(), labelNamespace: g.job.Namespace()}))
	if !api.Job.Is(o) && o.Namespace() == g.job.Namespace() {
		marked.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: api.Job.APIVersion(), Kind: api.Job.Kind, Name: g.job.Name(), UID: types.UID(g.job.Meta().UID)}})
	}
	o, err := object.FromTree(marked.Object)
	if err != nil {
		return o, err
	}

	live, err := g.client.Create(ctx, o)
	if !apierrors.IsForbidden(err) && !apierrors.IsAlreadyExists(err) {
		g.created = append(g.created, o.Key()) // an interrupted request may have succeeded
	}
	if err != nil {
		return live, fmt.Errorf("create %s: %w", o.Key(), err)
	}
	return live, nil
}

func (g *Guest) setJobField(ctx context.Context, name, valueJSON string) error {
	_, err := g.client.PatchJSON(ctx, g.job, fmt.Appendf(nil, `[{"op": "add", "path": "/spec/%s", "value": %s}]`, name, valueJSON), false)
	return err
}

func (g *Guest) renewLease(ctx context.Context) {
	for began := time.Now(); sleep.For(ctx, lease/12); {
		seconds := int64((time.Since(began) + lease).Seconds())
		_ = g.setJobField(ctx, "activeDeadlineSeconds", fmt.Sprint(seconds)) // the next round tries again
	}
}

// Close removes what Start has created.
func (g *Guest) Close(ctx context.Context) error {
	if len(g.created) == 0 {
		return nil
	}
	if g.stopRenewal != nil {
		g.stopRenewal()
		g.renewal.Wait()
	}

	var errs []error
	for _, k := range g.created {
		errs = append(errs, g.remove(ctx, k))
	}
	return errors.Join(append(errs, g.updateLogins(ctx, false), g.refreshProvider(ctx, false))...)
}

func (g *Guest) remove(ctx context.Context, k object.Key) error {
	err := g.client.DeleteWith(ctx, k, client.DeleteOptions{Propagation: string(metav1.DeletePropagationBackground)})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete %s: %w", k, err)
	}
	return nil
}

// removeLeftovers removes what no lease covers: Jobs that never started, and policies in
// the provider's namespace, which a Job cannot own.
func (g *Guest) removeLeftovers(ctx context.Context) error {
	kinds := map[string]api.Kind{}
	for _, o := range g.needs {
		kinds[o.Namespace()] = api.NetworkPolicy
	}
	kinds[g.job.Namespace()] = api.Job

	for namespace, kind := range kinds {
		list, err := g.client.List(ctx, kind, api.ListOptions{Namespace: namespace, LabelSelector: labelNamespace + "=" + g.job.Namespace()})
		if err != nil {
			return err
		}

		for _, o := range list.Items {
			isGone, err := g.isAbandoned(ctx, o.Meta().Labels[labelJob])
			if err == nil && isGone {
				err = g.remove(ctx, o.Key())
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// isAbandoned reports whether the Job of another Guest is gone or will never start.
func (g *Guest) isAbandoned(ctx context.Context, name string) (bool, error) {
	o, err := request.Get(ctx, g.client, api.Job.Key(g.job.Namespace(), name))
	if err != nil || o.IsZero() {
		return err == nil, err
	}

	job, err := api.Decode[batchv1.Job](o)
	if err != nil {
		return false, err
	}
	return job.Spec.Suspend != nil && *job.Spec.Suspend && time.Since(job.CreationTimestamp.Time) > lease, nil
}
