// Package wait finds out whether objects are ready or gone. [Look] reads them once, and
// a [Watcher] follows them. Both evaluate alike, and neither blocks or writes.
//
// An object passes only on evidence. A missing status, a Job that has vanished and a
// container that has only just started are not evidence.
package wait

import (
	"context"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Goal is the state that is waited for.
type Goal struct {
	// Done lists the objects that must be ready or complete, and Gone those that must
	// no longer exist.
	Done, Gone []object.Key
	// GoneUIDs identifies objects in Gone. Such an object is also gone if a new one has
	// taken its name.
	GoneUIDs map[object.Key]string
	// Since is the cluster revision up to which Events belong to earlier runs. Such an
	// Event is reported if its message is still in its object's status. Otherwise it is
	// dropped if it is about a pod, whose status has the current cause, and is reported
	// after a delay if not, since it may be the only explanation.
	Since uint64
	// NotBefore drops existing Events that last occurred before this time. It is for
	// Kubernetes, where Events may be stored with a separate revision sequence.
	NotBefore time.Time
	// Expiring lists the Jobs in Done that have a TTL. One that is removed before its
	// result is seen has failed.
	Expiring []object.Key
	// NeedsCurrentInstances reports a Dependency as stuck if its instance is outdated.
	NeedsCurrentInstances bool
	// Approvals lists the approvals without which an Offer in Done is stuck.
	Approvals []api.MissingApproval
	// Settle is how long a container without a probe must have run to count as ready,
	// unless its workload has [api.AnnotationSettle].
	Settle time.Duration
	// AllowsSelfSigned makes a missing TLS Secret a doubt instead of a reason to wait.
	AllowsSelfSigned bool

	// Spreading lists the Dependencies in Done that also wait for their nodes, for
	// NodePatience or until Deadline.
	Spreading []object.Key
	Deadline  time.Time
	// FindKind returns the kind of an object, and whether the cluster serves it.
	FindKind func(context.Context, object.Key) (api.Kind, bool, error)
	// ListKinds returns the kinds that the cluster serves.
	ListKinds func(context.Context) ([]api.Kind, error)
}

// Progress is the status of an object, or an Event about it.
type Progress struct {
	Key    object.Key
	Status converge.Status
	Event  object.Object
}

// Result is one evaluation of a Goal.
type Result struct {
	// Statuses has every object of the Goal.
	Statuses []Progress
	// Unread describes the lists and watches that are failing.
	Unread []string
	// Recheck is when the result may change without a change in the cluster, or zero.
	Recheck time.Time
}

// The reasons of the statuses that this package adds to those of converge.
const (
	ReasonDeleting    = "Deleting"
	ReasonVanished    = "Vanished"
	ReasonSettling    = "Settling"
	ReasonNodesBehind = "NodesBehind"
)

// NodePatience bounds a wait for nodes. It is more than two heartbeats.
const NodePatience = 5 * time.Second
