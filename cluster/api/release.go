package api

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/object"
)

// Release records the latest apply of a configuration, and the inventory that the next
// plan uses for pruning. Every apply also creates a ReleaseRevision. It is namespaced.
// The writ command and Git sync write it on behalf of the user who applies.
type Release struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec records the latest apply and the objects that the release owns.
	Spec ReleaseSpec `json:"spec"`
}

// ReleaseSpec is the state of a release. It is written in the same transaction as the
// objects that it describes.
type ReleaseSpec struct {
	// Application describes the latest apply.
	Application `json:",inline"`
	// Inventory lists every object that the release owns.
	Inventory []InventoryItem `json:"inventory,omitempty"`
	// Transaction is a unique ID for each apply attempt. A client that loses its
	// connection uses it to find out whether the apply was committed.
	Transaction string `json:"transaction,omitempty"`
	// PendingHooks names the hooks that have not succeeded yet: "pre-apply" for the
	// hooks and waves before the next revision, or "post-apply" or "post-delete" for
	// the hooks after this revision. It is empty if none are pending.
	PendingHooks string `json:"pendingHooks,omitempty"`
	// Installing is true if the pending hooks include post-install hooks.
	Installing bool `json:"installing,omitempty"`
	// UnfinishedHooks lists the post-apply hooks of this and earlier revisions that have
	// not succeeded. A rollback to such a revision runs them.
	UnfinishedHooks []UnfinishedHook `json:"unfinishedHooks,omitempty"`
	// Awaiting lists the workloads of other releases' instances that this revision
	// updated and that have not been observed ready yet.
	Awaiting []object.Key `json:"awaiting,omitempty"`
	// MissingApprovals lists the manual approvals that this revision, a rollback, could
	// not restore.
	MissingApprovals []MissingApproval `json:"missingApprovals,omitempty"`
	// AlertOrigins maps each alert, as "NAMESPACE/MONITOR/ALERT", to its source
	// position, such as "app.cue:12:3".
	AlertOrigins map[string]string `json:"alertOrigins,omitempty"`
	// Canary is set while a canary of the next revision is running, and after it has
	// failed.
	Canary *ReleaseCanary `json:"canary,omitempty"`
	// ProtectData is set only in the records of earlier versions, and has no effect.
	ProtectData bool `json:"protectData,omitempty"`
	// ProtectAvailability is set only in the records of earlier versions, and has no effect.
	ProtectAvailability bool `json:"protectAvailability,omitempty"`
	// PodLabel is only in the records of earlier releases, and has no effect.
	PodLabel string `json:"podLabel,omitempty"`
	// RenamedFrom lists the releases that this release continues, oldest first.
	RenamedFrom []FormerRelease `json:"renamedFrom,omitempty"`
	// Journal is set until every step of the last apply has passed.
	Journal ReleaseJournal `json:"journal,omitzero"`
}

// FormerRelease identifies a release at the time that it was renamed.
type FormerRelease struct {
	// Name is the old name.
	Name string `json:"name"`
	// UID is the UID of the old Release.
	UID string `json:"uid"`
	// Revision is the last revision under the old name.
	Revision int64 `json:"revision,omitempty"`
}

// Application records one apply of a release.
type Application struct {
	// Revision is the sequence number of the apply, starting at 1.
	Revision int64 `json:"revision"`
	// Digest identifies the rendered manifests.
	Digest string `json:"digest"`
	// AppliedAt is the time of the apply.
	AppliedAt metav1.Time `json:"appliedAt"`
	// AppliedBy is the user who applied the release.
	AppliedBy string `json:"appliedBy,omitempty"`
	// Source is the origin of the manifests, such as a Git commit.
	Source string `json:"source,omitempty"`
	// Inputs are the values that were passed to the configuration.
	Inputs map[string]string `json:"inputs,omitempty"`
	// Documents holds what a rollback applies: the rendered documents, without the
	// values of Secrets, as a gzipped JSON array. For a large release it is instead a
	// JSON object that names the ConfigMaps holding the array.
	Documents []byte `json:"documents,omitempty"`
	// Rollback is the revision that was restored, if this apply was a rollback.
	Rollback int64 `json:"rollback,omitempty"`
	// Summary counts the changes in the plan.
	Summary PlanSummary `json:"summary,omitzero"`
}

// PlanSummary counts the changes made by an apply.
type PlanSummary struct {
	// Created is the number of objects that were created.
	Created int `json:"created,omitempty"`
	// Changed is the number of objects that were updated in place.
	Changed int `json:"changed,omitempty"`
	// Replaced is the number of objects that were deleted and created again.
	Replaced int `json:"replaced,omitempty"`
	// Deleted is the number of objects that were deleted.
	Deleted int `json:"deleted,omitempty"`
	// Orphaned is the number of objects that were removed from the release but not
	// deleted.
	Orphaned int `json:"orphaned,omitempty"`
	// Opened is the number of network access paths that were granted.
	Opened int `json:"opened,omitempty"`
	// Closed is the number of network access paths that were revoked.
	Closed int `json:"closed,omitempty"`
}

// String formats the nonzero counts, such as "2 created, 1 access opened". It returns
// "nothing" if all are zero.
func (s PlanSummary) String() string {
	var parts []string
	for _, p := range []struct {
		n    int
		what string
	}{
		{s.Created, "created"}, {s.Changed, "changed"}, {s.Replaced, "replaced"},
		{s.Deleted, "deleted"}, {s.Orphaned, "orphaned"},
		{s.Opened, "access opened"}, {s.Closed, "access closed"},
	} {
		if p.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", p.n, p.what))
		}
	}
	if len(parts) == 0 {
		return "nothing"
	}
	return strings.Join(parts, ", ")
}

// ReleaseRevision records one apply of a release, and is named RELEASE.REVISION. It is
// namespaced. The writ command and Git sync write it on behalf of the user who
// applies, in the same transaction as the apply. Revisions beyond the history limit
// are deleted.
type ReleaseRevision struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec records the apply. It is immutable.
	Spec ReleaseRevisionSpec `json:"spec"`
}

// ReleaseRevisionSpec is the immutable record of one apply.
type ReleaseRevisionSpec struct {
	// Release is the name of the Release that the revision belongs to.
	Release string `json:"release"`
	// Application describes the apply.
	Application `json:",inline"`
}

// InventoryItem is one object of a release.
type InventoryItem struct {
	// Group is the API group of the object. It is empty for the core group.
	Group string `json:"group,omitempty"`
	// Kind is the kind of the object.
	Kind string `json:"kind"`
	// Namespace is the namespace of the object. It is empty for a cluster-scoped
	// object.
	Namespace string `json:"namespace,omitempty"`
	// Name is the name of the object.
	Name string `json:"name"`
	// UID is the UID of the object. The server sets it for objects that are created in
	// the same transaction.
	UID string `json:"uid,omitempty"`
	// Origin is the source position of the object, such as "app.cue:12:3".
	Origin string `json:"origin,omitempty"`
	// RetainedFor is set on a Secret that was renamed. It is the last revision that
	// uses the Secret, which is kept as long as a rollback to that revision is
	// possible.
	RetainedFor int64 `json:"retainedFor,omitempty"`
	// CreatedIn is the revision whose apply created the object. It is zero for an adopted object, and
	// if that is unknown.
	CreatedIn int64 `json:"createdIn,omitempty"`
	// Pruning is true if an apply has accepted the deletion of the object, and has yet to delete it.
	Pruning bool `json:"pruning,omitempty"`
}

// DeepCopyObject implements [runtime.Object].
func (r *ReleaseRevision) DeepCopyObject() runtime.Object { return copyJSON(r) }

// DeepCopyObject implements [runtime.Object].
func (r *Release) DeepCopyObject() runtime.Object { return copyJSON(r) }

// DeepCopy returns an independent copy.
func (r *Release) DeepCopy() *Release { return copyJSON(r) }
