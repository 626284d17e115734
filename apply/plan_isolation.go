package apply

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// planOpenPolicies returns the rollout policies of a release whose enforcement begins or ends.
func (p *planner) planOpenPolicies(c *accessComparison, r *accessReader) ([]object.Object, error) {
	var policies, workloads []order.Change
	for _, it := range p.items {
		change := order.Change{Key: it.Key, Live: it.live, Desired: it.findOutcome()}
		if lower.IsDefaultPolicy(cmp.Or(change.Desired, change.Live)) {
			policies = append(policies, change)
		}

		// Without the other policies, it is unknown what is closed already.
		if p.mayHaveTraffic(it) && r.canList(api.NetworkPolicy, it.Key.Namespace) {
			workloads = append(workloads, change)
		}
	}

	before := access.NewAdditivePolicies(buildState(c.before), lower.IsPolicy)
	after := access.NewAdditivePolicies(buildState(c.after), lower.IsPolicy)
	return order.ListOpenPolicies(policies, workloads, before, after)
}

func sortPolicies(policies []object.Object) []object.Object {
	slices.SortFunc(policies, func(a, b object.Object) int { return compareKeys(a.Key(), b.Key()) })
	return policies
}

// mayHaveTraffic reports whether an item is a workload that stays, and has or may start pods.
// The proof of a plan file ignores the status, which may have changed since.
func (p *planner) mayHaveTraffic(it *item) bool {
	if it.live.IsZero() || it.Action == Delete || !access.IsWorkload(it.live) {
		return false
	}

	isProof := p.release == nil
	return isProof || order.HasReadyPods(it.live) || hasKind(it.Key, api.CronJob) || workload.ReadNumber(it.live, "status", "ready", 0) > 0
}

// listLateClosures returns the namespaces whose enforcement an earlier apply has left unfinished.
func (p *planner) listLateClosures() (closed []Access) {
	isolated := p.listIsolatedNamespaces()
	for _, it := range p.items {
		if it.Action == Delete && lower.IsOpenPolicy(it.live) && slices.Contains(isolated, it.Key.Namespace) {
			closed = append(closed, describeUndeclared(it.Key.Namespace, false))
		}
	}
	return closed
}

// warnOfUnlabeledPods names the workloads whose pods do not get Writ's labels with their template.
func (p *planner) warnOfUnlabeledPods() {
	for _, it := range p.items {
		if it.Action != Update || lower.FindRelease(it.live) != "" || lower.FindRelease(it.result) == "" {
			continue
		}

		spec := reference.Node{Value: it.result.Tree()}.Get("spec")
		isPartitioned := cmp.Or(spec.Text("updateStrategy.rollingUpdate.partition"), "0") != "0"
		isManual := spec.Text("updateStrategy.type") == "OnDelete" || spec.IsTrue("paused") || isPartitioned
		if isManual || hasKind(it.Key, api.ReplicaSet) || hasKind(it.Key, api.ReplicationController) {
			p.warnings = append(p.warnings, fmt.Sprintf("%s does not replace its pods by itself; until you do, they lack the labels by which policies and Offers admit them", it.Key))
		}
	}
}
