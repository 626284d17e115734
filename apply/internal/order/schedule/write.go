package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// writes has the exact writes of a layout.
type writes struct {
	// batches has the writes of each commit.
	batches map[*batch][]plan.Write
	// last are made once the release is ready.
	last []plan.Write
	// retained are the pruned objects that stay in the inventory until then.
	retained []object.Key
	// changesVariables says that a write of last may make the server restart pods, and narrows that
	// one ends a connection.
	changesVariables, narrows bool
}

// listWrites divides the changes among the commits. stops are the hooks that are deleted before all of them.
func listWrites(p inputs, l *layout, stops []plan.RunningHook) (all writes, _ error) {
	all.batches = map[*batch][]plan.Write{}
	index := l.indexCommits()
	final := l.commits[len(l.commits)-1]
	for _, b := range l.commits {
		if b.canary != nil {
			for _, k := range b.canary.Members {
				index[k] = b.canary
			}
		}
	}

	var deletions []plan.Write
	for _, w := range l.additions {
		deletions = append(deletions, plan.Write{Key: w.Key, Action: plan.Delete, Interim: true, Base: plan.NewBase(w.Object)})
		all.retained = append(all.retained, w.Key)
	}
	all.narrows = len(l.additions)+len(l.keepsAccess) > 0

	for _, it := range l.deletions.sortItems() {
		if !it.IsSent() {
			continue
		}

		b := cmp.Or(index[it.Key], final)
		if it.Action == plan.Unchanged && b != &l.early {
			b = final // it changes only the ownership of fields
		}
		now, later, err := splitWrite(p, l, it)
		if err != nil {
			return all, err
		}

		if now != nil && followStops(now, stops) {
			all.batches[b] = append(all.batches[b], *now)
		}
		if later != nil && later.Action == plan.Delete {
			deletions = append(deletions, *later)
		} else if later != nil {
			all.last = append(all.last, *later)
		}

		// A plan that resumes this one must wait for a finalizer too.
		if it.Action == plan.Delete && (later != nil || l.deletions.finalizing[it.Key] && b == final) {
			all.retained = append(all.retained, it.Key)
		}
		all.changesVariables = all.changesVariables || now != nil && later != nil
		all.narrows = all.narrows || later != nil && order.CarriesRequests(it.Live)
	}

	all.last = append(all.last, deletions...)
	return all, nil
}

// splitWrite returns what is written for an item with its commit, and once the release is ready.
// Either may be nil.
func splitWrite(p inputs, l *layout, it *change.Item) (now, later *plan.Write, err error) {
	w := it.BuildWrite()
	interim := w
	interim.Interim = true

	switch ports := l.order.KeptPorts[it.Key]; {
	case it.Action == plan.Delete && l.deletions.isDeferred(it.Key):
		w.Why = l.deletions.deferred[it.Key]
		i := slices.IndexFunc(l.order.Deferred, func(d order.Deferral) bool { return d.Key == it.Key })
		if i >= 0 {
			w.NeededBy = l.order.Deferred[i].NeededBy
		}
		if i < 0 || !l.order.Deferred[i].IsUnbound || !api.DependencyKind.Is(it.Live) {
			return nil, &w, nil
		}

		interim.Action = plan.Update
		interim.Object, err = order.BuildUnbound(it.Live)
		return &interim, &w, err

	case it.Action == plan.Update && len(ports) > 0:
		interim.Why = fmt.Sprintf("keeps port %s until the old pods have ended", strings.Trim(fmt.Sprint(ports), "[]"))
		interim.Object, err = order.KeepPorts(it.Object, it.Live, ports, !p.Target.ServesWritKinds())
		w.Transfer = nil
		return &interim, &w, err

	case withholdsTTL(p, it):
		tree := it.Object.Tree()
		unstructured.RemoveNestedField(tree, "spec", "ttlSecondsAfterFinished")
		interim.Object, err = object.FromTree(tree)
		return &interim, nil, err
	}

	w.Why = l.deletions.successors[it.Key].why
	if l.keepsAccess[it.Key] {
		w.Why = "the old access lasts until the release is ready"
	}
	return &w, nil, nil
}

// withholdsTTL reports whether a Job is written without its TTL, which would remove the evidence of
// how it has ended. The wait for the Job sets the TTL in the commit that records its result.
func withholdsTTL(p inputs, it *change.Item) bool {
	result := record.FindResult(api.ReleaseJournal{Results: p.JobResults}, it.Key, "")
	hasTTL := it.Action != plan.Replace && manifest.FindJobTTL(it.Live) != nil
	return result != nil && result.Verdict != api.VerdictPassed && !hasTTL && manifest.FindJobTTL(it.Object) != nil
}

// followStops adapts a write to the deletion of a running hook with its name, and reports whether
// anything is left of it.
func followStops(w *plan.Write, stops []plan.RunningHook) bool {
	isDeleted := func(h plan.RunningHook) bool { return h.Key == w.Key && w.Base != nil && w.Base.UID != h.KeptUID }
	if !slices.ContainsFunc(stops, isDeleted) {
		return true
	}

	if w.Action == plan.Replace {
		w.Action = plan.Create
		w.Base = nil
	}
	return w.Action != plan.Delete
}
