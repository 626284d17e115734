// Package adoption lets a workload adopt the orphans that its selector matches.
//
// Adoption decides only what a controller counts and deletes. Whom an adopted pod
// acts for is decided by the registry, which marks it with [api.LabelAdopted].
package adoption

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/index"
	"github.com/writ-dev/writ/cluster/object"
)

// maxBatch bounds the adoptions of one transaction.
const maxBatch = 250

// Adopter adopts objects of the kind Child for workloads of the kind Owner.
type Adopter struct {
	Env controller.Env
	// Component is the source of Events.
	Component    string
	Owner, Child api.Kind
	// Prepare, unless nil, may change an orphan before its adoption, or refuse it.
	Prepare func(owner object.Object, orphan *unstructured.Unstructured) bool
}

// Watch wakes the controller of a changed child, and the workloads that select a new orphan.
func (a Adopter) Watch() controller.Watch {
	toController := controller.ToController(a.Owner)
	return controller.Watch{Kind: a.Child, Map: func(ctx context.Context, c controller.Change) []object.Key {
		keys := toController(ctx, c)
		if c.New.IsZero() || c.New.Controller() != nil ||
			!c.Old.IsZero() && c.Old.Controller() == nil && labels.Equals(c.Old.Meta().Labels, c.New.Meta().Labels) {
			return keys
		}
		for _, term := range index.BySelectorOf(c.New) {
			// The client reads memory, and fails only when it is stopping.
			owners, _ := controller.Find(ctx, a.Env.Client, a.Owner, c.New.Namespace(), term)
			for _, owner := range owners {
				if isSelected(owner, c.New) {
					keys = append(keys, owner.Key())
				}
			}
		}
		return keys
	}}
}

// isSelected also requires a match with the mark of adoption. A selector that excludes
// the mark would adopt and release an object forever.
func isSelected(owner, orphan object.Object) bool {
	selector, err := metav1.LabelSelectorAsSelector(api.WorkloadSelector(owner))
	own := labels.Set(orphan.Meta().Labels)
	return err == nil && !selector.Empty() && selector.Matches(own) && selector.Matches(labels.Merge(own, labels.Set{api.LabelAdopted: "true"}))
}

// Adopt reports whether owner, which must not be terminating, has adopted anything.
// The caller then ends its pass: the changes start the next one.
func (a Adopter) Adopt(ctx context.Context, owner object.Object) (bool, error) {
	orphans, err := controller.Find(ctx, a.Env.Client, a.Child, owner.Namespace(), index.ByOrphansFor(owner))
	if err != nil {
		return false, err
	}
	var ops []api.Operation
	for _, orphan := range orphans {
		if len(ops) == maxBatch || orphan.Meta().DeletionTimestamp != "" || !isSelected(owner, orphan) {
			continue
		}
		next := &unstructured.Unstructured{Object: orphan.Tree()}
		if a.Prepare != nil && !a.Prepare(owner, next) {
			continue
		}
		ref := controller.ControllerReference(a.Owner, owner)
		others := slices.DeleteFunc(next.GetOwnerReferences(), func(r metav1.OwnerReference) bool { return r.UID == ref.UID })
		next.SetOwnerReferences(append(others, ref))
		adopted, err := object.FromTree(next.Object)
		if err != nil {
			return false, err
		}
		ops = append(ops, api.Operation{Action: api.ActionUpdate, Object: adopted})
	}
	if len(ops) == 0 {
		return false, nil
	}
	// This changes nothing, but fails if the owner is being deleted by now.
	unchanged := api.Operation{Action: api.ActionUpdateStatus, Object: owner}
	if _, err := a.Env.Client.Transact(ctx, api.Transaction{Operations: append(ops, unchanged)}); err != nil {
		return false, fmt.Errorf("adopt %s for %s: %w", a.Child.Resource, owner.Key(), err)
	}
	for _, op := range ops {
		if o, err := a.Env.Client.Get(ctx, op.Object.Key()); err == nil && api.IsAdopted(o.Meta().Labels) {
			a.Env.Record(ctx, a.Component, owner, corev1.EventTypeWarning, "Adopted",
				fmt.Sprintf("Adopted %s %s, which gets no access from this workload's Dependencies; its replacement will", o.Kind(), o.Name()))
		}
	}
	return true, nil
}

// AdoptWithRevisions first takes back the ControllerRevisions that a workload of
// owner's name orphaned, so that their pods count as current. Labels alone do not
// suffice for a revision, because a rollback runs its template.
func (a Adopter) AdoptWithRevisions(ctx context.Context, owner object.Object) (bool, error) {
	revisions := a
	revisions.Child = api.ControllerRevision
	revisions.Prepare = func(_ object.Object, orphan *unstructured.Unstructured) bool {
		return orphan.GetAnnotations()[api.AnnotationOrphanedFrom] == owner.Kind()+"/"+owner.Name()
	}
	if _, err := revisions.Adopt(ctx, owner); err != nil {
		return false, err
	}
	return a.Adopt(ctx, owner)
}
