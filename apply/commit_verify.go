package apply

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// verify finds out whether a plan that was read from a file does what it says,
// by a dry run: anybody can write a file, and what was reviewed is what it says.
func (cm *commit) verify(ctx context.Context) error {
	if !cm.plan.fromFile {
		return nil
	}
	if err := cm.copyProtectedPlan().checkConsent(cm.options); err != nil {
		return err
	}

	res, err := cm.dryRun(ctx)
	if err != nil || res == nil {
		return err
	}
	if len(res.Objects) != len(cm.tx.items) {
		return fmt.Errorf("apply: the server answered %d operations with %d objects", len(cm.tx.items), len(res.Objects))
	}
	for _, it := range cm.proof {
		if it.Action == Unchanged {
			it.result = it.live
		}
	}
	for i, it := range cm.tx.items {
		if it.Action != Delete && !isDeletion(cm.tx.items, i) {
			it.result = res.Objects[i]
		}
	}
	for _, it := range cm.proof {
		if it.Action == Update || it.Action == Replace || it.Action == Unchanged && !it.Object.IsZero() {
			if path, ok := matchesListed(it); !ok {
				return rejectPlan(it.Key.String(), path, "the plan would make changes that it does not list")
			}
		}
	}
	if err := cm.verifyNeeds(ctx); err != nil {
		return err
	}
	if err := cm.verifyAccess(ctx); err != nil {
		return err
	}
	if err := cm.verifyRisks(ctx, res.Provisioned); err != nil {
		return err
	}
	return cm.verifyRecord()
}

// dryRun validates the operations of the commit. After a write conflict or a lost response it
// returns neither a result nor an error, because the commit finds the same and reports it.
func (cm *commit) dryRun(ctx context.Context) (*api.TransactionResult, error) {
	res, err := runDryRun(ctx, cm.client, &cm.tx, cm.proof)
	if request.IsWriteConflict(err) || request.IsUnanswered(err) {
		return nil, nil
	}
	if err != nil {
		return nil, refusal(err, cm.tx.items)
	}
	return res, nil
}

// verifyAccess compares the plan's account of connections with the cluster as it is now.
func (cm *commit) verifyAccess(ctx context.Context) error {
	p := &planner{client: cm.client, backend: cm.plan.Target.backend(), kinds: newKinds(cm.client, nil), items: cm.proof}
	p.hooks = cm.plan.listRecordedHooks()
	change, err := p.backend.compareAccess(ctx, p)
	if err != nil {
		return err
	}

	// Earlier versions listed no unmanaged sources.
	opened, closed := change.opened, change.closed
	isUnmanaged := func(a Access) bool { return a.Unmanaged }
	if !slices.ContainsFunc(slices.Concat(cm.plan.Opened, cm.plan.Closed), isUnmanaged) {
		opened = slices.DeleteFunc(opened, isUnmanaged)
		closed = slices.DeleteFunc(closed, isUnmanaged)
	}
	if (!sameAccess(opened, cm.plan.Opened) || !sameAccess(closed, cm.plan.Closed)) && !cm.plan.listsAddresses(opened, closed, p.planClosures(nil)) {
		return rejectPlan("", "", "the plan's access changes differ from those that it lists")
	}

	if err := cm.verifyRolloutPolicies(ctx, change.rolloutPolicies); err != nil {
		return err
	}

	isCorrection := cm.plan.Record == nil || cm.plan.Record.Amends
	for _, c := range change.cutOffs {
		if !isCorrection && !slices.Contains(cm.plan.CutOffs, c) {
			return rejectPlan("", "", "the plan does not list that it cuts off "+c.String())
		}
	}
	return nil
}

// verifyRolloutPolicies requires that each policy which lifts an isolation is among open. The
// others follow from the pods that run now, so they are computed again instead of believed.
func (cm *commit) verifyRolloutPolicies(ctx context.Context, open []object.Object) error {
	var verified []object.Object
	for _, policy := range cm.plan.RolloutPolicies {
		isOpen := slices.ContainsFunc(open, func(o object.Object) bool { return sameJSON(o.Tree(), policy.Tree()) })
		if isOpen {
			verified = append(verified, policy)
		} else if lower.IsOpenPolicy(policy) || !lower.IsRolloutPolicy(policy) {
			return rejectPlan(policy.Key().String(), "", "the plan has a rollout policy that its changes do not need")
		}
	}
	if len(verified) == len(cm.plan.RolloutPolicies) {
		return nil
	}

	p := newPlanner(cm.client, cm.kinds, &render.Bundle{}, Options{Target: cm.plan.Target, RevokeNow: cm.plan.RevokesNow})
	p.release, p.items = cm.release, cm.proof
	in, err := p.buildOrderInput(ctx, cm.proof, false)
	if err != nil {
		return err
	}

	result, err := order.Compute(in)
	cm.plan.RolloutPolicies = sortPolicies(append(verified, result.RolloutPolicies...))
	return err
}

func rejectPlan(object, path, message string) error {
	return diag.List{{Code: "PLAN", Object: object, Path: path, Message: message + "; nothing was applied", Hint: "plan again"}}
}

// allocated matches the fields that get another value in each dry run of a creation.
var allocated = regexp.MustCompile(`^\.spec\.(clusterIP|healthCheckNodePort|ports\[.*\]\.nodePort)|kube-api-access-|/kubernetes\.io/serviceaccount\]`)

// matchesListed compares the changes that an item's plan tells with those it makes,
// and returns a path where they differ. Values of Secrets are not in a plan.
func matchesListed(it *item) (path string, ok bool) {
	made, shown := it.becomes(), it.Changes
	if it.Action == Replace {
		sent := it.Object.Tree()
		isAllocated := func(c diff.Change) bool {
			v, _ := diff.Get(it.kind, sent, c.Path)
			return !it.kind.Custom && allocated.MatchString(c.Path) && (v == nil || v == "")
		}
		made = slices.DeleteFunc(made, isAllocated)
		shown = slices.DeleteFunc(slices.Clone(shown), func(c FieldChange) bool { return isAllocated(c.Change) })
	}
	for i := range max(len(made), len(shown)) {
		switch {
		case i >= len(made):
			return shown[i].Path, false
		case i >= len(shown) || made[i].Path != shown[i].Path:
			return made[i].Path, false
		case secret.Is(it.Key) && secret.Holds(made[i].Path):
		case !sameJSON(made[i].Old, shown[i].Old) || !sameJSON(made[i].New, shown[i].New):
			return made[i].Path, false
		}
	}
	return "", true
}

func sameJSON(a, b any) bool {
	x, err1 := object.Marshal(a)
	y, err2 := object.Marshal(b)
	return err1 == nil && err2 == nil && bytes.Equal(x, y)
}

func sameAccess(a, b []Access) bool {
	return slices.EqualFunc(a, b, func(x, y Access) bool { return compareAccesses(x, y) == 0 })
}

// listsAddresses is the proof for the plan files of versions that knew no backends.
// They must list the address of each connection that opens, except inside a new
// instance, and of each declaration that ends.
func (p *Plan) listsAddresses(opened, closed []Access, closures []Closure) bool {
	if slices.ContainsFunc(slices.Concat(p.Opened, p.Closed), func(a Access) bool { return a.Backend != "" || a.Indirect }) {
		return false
	}
	provisioned := map[string]bool{}
	for _, c := range closures {
		namespace := c.findHolder().Namespace
		for _, o := range c.Added {
			provisioned[namespace+"/"+o.Kind+"/"+o.Name] = true
		}
	}
	lists := func(listed, actual []Access, isExempt func(Access) bool) bool {
		addresses := map[Access]bool{}
		for _, a := range listed {
			addresses[findAddress(a)] = true
		}
		return !slices.ContainsFunc(actual, func(a Access) bool { return !isExempt(a) && !addresses[findAddress(a)] })
	}
	return lists(p.Opened, opened, func(a Access) bool { return provisioned[a.Namespace+"/"+a.Consumer] }) &&
		lists(p.Closed, closed, func(a Access) bool { return a.Indirect })
}

// findAddress reduces an Access to what all versions spell alike: its consumer, and
// its Service or host without a port.
func findAddress(a Access) Access {
	address, _, _ := strings.Cut(a.Target, ":")
	if service, ok := access.ParseServiceHost(address); ok {
		address = service.Namespace + "/" + service.Name
	}
	return Access{Namespace: a.Namespace, Consumer: a.Consumer, Target: address}
}

// verifyRecord holds the Release to be written against the plan: an inventory
// that names more would have the next application delete it.
func (cm *commit) verifyRecord() error {
	if cm.plan.Record == nil {
		return nil
	}
	r, err := api.Decode[api.Release](cm.plan.Record.Object)
	if err != nil {
		return err
	}
	want := map[object.Key]bool{}
	for _, k := range cm.plan.Keys() {
		want[k] = true
	}
	for _, i := range r.Spec.Inventory {
		if !want[record.ItemKey(i)] {
			return rejectPlan(record.ItemKey(i).String(), "", "the plan's record names an object that the plan does not have")
		}
		delete(want, record.ItemKey(i))
	}
	if len(want) > 0 {
		return rejectPlan("", "", "the plan's record leaves objects of the plan out")
	}
	docs, err := record.Unpack(r.Spec.Documents)
	if err != nil {
		return rejectPlan("", "", err.Error())
	}
	revision, digest := cm.release.Spec.Revision+1, cm.plan.Digest
	if cm.plan.Record.Amends {
		revision, digest = cm.release.Spec.Revision, cm.release.Spec.Digest
	}
	if r.Spec.Digest != cm.plan.Digest || r.Spec.Digest != digest || r.Spec.Revision != revision {
		return rejectPlan("", "", "the plan's record is for other documents or another revision")
	}
	for _, d := range docs {
		want[d.Key()] = true
	}
	want[api.Namespace.Key("", cm.plan.Namespace)] = true // see addHomeNamespace
	for _, o := range cm.plan.Objects {
		if o.Action == Create && !want[o.Key] {
			return rejectPlan(o.Key.String(), "", "the plan creates an object that is not among its documents")
		}
	}
	return nil
}
