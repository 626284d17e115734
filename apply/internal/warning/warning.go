// Package warning predicts the problems of changes that the cluster accepts, such as pods
// that fit on no node or exceed a quota.
//
// It reads the cluster but never writes. It reads only what the changes make relevant, so an
// unchanged plan costs no requests. A read that the user may not make is not an error.
package warning

import (
	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Action is what a plan does to an object.
type Action int

const (
	// None leaves the object as it is.
	None Action = iota
	// Create creates the object, or replaces it.
	Create
	// Update changes the object in place.
	Update
	// Delete deletes the object.
	Delete
)

// Change is one object of a release, whether or not the plan changes it.
type Change struct {
	Key    object.Key
	Action Action
	// Live is zero for a new object. Result is the object after the plan, and is zero if the
	// object is deleted or its result is unknown.
	Live, Result object.Object
}

// Input is what the warnings are computed from.
type Input struct {
	Client api.Client
	// Facts know what the plan does to the cluster.
	Facts *facts.Set
	// Changes are in the order of the plan.
	Changes []Change
	// Provisioned are the workloads that the server writes for instances.
	Provisioned []object.Object
	// Observe says that the cluster's namespaces default to observe mode.
	Observe bool
}

// CheckRunnable warns of the objects that Writ's cluster will accept but not run.
func CheckRunnable(in Input) (warnings []string, _ error) {
	for _, check := range []func(Input) ([]string, error){checkNodes, checkVolumes, checkDependencies} {
		found, err := check(in)
		if err != nil {
			return nil, err
		}
		warnings = append(warnings, found...)
	}
	return warnings, nil
}

func (c Change) isWritten() bool {
	return (c.Action == Create || c.Action == Update) && !c.Result.IsZero()
}

func (c Change) hasKind(k api.Kind) bool {
	return c.Key.Group == k.Group && c.Key.Kind == k.Kind
}

// listWritten returns the results of all writes, except for updated Pods, which have a node already.
func (in Input) listWritten() (written []object.Object) {
	for _, c := range in.Changes {
		isScheduled := c.Action == Update && c.hasKind(api.Pod)
		if c.isWritten() && !isScheduled {
			written = append(written, c.Result)
		}
	}
	return append(written, in.Provisioned...)
}

// listPlanned returns the objects of a kind as they will be after the plan. If the user may
// not list the kind, it returns only the plan's objects, and isComplete is false.
func listPlanned[T any](in Input, k api.Kind, namespace string) (all []*T, isComplete bool, _ error) {
	listed := in.Facts.List(k, namespace)
	for _, o := range listed.Value {
		typed, err := api.Decode[T](o)
		if err != nil {
			return nil, false, err
		}
		all = append(all, typed)
	}
	return all, listed.IsKnown(), in.Facts.Err()
}
