// Package order computes the order of an apply from the running and the desired objects.
// It is pure.
//
// A node is anything that runs or serves: the pods of a workload, a hook, a Service, a route
// or a webhook. Its needs follow from its documents. One rule orders every change: a need of
// a serving node that is met stays met. That gives four stages:
//
//  1. Widen. New ports, selectors and access are added beside the old.
//  2. Roll out. A node is replaced once the needs of its new version are met.
//  3. Switch. Services and routes move to backends that are ready.
//  4. Narrow. What only the ended pods needed is removed.
//
// A need that no order can keep is an [Interruption]. The input is what runs, not the last
// revision, so resuming and rolling back are ordinary plans. apply/DESIGN.md has the reasons.
package order

import (
	"github.com/writ-dev/writ/apply/internal/routers"
	"github.com/writ-dev/writ/cluster/object"
)

// Change is one object of a release, whether or not the apply changes it.
type Change struct {
	Key object.Key
	// Live is zero for a new object, and Desired for a pruned one.
	Live, Desired object.Object
	// Recorded is the object's document in the last revision, or zero.
	Recorded object.Object
	// IsWritten says that the apply creates, updates, replaces or deletes the object.
	IsWritten bool
	// IsReplaced says that the object is deleted and created again.
	IsReplaced bool
	// IsFromAttempt says that an apply which added no revision has written the object.
	IsFromAttempt bool
	// Wave is the object's declared wave.
	Wave int

	// ReplacesPods says that the apply, or the attempt that it resumes, gives a workload new pods.
	ReplacesPods bool
	// KeepsPods says that the pods of a replaced workload keep running.
	KeepsPods bool
	// LeftBy is set on a pruned ReplicaSet, and names the Deployment that has left it behind.
	LeftBy string
	// IsProvisioned marks a workload that the server writes for an instance.
	IsProvisioned bool

	// LiveRouter serves the live form of a route, and Router the desired form.
	LiveRouter, Router routers.Controller

	// IsLeftOver says that an earlier apply has deferred the deletion of a pruned object.
	IsLeftOver bool
	// IsDeferred says that a pruned object stays until the release is ready. See [ListFates].
	IsDeferred bool
	// MakesWayFor is the object that cannot be written until this pruned one is deleted.
	MakesWayFor object.Key
	// CheckedBy is the Service of a webhook that must answer before the object can be written.
	CheckedBy object.Key
}

// Input is what an order is computed from.
type Input struct {
	// Changes are in the order of the plan.
	Changes []Change
	// Surroundings are live objects that need not be in the release: Services, claims,
	// ResourceQuotas, LimitRanges, and the pods of the workloads for which [IsRolling] holds.
	Surroundings []object.Object
	// MissingServices are backends of routes that are known to exist neither now nor after the apply.
	MissingServices []object.Key
	// Declarations are the Dependencies that do not become objects of the cluster.
	Declarations []object.Object
	// Hooks are the documents of the hooks that run before the apply.
	Hooks []object.Object

	// IsKubernetes says that writes are not atomic, that policies enforce access if anything
	// does, and that a stopping pod gets connections unless it delays its stop.
	IsKubernetes bool
	// RevokesAtOnce ends removed access with the commit, even for pods that are being replaced.
	RevokesAtOnce bool
	// IsUnordered asks what happens if all changes are written together.
	IsUnordered bool
}

// Result is an order.
type Result struct {
	// Widenings precede the first stage that needs them.
	Widenings []Widening
	// Copied are the access rules whose live form stays, as a copy, until the old pods have ended.
	Copied []object.Key
	// RolloutPolicies allow each declared connection to every version of its backends.
	RolloutPolicies []object.Object

	// Preparation precedes the hooks.
	Preparation Preparation
	// Stages is empty if one commit has all changes.
	Stages []Stage

	// Deferred are the pruned objects that stay until the old pods have ended.
	Deferred []Deferral
	// KeptPorts has the ports that each Service keeps until then.
	KeptPorts map[object.Key][]int32

	// Restarted are the workloads whose pods Writ's server replaces, because their variables change.
	Restarted []object.Key
	// Successors are the new workloads that take over requests which succeed now.
	Successors []object.Key

	Interruptions []Interruption
	Warnings      []string
	// Unreachable says, for a workload, why its new pods get no requests before their Service changes.
	Unreachable map[object.Key]string
}

// Compute returns the order of the changes.
func Compute(in Input) (result Result, err error) {
	g := buildGraph(in)
	result.Restarted = listKeys(g.nodes, (*node).isRestarted)

	result.Copied, result.KeptPorts = keepNeeds(g)
	result.Deferred = listDeferrals(g)
	orderSwitches(g)
	result.Successors = orderRollouts(g)
	orderValues(g)
	result.Preparation = prepareHooks(g)
	result.Unreachable = orderTargets(g)

	var overruled []overruledEdge
	result.Stages, overruled = schedule(g.nodes, g.workloads, in.IsUnordered)

	gaps := gapFinder{g}
	gaps.findUnordered(overruled, result.Successors)
	gaps.findStops()
	gaps.findRemovals()

	result.Widenings = listWidenings(g.serviceList, g.workloads)
	result.RolloutPolicies, err = widenPolicies(g)
	result.Interruptions, result.Warnings = g.interruptions, g.warnings
	return result, err
}
