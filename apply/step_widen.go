package apply

import (
	"context"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// A Run first adds what lets two versions serve together, and PhasePrune takes it away again.

// addsRolloutPolicies is false for a single commit, which has no later one to delete them.
func (r *Run) addsRolloutPolicies() bool { return len(r.Plan.RolloutPolicies) > 0 && !r.pruneAtOnce }

// widenAccess creates the rollout policies and the copies of rules, before every other write.
// They are in the inventory and in no revision.
func (r *Run) widenAccess(ctx context.Context) error {
	created := r.missingAccess
	if len(created) == 0 {
		return nil
	}
	current, err := r.journal.read(ctx)
	if err != nil {
		return err
	}

	spec := r.journal.buildAhead(current, "keep access", created)
	for _, o := range created {
		spec.Inventory = slices.DeleteFunc(spec.Inventory, func(i api.InventoryItem) bool { return record.ItemKey(i) == o.Key })
		spec.Inventory = append(spec.Inventory, o.buildInventoryItem())
	}
	result, err := r.journal.amend(ctx, current, spec, created)
	if err != nil {
		return err
	}

	for _, o := range result.Objects {
		r.journal.copies = append(r.journal.copies, ObjectPlan{Key: o.Key(), Action: Delete, Deferred: true, Base: newBase(o)})
	}
	return r.awaitNetwork(ctx)
}

// awaitNetwork gives Kubernetes time to act on a new policy, port or Service, since it does not report that.
func (r *Run) awaitNetwork(ctx context.Context) error {
	if r.Plan.Target.ServesWritKinds() {
		return nil
	}

	_, err := drive(ctx, &pauseStep{duration: r.options.NetworkDelay}, noTimeout)
	return err
}

// listMissingAccess leaves out what an earlier attempt has created.
func (r *Run) listMissingAccess(ctx context.Context) (missing []ObjectPlan, _ error) {
	var wanted []object.Object
	if r.addsRolloutPolicies() {
		wanted = slices.Clone(r.Plan.RolloutPolicies)
	}

	for _, o := range r.Plan.Objects {
		if o.KeepsAccess && (!r.pruneAtOnce || len(r.Plan.Stages) > 0) {
			doc, err := r.buildCopy(ctx, o)
			if err != nil {
				return nil, err
			}
			wanted = append(wanted, doc)
		}
	}

	for _, doc := range wanted {
		isSame := func(o ObjectPlan) bool { return o.Key == doc.Key() }
		if !slices.ContainsFunc(r.Plan.Objects, isSame) && !slices.ContainsFunc(missing, isSame) {
			missing = append(missing, ObjectPlan{Key: doc.Key(), Action: Create, Object: doc})
		}
	}
	return missing, nil
}

// buildCopy reads the rule and its Service again, because a plan file could misstate them.
func (r *Run) buildCopy(ctx context.Context, rule ObjectPlan) (object.Object, error) {
	live, err := r.client.Get(ctx, rule.Key)
	if err != nil {
		return live, err
	}
	if !order.IsRule(live) {
		return live, rejectPlan(rule.Key.String(), "", "the plan keeps the access of an object that gives none")
	}

	var service object.Object
	if slices.ContainsFunc(r.Plan.Objects, func(o ObjectPlan) bool { return o.Key == order.FindTarget(live) && o.Action == Update }) {
		if service, err = r.client.Get(ctx, order.FindTarget(live)); err != nil {
			return live, err
		}
	}

	if rule.Action == Unchanged || rule.Action == Delete {
		rule.Object = live
	}
	return order.BuildCopy(live, rule.Object, service)
}

// deleteCopiesWithRevision is for a Run without PhasePrune.
func (r *Run) deleteCopiesWithRevision() {
	for _, o := range r.journal.copies {
		o.Deferred = false
		r.rest.Objects = append(r.rest.Objects, o)
	}
	r.journal.copies = nil
}

// widenObject returns what is written in place of a change whose rest waits for PhasePrune.
func (r *Run) widenObject(o ObjectPlan, live object.Object) (_ ObjectPlan, err error) {
	switch {
	case len(o.KeptPorts) > 0 && o.Action == Update:
		r.narrowings = append(r.narrowings, ObjectPlan{Key: o.Key, Action: Update, Base: o.Base, Object: o.Object, Ignored: o.Ignored})
		o.Object, err = order.KeepPorts(o.Object, live, o.KeptPorts, !r.Plan.Target.ServesWritKinds())

	case o.Unbinds && o.Action == Delete && api.DependencyKind.Is(live):
		return planRetirement(o, live)
	}
	return o, err
}

// planRetirement turns the deletion of a Dependency into the update that Unbinds asks for.
func planRetirement(o ObjectPlan, live object.Object) (ObjectPlan, error) {
	doc, err := ownership.ExtractApplied(api.DependencyKind, live, api.ManagerApply)
	if err != nil {
		return o, err
	}

	order.Unbind(doc)
	o.Action, o.Deferred = Update, false
	o.Object, err = object.FromTree(doc)
	return o, err
}

// readNarrowings returns the writes that take their old ports from the Services.
func (r *Run) readNarrowings(ctx context.Context) (writes []ObjectPlan, _ error) {
	for _, o := range r.narrowings {
		live, err := request.Get(ctx, r.client, o.Key)
		if err != nil {
			return nil, err
		}

		if !live.IsZero() && live.Meta().UID == o.Base.UID {
			o.Base = newBase(live)
			writes = append(writes, o)
		}
	}
	return writes, nil
}

// restartsUnawaited reports whether the server may restart pods for a change of their variables
// that no awaited object shows at once.
func (r *Run) restartsUnawaited() bool {
	changesVariables := func(o ObjectPlan) bool { return o.Unbinds || len(o.KeptPorts) > 0 }
	return r.Plan.Target.backend().servesWritKinds() && slices.ContainsFunc(r.Plan.Objects, changesVariables)
}

// pauseBeforePrune gives the cluster time to act on the last commit, since Kubernetes does not
// report when its nodes and ingress controllers have a policy or a Service's endpoints.
func (r *Run) pauseBeforePrune() step {
	pause := &pauseStep{}
	narrows := func(o ObjectPlan) bool {
		return o.KeepsAccess || len(o.KeptPorts) > 0 || o.Deferred && carriesRequests(o)
	}
	isKubernetes := !r.Plan.Target.backend().servesWritKinds()

	if r.restartsUnawaited() || isKubernetes && (r.addsRolloutPolicies() || slices.ContainsFunc(r.Plan.Objects, narrows)) {
		pause.duration = r.options.NetworkDelay
	}
	return step{phase: PhasePrune, action: pause, timeout: noTimeout}
}

// pauseStep passes after a duration.
type pauseStep struct {
	duration time.Duration
	end      time.Time
}

func (s *pauseStep) advance(context.Context) (status, error) {
	if s.end.IsZero() {
		s.end = time.Now().Add(s.duration)
	}

	if left := time.Until(s.end); left > 0 {
		return retryAfter(left, context.DeadlineExceeded), nil
	}
	return passed, nil
}
