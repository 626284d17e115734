package run

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/internal/usage"
	"github.com/writ-dev/writ/apply/internal/wait"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A deferred deletion happens in a commit of its own, once the release is ready. Until then the
// object stays in the inventory, so every later plan deletes it too. A pod that stops still finishes
// its requests, so what it calls, and the rules that let it, are removed only after it has ended.

// pruneStep commits the writes that are safe, and repeats that while some wait for a pod. What
// remains after the timeout is left to a later apply.
type pruneStep struct {
	*session
	step plan.Step
	// writes are those that remain.
	writes []plan.Write
	// gone waits for the deleted objects.
	gone *awaitStep
	// draining is the pod for which the last round has kept objects, or zero.
	draining object.Key
	end      time.Time
}

func (r *Run) listPruneTasks(s plan.Step) []task {
	prune := &pruneStep{session: r.session, step: s, writes: r.journal.Rebase(s.Writes...)}
	prune.gone = r.await(r.buildGoal(plan.Step{}), r.options.Timeout)
	if r.options.NoWait {
		return []task{{action: once(prune.pruneIfReady)}}
	}

	timeout := noTimeout
	if r.isResumable() {
		timeout = r.findWaitLimit()
	}
	return []task{{prune, timeout}, {prune.gone, r.options.Timeout}}
}

func (s *pruneStep) advance(ctx context.Context) (status, error) {
	if s.end.IsZero() {
		s.end = time.Now().Add(s.options.Timeout)
	}

	reported := s.draining
	if err := s.prune(ctx); err != nil || s.draining.Name == "" || time.Now().After(s.end) {
		return passed, err
	}
	return s.awaitOldPod(s.draining, reported), nil
}

// pruneIfReady is the step without waiting.
func (s *pruneStep) pruneIfReady(ctx context.Context) error {
	if s.isReady(ctx) {
		return s.prune(ctx)
	}

	for _, w := range s.writes {
		switch {
		case w.Action != plan.Delete:
			s.keep(w.Key, "it keeps its old ports, because the release is not ready")
		case !w.Interim:
			s.keep(w.Key, "the release is not ready")
		case lower.IsOpenPolicy(w.GetBase()):
			s.keep(w.Key, "the release is not ready; apply again to enforce its policies")
		}
	}
	return nil
}

// isReady is false after an error, since an apply that does not wait needs no right to read the status.
func (s *pruneStep) isReady(ctx context.Context) bool {
	result, err := wait.Look(ctx, s.client, s.await(s.buildGoal(s.plan.FindStep(plan.StepAwaitReady, plan.PhaseWait)), 0).goal)
	if err != nil || len(selectProgress(result, Progress.isPending)) > 0 {
		return false
	}
	if !s.plan.Has(plan.StepAwaitLabels) {
		return true
	}

	oldPods, err := labelsStep{s.session}.listOldPods(ctx)
	return err == nil && len(oldPods) == 0
}

// prune commits the writes that are safe now, and lists the others as unpruned.
func (s *pruneStep) prune(ctx context.Context) error {
	return journal.RetryStale(func() error {
		s.result.Unpruned = nil
		s.draining = object.Key{}
		s.audience = audience{}

		current, err := s.journal.Read(ctx)
		if err != nil {
			return err
		}
		due, err := s.listSafeWrites(ctx, current)
		if err != nil {
			return err
		}

		var changes []plan.ObjectPlan
		for _, w := range due {
			changes = append(changes, plan.ObjectPlan{Key: w.Key, Action: w.Action, Base: w.Base})
		}
		s.audience = s.findAudience(ctx, changes)

		commit, err := s.journal.Amend(ctx, current, s.buildPrunedSpec(current), due)
		if err != nil {
			return err
		}
		s.audience.revision = commit.Revision

		for _, w := range due {
			s.writes = slices.DeleteFunc(s.writes, func(x plan.Write) bool { return x.Key == w.Key })
			if w.Action == plan.Delete {
				s.gone.goal.Gone = append(s.gone.goal.Gone, w.Key)
			}
		}
		return nil
	})
}

func (s *pruneStep) keep(k object.Key, why string) {
	s.result.Unpruned = append(s.result.Unpruned, Progress{Key: k, Status: converge.Status{State: converge.Moving, Reason: "NotPruned", Message: why}})
}

// listSafeWrites returns the remaining writes that are still due, and that nothing stands against.
func (s *pruneStep) listSafeWrites(ctx context.Context, current *record.Release) (safe []plan.Write, _ error) {
	var due []plan.Write
	var deleted []*usage.Object
	for _, w := range s.writes {
		live, err := request.Get(ctx, s.client, w.Key)
		if err != nil {
			return nil, err
		}
		if live.IsZero() || live.Meta().UID != w.Base.UID || live.Meta().DeletionTimestamp != "" {
			continue
		}
		// Another release may have adopted it since. A removed hook is in no inventory.
		if w.Action == plan.Delete && !current.Holds(live) && !hook.BelongsTo(live, s.plan.Namespace, s.plan.Release) {
			continue
		}

		w.Base = plan.NewBase(live)
		due = append(due, w)
		if w.Action == plan.Delete {
			deleted = append(deleted, &usage.Object{Key: w.Key, Action: w.Action, Live: live})
		}
	}

	uses, err := usage.Find(ctx, state.New(s.client, nil), deleted, s.listCollected())
	if err != nil {
		return nil, err
	}
	for _, w := range due {
		if use := uses[w.Key]; use.IsRequired && len(s.plan.Keys()) > 0 { // else the release is being deleted
			s.keep(w.Key, use.User.String()+" still uses it")
		} else if marker := protect.FindKeepMarker(w.GetBase()); marker != "" && w.Action == plan.Delete {
			s.keep(w.Key, "it is now marked "+marker)
		} else {
			safe = append(safe, w)
		}
	}
	return s.keepForOldPods(ctx, safe)
}

// listCollected returns the objects that the plan deletes, itself or through the garbage collector.
func (s *pruneStep) listCollected() map[object.Key]bool {
	collected := map[object.Key]bool{}
	for _, o := range s.plan.Objects {
		collected[o.Key] = collected[o.Key] || o.Action == plan.Delete
		for _, k := range o.Cascade {
			collected[k] = collected[k] || o.Action != plan.Replace || o.OnlyGrows()
		}
	}
	return collected
}

// buildPrunedSpec returns the record without the objects that are deleted.
func (s *pruneStep) buildPrunedSpec(current *record.Release) api.ReleaseSpec {
	spec := current.CopySpec()
	spec.Awaiting = nil
	spec.Inventory = slices.DeleteFunc(spec.Inventory, func(i api.InventoryItem) bool {
		isKept := slices.ContainsFunc(s.result.Unpruned, func(p Progress) bool { return p.Key == record.ItemKey(i) })
		return !isKept && slices.Contains(s.step.Gone, record.ItemKey(i))
	})
	return spec
}

// keepForOldPods takes the changes that an old pod would notice out of some writes.
func (s *pruneStep) keepForOldPods(ctx context.Context, changes []plan.Write) (due []plan.Write, err error) {
	isNoticed := func(o plan.Write) bool {
		return order.CarriesRequests(o.GetBase()) || len(o.NeededBy) > 0 || o.LeftBy != ""
	}
	if len(s.plan.Keys()) == 0 || !slices.ContainsFunc(changes, isNoticed) {
		return changes, nil // the release is being deleted, or no pod can notice
	}

	old, err := drainer{s.session}.findOldPods(ctx, changes)
	if err != nil {
		return nil, err
	}

	// A workload goes after the workloads that call it. The members of a cycle go together.
	isCalled := func(o plan.Write) bool {
		return slices.ContainsFunc(o.NeededBy, func(k object.Key) bool { return old.retiring[k].Name != "" })
	}
	isCycle := !slices.ContainsFunc(changes, func(o plan.Write) bool { return old.retiring[findOwnerKey(o.Key, o.LeftBy)].Name != "" && !isCalled(o) })
	isHeld := func(o plan.Write) bool {
		return len(o.NeededBy) > 0 && (old.stopping.Name != "" || isCalled(o) && !isCycle)
	}

	holdsWorkload := slices.ContainsFunc(changes, isHeld)
	for _, o := range changes {
		waits := isHeld(o)
		if !order.IsLongRunning(o.GetBase()) {
			waits = holdsWorkload || old.last.Name != "" && (order.CarriesRequests(o.GetBase()) || containsOthers(o.Key))
		}

		if waits {
			s.draining = old.last
			s.keep(o.Key, old.last.String()+" is still stopping")
			continue
		}

		// On Writ's cluster, a pod has its access through its owner.
		if s.plan.Target.ServesWritKinds() && old.retiring[findOwnerKey(o.Key, o.LeftBy)].Name != "" {
			o.Propagation = string(metav1.DeletePropagationForeground)
		}
		due = append(due, o)
	}
	return due, nil
}

// containsOthers reports whether other objects must be deleted before k.
func containsOthers(k object.Key) bool {
	return manifest.HasKind(k, api.Namespace) || manifest.HasKind(k, api.Definition) || manifest.HasKind(k, api.ServiceClassKind) || manifest.HasKind(k, api.BlueprintKind)
}
