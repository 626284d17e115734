// Package hold prepares restored objects for the time that has passed since their backup.
//
// Work that was unfinished in the backup may have finished since, and a scheduled time
// may have had its run. [Place] marks the former with api.AnnotationHeld and skips the
// latter. It must run before any controller does, and may be repeated. It never deletes
// or stops anything.
package hold

import (
	"context"
	"fmt"
	"strconv"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/workflow"
	"github.com/writ-dev/writ/internal/podstate"
)

// heldValue is the annotation of a held Job or pod.
const heldValue = "restore"

// Result is what Place has done.
type Result struct {
	Held []health.Hold
	// Skipped describes each schedule that was due between the backup and now.
	Skipped []string
}

// Place holds all claims and unfinished work, and skips the scheduled times up to now.
func Place(ctx context.Context, c api.Client, now time.Time) (Result, error) {
	w, err := listWorkloads(ctx, c)
	if err != nil {
		return Result{}, err
	}
	if err := annotateWork(ctx, c, w); err != nil {
		return Result{}, err
	}
	if err := holdClaims(ctx, c); err != nil {
		return Result{}, err
	}
	if err := suspendRollouts(ctx, c, w.Sources); err != nil {
		return Result{}, err
	}

	if w, err = listWorkloads(ctx, c); err != nil {
		return Result{}, err
	}
	skipped, err := skipSchedules(ctx, c, w, now)
	return Result{Held: health.ListHolds(w), Skipped: skipped}, err
}

func listWorkloads(ctx context.Context, c api.Client) (*health.WorkloadFacts, error) {
	w, err := health.ListWorkloads(ctx, c, "")
	if err != nil {
		return nil, err
	}
	if w.Sources, err = controller.List[api.Source](ctx, c, api.SourceKind, ""); err != nil {
		return nil, err
	}
	w.Workflows, err = controller.List[api.Workflow](ctx, c, api.WorkflowKind, "")
	return w, err
}

// mark is the annotation that one object gets.
type mark struct {
	key   object.Key
	value string
}

// annotateWork holds owners first, because a controller releases what has no held owner.
func annotateWork(ctx context.Context, c api.Client, w *health.WorkloadFacts) error {
	var marks []mark
	for _, flow := range w.Workflows {
		if ticket, ok := workflow.FindUnfinished(flow); ok {
			marks = append(marks, mark{api.WorkflowKind.Key(flow.Namespace, flow.Name), api.FormatRunHold(ticket.Run, ticket.Attempt)})
		}
	}
	for _, d := range w.Deployments {
		if value := api.FormatCanaryHold(&d.ObjectMeta); value != "" {
			marks = append(marks, mark{api.Deployment.Key(d.Namespace, d.Name), value})
		}
	}
	for _, j := range w.Jobs {
		if mayRunAgain(j) {
			marks = append(marks, mark{api.Job.Key(j.Namespace, j.Name), heldValue})
		}
	}
	for _, p := range w.Pods {
		runsToCompletion := p.Spec.RestartPolicy != corev1.RestartPolicyAlways
		if runsToCompletion && !podstate.Ended(p) && p.DeletionTimestamp == nil {
			marks = append(marks, mark{api.Pod.Key(p.Namespace, p.Name), heldValue})
		}
	}

	for _, m := range marks {
		if err := controller.Annotate(ctx, c, m.key, api.AnnotationHeld, m.value); err != nil {
			return fmt.Errorf("hold %s: %w", m.key, err)
		}
	}
	return nil
}

// suspendRollouts keeps sync from running the remaining hooks and canaries of a commit,
// and from rolling it back because its deadline has passed.
func suspendRollouts(ctx context.Context, c api.Client, sources []*api.Source) error {
	for _, s := range sources {
		rollout := s.Status.Rollout
		isRollingOut := rollout != nil && rollout.Digest != "" && rollout.Revision != "" && rollout.Failure == ""
		if !isRollingOut || s.Spec.Suspend {
			continue
		}

		s = s.DeepCopyObject().(*api.Source)
		s.Spec.Suspend = true
		metav1.SetMetaDataAnnotation(&s.ObjectMeta, api.AnnotationHeld, strconv.FormatInt(s.Generation+1, 10))
		if err := write(ctx, c.Update, api.SourceKind, s); err != nil {
			return fmt.Errorf("suspend Source %s/%s: %w", s.Namespace, s.Name, err)
		}
	}
	return nil
}

// mayRunAgain includes a suspended Job, which may have been resumed after the backup.
func mayRunAgain(j *batchv1.Job) bool { return j.DeletionTimestamp == nil && !health.HasOutcome(j) }

// write encodes an object and passes it to a method of a client.
func write[T any](ctx context.Context, send func(context.Context, object.Object) (object.Object, error), kind api.Kind, typed *T) error {
	o, err := api.Encode(kind, typed)
	if err != nil {
		return err
	}
	_, err = send(ctx, o)
	return err
}
