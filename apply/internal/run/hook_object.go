package run

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func (h *hookStep) identifyRun() hook.Run {
	return plan.IdentifyHookRun(h.plan.Ref, h.plan.Digest, h.journal.Next.Revision, h.phase)
}

func (h *hookStep) isCurrent(live object.Object) bool {
	return h.identifyRun().HasCreated(live)
}

// buildObject returns the hook's object as it is created.
func (h *hookStep) buildObject() (o object.Object, err error) {
	o = h.Object
	if ttl := manifest.FindJobTTL(o); ttl != nil && *ttl < minHookTTL {
		if o, err = manifest.SetJobTTL(o.Tree(), minHookTTL); err != nil {
			return o, err
		}
	}
	return h.identifyRun().AnnotateWithPods(o)
}

// startHook creates a hook's object, unless an interrupted apply has done so. It
// returns false while the object of an earlier run is still there.
func (h *hookStep) startHook(ctx context.Context) (bool, error) {
	doc, err := h.buildObject()
	if err != nil {
		return false, err
	}

	live, err := request.Get(ctx, h.client, h.Key)
	switch {
	case err != nil:
		return false, err
	case live.IsZero():
	case live.Meta().DeletionTimestamp != "":
		return false, nil
	case h.isCurrent(live) && secret.Is(h.Key): // the run's digest does not cover its values
		err := h.send(ctx, api.Operation{Action: api.ActionApply, Object: doc, UID: live.Meta().UID, FieldManager: api.ManagerApply, Force: true})
		return err == nil, err
	case h.isCurrent(live):
		result, err := h.confirmResult(ctx, live)
		keepsFailure := h.isResumable() && result.State == converge.Failed
		if err != nil || keepsFailure || !hook.MustRunAgain(hook.Phase(h.phase), live.Key(), result.State) {
			return err == nil, err
		}
		return false, h.deleteObject(ctx, live)
	case live.Meta().UID != h.Replaces && !hook.BelongsTo(live, h.plan.Namespace, h.plan.Release):
		return false, errors.New("an object of that name was created outside this release")
	default:
		return false, h.deleteObject(ctx, live)
	}
	if err := h.deleteEarlierRuns(ctx); err != nil {
		return false, err
	}
	err = h.send(ctx, api.Operation{Action: api.ActionCreate, Object: doc, FieldManager: api.ManagerApply})
	if apierrors.IsAlreadyExists(err) {
		return false, &journal.StaleError{Moved: []journal.Moved{{Key: h.Key, What: "was started by another apply"}}}
	}
	return err == nil, err
}

func (h *hookStep) readStatus(ctx context.Context) (converge.Status, error) {
	live, err := request.Get(ctx, h.client, h.Key)
	if err != nil {
		return converge.Status{State: converge.Moving}, err
	}
	if !h.isCurrent(live) {
		return converge.Status{}, errors.New("it was deleted before it finished")
	}

	status := hook.Evaluate(live)
	if status.State == converge.Done {
		return h.confirmResult(ctx, live)
	}
	if api.Job.Is(live) {
		explained, err := Look(ctx, h.client, []object.Key{h.Key})
		if err == nil && len(explained) > 0 && explained[0].Status.State != converge.Done {
			status = explained[0].Status // with the trouble of its pods
		}
	}
	return status, nil
}

func (h *hookStep) confirmResult(ctx context.Context, live object.Object) (converge.Status, error) {
	return hook.ConfirmResult(ctx, h.client, live, h.plan.Target.ServesWritKinds())
}

func (h *hookStep) deleteCurrent(ctx context.Context) error {
	live, err := request.Get(ctx, h.client, h.Key)
	if !h.isCurrent(live) {
		return err
	}
	return h.deleteObject(ctx, live)
}

func (h *hookStep) deleteObject(ctx context.Context, live object.Object) error {
	// On Kubernetes, the annotation lets a hook be deleted without a write of its release.
	doc, err := h.identifyRun().Annotate(request.Identify(live))
	if err != nil {
		return err
	}

	err = h.send(ctx, api.Operation{Action: api.ActionDelete, Object: doc, UID: live.Meta().UID, Propagation: "Background"})
	if err != nil && !request.IsWriteConflict(err) {
		return fmt.Errorf("delete hook %s: %w", live.Key(), err)
	}
	return nil
}

// deleteEarlierRuns deletes the objects of earlier versions of a hook, including the versions
// that failed and so never became part of a revision.
func (h *hookStep) deleteEarlierRuns(ctx context.Context) error {
	if hook.ReadNamePrefix(h.Object) == "" {
		return nil
	}
	kind, served, err := state.NewKinds(h.client, nil).Find(ctx, h.Key)
	if err != nil || !served {
		return err
	}
	list, err := h.client.List(ctx, kind, api.ListOptions{Namespace: h.Key.Namespace})
	if err != nil {
		return fmt.Errorf("list its earlier runs: %w", err)
	}
	docs, err := h.plan.UnpackDocuments()
	if err != nil {
		return err
	}
	var wanted []object.Key
	for _, doc := range docs {
		wanted = append(wanted, doc.Key())
	}
	for _, o := range h.plan.Objects {
		wanted = append(wanted, o.Key)
	}
	for _, s := range h.plan.Steps {
		for _, other := range s.Hooks {
			wanted = append(wanted, other.Key)
		}
	}
	for _, live := range list.Items {
		if hook.IsVersionOf(live, h.Object, h.plan.Namespace, h.plan.Release) && !slices.Contains(wanted, live.Key()) {
			if err := h.deleteObject(ctx, live); err != nil {
				return err
			}
		}
	}
	return nil
}

func (h *hookStep) send(ctx context.Context, op api.Operation) error {
	_, err := h.client.Transact(ctx, api.Transaction{Operations: []api.Operation{op}})
	return err
}
