package api

import (
	"context"
	"fmt"

	"github.com/writ-dev/writ/cluster/object"
)

// EventType is the kind of a watch event, as in metav1.WatchEvent.
type EventType string

// The event types.
const (
	Added    EventType = "ADDED"
	Modified EventType = "MODIFIED"
	Deleted  EventType = "DELETED"
	Bookmark EventType = "BOOKMARK"
	// Failed ends a watch that has ListOptions.ReportFailure.
	Failed EventType = "ERROR"
)

// Event is one change seen by a watch. For Deleted, Object is the last state
// with the revision of the deletion. For Bookmark, Object is zero and Revision
// says how far the watch has come.
type Event struct {
	Type     EventType
	Object   object.Object
	Revision uint64
	// Err is set for Failed, and Object is zero.
	Err error
}

// ListOptions select objects of one kind.
type ListOptions struct {
	// Namespace limits the list to one namespace; empty means all.
	Namespace string
	// LabelSelector and FieldSelector are in the Kubernetes string syntax.
	LabelSelector string
	FieldSelector string
	// FewBookmarks is for a watch that needs to know now and then only how far it
	// has come. A server has many of them, and each change of anything wakes those
	// that wait for a Bookmark.
	FewBookmarks bool
	// ReportFailure asks for a Failed event if a watch ends with an error.
	ReportFailure bool
}

// List is the objects of one kind at one revision, sorted by namespace and name.
type List struct {
	Items    []object.Object
	Revision uint64
}

// Action is what a transaction's operation does.
type Action string

// The actions. Update replaces all but the status and what the server owns. Apply
// is a server-side apply; without a precondition it creates an absent object. Bind
// assigns a Pod to the node in its spec.nodeName, like the binding subresource.
const (
	ActionCreate       Action = "create"
	ActionUpdate       Action = "update"
	ActionUpdateStatus Action = "updateStatus"
	ActionApply        Action = "apply"
	ActionBind         Action = "bind"
	ActionDelete       Action = "delete"
)

// Operation is one object's part of a transaction. For a deletion, Object
// needs only its identity. UID and ResourceVersion, where set, are
// preconditions on the live object.
type Operation struct {
	Action          Action        `json:"action"`
	Object          object.Object `json:"object"`
	UID             string        `json:"uid,omitempty"`
	ResourceVersion string        `json:"resourceVersion,omitempty"`
	// Propagation is for deletions: Background (default), Foreground, Orphan.
	Propagation string `json:"propagation,omitempty"`
	// FieldManager is required for an apply. With a creation, it records the
	// fields as applied by that manager.
	FieldManager string `json:"fieldManager,omitempty"`
	// Force lets an apply take conflicting fields from other managers.
	Force bool `json:"force,omitempty"`
	// Transfer changes field ownership before an apply.
	Transfer *FieldTransfer `json:"transfer,omitempty"`
	// Planned is the live object at ResourceVersion. It is not sent: a client that
	// applies in stages uses it to tell a status update from an edit.
	Planned object.Object `json:"-"`
}

// Transaction commits all of its operations at one revision, or none. The
// operations see one another: a namespace created by the first can hold the
// object created by the second.
type Transaction struct {
	Operations []Operation `json:"operations"`
	DryRun     bool        `json:"dryRun,omitempty"`
	// AsAuthorOf makes a dry run also require that the writer of a ReleaseRevision
	// could commit the operations. Only the API server supports it.
	AsAuthorOf *RevisionReference `json:"asAuthorOf,omitempty"`
}

// RevisionReference identifies a ReleaseRevision.
type RevisionReference struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	UID       string `json:"uid"`
}

// TransactionResult holds the objects as committed, in the order of the
// operations; deleted ones are the last state.
type TransactionResult struct {
	Revision uint64          `json:"revision"`
	Objects  []object.Object `json:"objects"`
	// Warnings are the server's, each prefixed with its object.
	Warnings []string `json:"warnings,omitempty"`
	// Provisioned, in a dry run, are the workloads that the server would create or
	// change for provisioned instances, as far as the user may read them.
	Provisioned []object.Object `json:"provisioned,omitempty"`
}

// PartialError is why a transaction was not done to its end, by a server that
// cannot commit at once: of its operations Done are done and stay done, and the
// others are not. Err is what one of those was refused for, as a transaction's
// error; done again, the transaction goes on from there.
type PartialError struct {
	Done, Operations int
	Err              error
}

// Error gives the number of operations that are done, and what stopped the
// others. There is no Unwrap on purpose: what failed is not as if nothing was
// written.
func (e *PartialError) Error() string {
	return fmt.Sprintf("stopped after %d of %d operations: %v", e.Done, e.Operations, e.Err)
}

// Client reads and writes objects. It is satisfied by cluster/registry, in
// process, and by cluster/client, over HTTPS. Errors satisfy
// k8s.io/apimachinery/pkg/api/errors: NotFound, AlreadyExists, Conflict,
// Invalid, Gone, Forbidden. A transaction's error names every refused
// operation in its Status causes, field "operations[i]" and the object's path.
type Client interface {
	// Kinds are all kinds that are served now: those of this package first,
	// then those that are defined.
	Kinds(ctx context.Context) ([]Kind, error)
	Get(ctx context.Context, k object.Key) (object.Object, error)
	List(ctx context.Context, k Kind, o ListOptions) (*List, error)
	// Watch sends the changes of one kind after revision from, until ctx ends
	// or the watcher falls behind; then the channel is closed. from 0 sends
	// the present objects as Added first. The error is Gone when from is older
	// than the history kept.
	Watch(ctx context.Context, k Kind, from uint64, o ListOptions) (<-chan Event, error)
	Create(ctx context.Context, o object.Object) (object.Object, error)
	// Update replaces all but the status; UpdateStatus only the status. When o
	// carries a resourceVersion it is a precondition.
	Update(ctx context.Context, o object.Object) (object.Object, error)
	UpdateStatus(ctx context.Context, o object.Object) (object.Object, error)
	Delete(ctx context.Context, k object.Key, uid string) error
	Transact(ctx context.Context, t Transaction) (*TransactionResult, error)
}
