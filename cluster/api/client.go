package api

import (
	"context"
	"fmt"

	"github.com/writ-dev/writ/cluster/object"
)

// EventType is the type of a watch event, as in metav1.WatchEvent.
type EventType string

// The event types.
const (
	Added    EventType = "ADDED"
	Modified EventType = "MODIFIED"
	Deleted  EventType = "DELETED"
	Bookmark EventType = "BOOKMARK"
	// Failed is the last event of a watch that ends with an error, if
	// ListOptions.ReportFailure is set.
	Failed EventType = "ERROR"
)

// Event is one change reported by a watch.
type Event struct {
	// Type is the type of the change.
	Type EventType
	// Object is the new state of the object. For Deleted, it is the last state, with
	// the revision of the deletion. It is zero for Bookmark and Failed.
	Object object.Object
	// Revision is the revision of the change. For Bookmark, it is the revision that
	// the watch has reached.
	Revision uint64
	// Err is the error of a Failed event.
	Err error
}

// ListOptions select the objects of a list or watch. The zero value selects all
// objects of the kind.
type ListOptions struct {
	// Namespace limits the list to one namespace; empty means all.
	Namespace string
	// LabelSelector selects objects by label, in Kubernetes syntax such as "app=web".
	LabelSelector string
	// FieldSelector selects objects by field, in Kubernetes syntax such as
	// "spec.nodeName=a".
	FieldSelector string
	// NamesOnly lets a list omit all but the metadata of its items, even their kind.
	NamesOnly bool
	// FewBookmarks makes a watch send Bookmark events only occasionally. Without it,
	// every write to the cluster wakes the watch to send one, which is costly on a
	// server with many watches.
	FewBookmarks bool
	// ReportFailure requests a Failed event if a watch ends with an error.
	ReportFailure bool
}

// List holds the objects of one kind at one revision.
type List struct {
	// Items are the objects, sorted by namespace and name.
	Items []object.Object
	// Revision is the revision of the list, from which a watch can continue.
	Revision uint64
}

// Action is what an [Operation] does to its object.
type Action string

// The actions of an [Operation].
const (
	// ActionCreate creates the object.
	ActionCreate Action = "create"
	// ActionUpdate replaces the object, except for its status and the fields that the
	// server owns.
	ActionUpdate Action = "update"
	// ActionUpdateStatus replaces only the status.
	ActionUpdateStatus Action = "updateStatus"
	// ActionApply is a server-side apply. Without a precondition, it creates the
	// object if it does not exist.
	ActionApply Action = "apply"
	// ActionBind assigns a Pod to the node in its spec.nodeName, like the binding
	// subresource.
	ActionBind Action = "bind"
	// ActionDelete deletes the object.
	ActionDelete Action = "delete"
)

// Operation is one write in a [Transaction].
type Operation struct {
	// Action is the type of the write.
	Action Action `json:"action"`
	// Object is the object to write. A deletion needs only its identity.
	Object object.Object `json:"object"`
	// UID, if set, is a precondition on the live object.
	UID string `json:"uid,omitempty"`
	// ResourceVersion, if set, is a precondition on the live object.
	ResourceVersion string `json:"resourceVersion,omitempty"`
	// Propagation is the propagation policy of a deletion: Background (the default),
	// Foreground or Orphan.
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
	// CheckedBy is the Service of an admission webhook that may be down. It is not sent:
	// while a webhook does not answer, a dry run on Kubernetes predicts the result.
	CheckedBy object.Key `json:"-"`
}

// Transaction is a list of operations that are committed atomically, at one revision.
// Each operation sees the effects of the earlier ones: the first can create a
// namespace, and the second an object in it.
type Transaction struct {
	// Operations are the writes, in order.
	Operations []Operation `json:"operations"`
	// DryRun validates the transaction and returns its result without committing it.
	DryRun bool `json:"dryRun,omitempty"`
	// AsAuthorOf makes a dry run also require that the writer of a ReleaseRevision
	// could commit the operations. Only the API server supports it.
	AsAuthorOf *RevisionReference `json:"asAuthorOf,omitempty"`
}

// RevisionReference identifies a [ReleaseRevision].
type RevisionReference struct {
	// Namespace is the namespace of the ReleaseRevision.
	Namespace string `json:"namespace"`
	// Name is the name of the ReleaseRevision.
	Name string `json:"name"`
	// UID is the UID of the ReleaseRevision.
	UID string `json:"uid"`
}

// TransactionResult is the result of a [Transaction].
type TransactionResult struct {
	// Revision is the revision at which the transaction was committed.
	Revision uint64 `json:"revision"`
	// Objects are the objects as committed, in the order of the operations. For a
	// deletion, the entry is the object's last state.
	Objects []object.Object `json:"objects"`
	// Warnings are the server's warnings, each prefixed with its object.
	Warnings []string `json:"warnings,omitempty"`
	// MissingApprovals lists, in a dry run, the manual approvals that written consumers
	// lack, and those that a recreated Offer has lost.
	MissingApprovals []MissingApproval `json:"missingApprovals,omitempty"`
	// Provisioned lists, in a dry run, the workloads that the server would create or
	// change for provisioned instances. It includes only those that the user may read.
	Provisioned []object.Object `json:"provisioned,omitempty"`
}

// PartialError reports that a transaction stopped partway on a server that cannot
// commit atomically. The completed operations are not rolled back, and retrying the
// transaction continues with the rest.
//
// PartialError deliberately has no Unwrap method, so that callers cannot mistake it
// for a failure that wrote nothing.
type PartialError struct {
	// Done is the number of completed operations, and Operations is the total.
	Done, Operations int
	// Err is why one of the remaining operations was rejected, in the form of a
	// transaction's error.
	Err error
	// Applied lists the objects whose operations are all done.
	Applied []object.Key
}

// Error returns the number of completed operations and the error that stopped the
// rest.
func (e *PartialError) Error() string {
	return fmt.Sprintf("stopped after %d of %d operations: %v", e.Done, e.Operations, e.Err)
}

// Client reads and writes objects. Package cluster/client implements it over HTTPS,
// and package cluster/registry in process.
//
// Test errors with the predicates of [k8s.io/apimachinery/pkg/api/errors], such as
// IsNotFound, IsAlreadyExists, IsConflict, IsInvalid, IsResourceExpired and
// IsForbidden. The error of a transaction has a Status cause for every rejected
// operation, whose field is "operations[i]" followed by the path in the object.
type Client interface {
	// Kinds returns the kinds that are currently served, including those that CRDs
	// define.
	Kinds(ctx context.Context) ([]Kind, error)
	// Get returns the object with key k.
	Get(ctx context.Context, k object.Key) (object.Object, error)
	// List returns the objects of kind k that o selects.
	List(ctx context.Context, k Kind, o ListOptions) (*List, error)
	// Watch sends the changes to objects of kind k after revision from. If from is 0,
	// it first sends the existing objects as Added events. The channel is closed when
	// ctx is done or the receiver falls behind. The error is ResourceExpired (410
	// Gone) if from is older than the retained history.
	Watch(ctx context.Context, k Kind, from uint64, o ListOptions) (<-chan Event, error)
	// Create creates o and returns it as stored.
	Create(ctx context.Context, o object.Object) (object.Object, error)
	// Update replaces all of the object except its status. If o has a resourceVersion,
	// it is a precondition.
	Update(ctx context.Context, o object.Object) (object.Object, error)
	// UpdateStatus replaces only the status. If o has a resourceVersion, it is a
	// precondition.
	UpdateStatus(ctx context.Context, o object.Object) (object.Object, error)
	// Delete deletes the object with key k, or starts its deletion. A non-empty uid is
	// a precondition.
	Delete(ctx context.Context, k object.Key, uid string) error
	// Transact commits all operations of t, or none.
	Transact(ctx context.Context, t Transaction) (*TransactionResult, error)
}
