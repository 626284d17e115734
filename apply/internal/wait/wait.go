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

// Goal is the state that is waited for. apply.Goal documents the fields that they share.
type Goal struct {
	Done, Gone, Expiring  []object.Key
	GoneUIDs              map[object.Key]string
	Since                 uint64
	NotBefore             time.Time
	NeedsCurrentInstances bool
	Approvals             []api.MissingApproval
	Settle                time.Duration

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
