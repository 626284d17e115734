package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// runsPrefix and a Workflow's name are the name of the ConfigMap with its runs.
const runsPrefix = "writ-runs-"

// record is a Workflow as it was read. Both fields are shared and must not be changed.
type record struct {
	// workflow has the UID and resourceVersion of the object that holds its status.
	workflow *api.Workflow
	// runs is that object on Kubernetes. It has no UID before the first save.
	runs *corev1.ConfigMap
}

// store has what differs between the targets. A save fails if the record has changed.
type store interface {
	load(ctx context.Context, namespace, name string) (record, error)
	list(ctx context.Context, namespace string) ([]*api.Workflow, error)
	saveRequest(ctx context.Context, r record, request string) error
	saveStatus(ctx context.Context, r record, status api.WorkflowStatus) error
	// deleteJob deletes its pods too, which is not the default for Jobs.
	deleteJob(ctx context.Context, job object.Object) error
}

// writStore keeps the record in the Workflow.
type writStore struct{ client api.Client }

func (s writStore) load(ctx context.Context, namespace, name string) (record, error) {
	w, err := controller.Get[api.Workflow](ctx, s.client, api.WorkflowKind.Key(namespace, name))
	return record{workflow: w}, err
}

func (s writStore) list(ctx context.Context, namespace string) ([]*api.Workflow, error) {
	return controller.List[api.Workflow](ctx, s.client, api.WorkflowKind, namespace)
}

func (s writStore) saveRequest(ctx context.Context, r record, request string) error {
	w := r.workflow.DeepCopyObject().(*api.Workflow)
	metav1.SetMetaDataAnnotation(&w.ObjectMeta, api.AnnotationRun, request)
	return write(ctx, s.client.Update, api.WorkflowKind, w)
}

func (s writStore) saveStatus(ctx context.Context, r record, status api.WorkflowStatus) error {
	w := *r.workflow
	w.Status = status
	return write(ctx, s.client.UpdateStatus, api.WorkflowKind, &w)
}

func (s writStore) deleteJob(ctx context.Context, job object.Object) error {
	op := controller.DeleteOperation(job)
	op.Propagation = string(metav1.DeletePropagationBackground)
	_, err := s.client.Transact(ctx, api.Transaction{Operations: []api.Operation{op}})
	return err
}

// kubeStore keeps the request and the status in a ConfigMap of their own, which
// no apply touches. The ConfigMap with the spec owns it.
type kubeStore struct{ client *client.Client }

func (s kubeStore) load(ctx context.Context, namespace, name string) (record, error) {
	spec, err := controller.Get[corev1.ConfigMap](ctx, s.client, api.ConfigMap.Key(namespace, api.WorkflowConfigMapPrefix+name))
	if apierrors.IsNotFound(err) {
		return record{}, apierrors.NewNotFound(buildResource(), name)
	} else if err != nil {
		return record{}, err
	}
	key := api.ConfigMap.Key(namespace, runsPrefix+name)
	runs, err := controller.Get[corev1.ConfigMap](ctx, s.client, key)
	if apierrors.IsNotFound(err) {
		runs = &corev1.ConfigMap{Namespace: namespace, Name: key.Name, OwnerReferences: []metav1.OwnerReference{
			{APIVersion: api.ConfigMap.APIVersion(), Kind: api.ConfigMap.Kind, Name: spec.Name, UID: spec.UID},
		}}
	} else if err != nil {
		return record{}, err
	}
	w, err := decodeWorkflow(name, spec, runs)
	return record{w, runs}, err
}

func decodeWorkflow(name string, spec, runs *corev1.ConfigMap) (*api.Workflow, error) {
	w := &api.Workflow{Namespace: spec.Namespace, Name: name, UID: runs.UID, ResourceVersion: runs.ResourceVersion, Annotations: runs.Annotations}
	w.CreationTimestamp = spec.CreationTimestamp
	if err := json.Unmarshal([]byte(spec.Data["spec"]), &w.Spec); err != nil {
		return nil, fmt.Errorf("decode ConfigMap %s: %w", spec.Name, err)
	}
	if err := decodeStatus(cmp.Or(runs.Data["status"], "{}"), &w.Status); err != nil {
		return nil, fmt.Errorf("decode ConfigMap %s: %w", runs.Name, err)
	}
	return w, nil
}

// decodeStatus also rejects a time that is out of range in UTC, for which a copy would panic.
func decodeStatus(text string, status *api.WorkflowStatus) error {
	if err := json.Unmarshal([]byte(text), status); err != nil {
		return err
	}
	again, err := json.Marshal(status)
	return cmp.Or(err, json.Unmarshal(again, new(api.WorkflowStatus)))
}

func (s kubeStore) list(ctx context.Context, namespace string) (all []*api.Workflow, errs error) {
	list, err := s.client.List(ctx, api.ConfigMap, api.ListOptions{Namespace: namespace, LabelSelector: api.LabelWorkflow})
	if err != nil {
		return nil, err
	}
	found := map[object.Key]*corev1.ConfigMap{}
	for _, o := range list.Items {
		if found[o.Key()], err = api.Decode[corev1.ConfigMap](o); err != nil {
			return nil, err
		}
	}
	for _, o := range list.Items {
		if name, ok := strings.CutPrefix(o.Name(), api.WorkflowConfigMapPrefix); ok {
			runs := cmp.Or(found[api.ConfigMap.Key(o.Namespace(), runsPrefix+name)], new(corev1.ConfigMap))
			w, err := decodeWorkflow(name, found[o.Key()], runs)
			if errs = errors.Join(errs, err); err == nil {
				all = append(all, w)
			}
		}
	}
	return all, errs
}

func (s kubeStore) saveRequest(ctx context.Context, r record, request string) error {
	runs := r.runs.DeepCopy()
	metav1.SetMetaDataAnnotation(&runs.ObjectMeta, api.AnnotationRun, request)
	return s.save(ctx, runs)
}

func (s kubeStore) saveStatus(ctx context.Context, r record, status api.WorkflowStatus) error {
	text, err := json.Marshal(status)
	if err != nil {
		return err
	}
	runs := r.runs.DeepCopy()
	runs.Data = map[string]string{"status": string(text)}
	return s.save(ctx, runs)
}

func (s kubeStore) save(ctx context.Context, runs *corev1.ConfigMap) error {
	metav1.SetMetaDataLabel(&runs.ObjectMeta, api.LabelWorkflow, strings.TrimPrefix(runs.Name, runsPrefix))
	if runs.UID == "" {
		return write(ctx, s.client.Create, api.ConfigMap, runs)
	}
	return write(ctx, s.client.Update, api.ConfigMap, runs)
}

func (s kubeStore) deleteJob(ctx context.Context, job object.Object) error {
	return s.client.DeleteWith(ctx, job.Key(), client.DeleteOptions{UID: job.Meta().UID, Propagation: "Background"})
}

func buildResource() schema.GroupResource {
	return schema.GroupResource{Group: api.Group, Resource: api.WorkflowKind.Resource}
}

// write encodes an object and passes it to a method of a client.
func write[T any](ctx context.Context, send func(context.Context, object.Object) (object.Object, error), k api.Kind, typed *T) error {
	o, err := api.Encode(k, typed)
	if err == nil {
		_, err = send(ctx, o)
	}
	return err
}
