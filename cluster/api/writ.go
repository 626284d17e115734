package api

import (
	"encoding/json"
)

// Group and Version are the API group and version of Writ's own kinds.
const (
	Group   = "writ.dev"
	Version = "v1alpha1"
)

// The field managers that Writ's programs record in metadata.managedFields.
const (
	// ManagerSystem is the field manager of the controllers and the rest of the
	// control plane.
	ManagerSystem = "writ-controllers"
	// ManagerApply is the field manager of the writ command when it applies releases.
	ManagerApply = "writ"
)

// Annotations, conditions and Event reasons that Writ reads or writes.
const (
	// AnnotationPrune controls what happens to an object that is removed from its
	// release. With "keep", the object is orphaned instead of deleted. With "allow",
	// Git sync deletes a PersistentVolumeClaim or PersistentVolume without approval.
	AnnotationPrune = "writ.dev/prune"
	// AnnotationReplace, set to "allow" in a document, lets a plan replace the
	// object even if that loses data.
	AnnotationReplace = "writ.dev/replace"
	// AnnotationAccept, set to AcceptRestart on a workload, accepts the interruption that
	// each of its rollouts causes.
	AnnotationAccept = "writ.dev/accept"
	// AcceptRestart is the only value of AnnotationAccept.
	AcceptRestart = "restart"
	// AnnotationIgnoreFields in a document lists the paths of fields that keep
	// their live values.
	AnnotationIgnoreFields = "writ.dev/ignore-fields"
	// AnnotationWait, set to "false" in a document, makes an apply report the object as
	// not verified instead of waiting for it.
	AnnotationWait = "writ.dev/wait"
	// AnnotationSettle on a workload is how long a new container without a probe must
	// keep running before an apply counts it as ready, such as "30s".
	AnnotationSettle = "writ.dev/settle"
	// AnnotationHookRun on a hook's object identifies the apply that created it, as
	// NAMESPACE/RELEASE/REVISION/PHASE/DIGEST.
	AnnotationHookRun = "writ.dev/hook-run"
	// AnnotationTransient, set to "true" on a Dependency, says that its consumer
	// exists only while it runs, as a hook does.
	AnnotationTransient = "writ.dev/transient-consumer"
	// AnnotationIncomplete on a Release is the digest of the bundle whose apply
	// stopped partway, on a cluster without transactions.
	AnnotationIncomplete = "writ.dev/incomplete"
	// AnnotationRelease is set on Kubernetes objects that a user who can edit their
	// release's record might not be allowed to change. It names the release as
	// NAMESPACE/NAME, followed by digests of the documents that were last applied.
	AnnotationRelease = "writ.dev/release"
	// AnnotationAuthor on a ReleaseRevision is the user who wrote it, as a SourceUser
	// in JSON. The server sets it, unless the user is in system:masters.
	AnnotationAuthor = "writ.dev/author"
	// ConditionOutdated on a Dependency explains why the latest change of its
	// ServiceClass has not been applied to its instance.
	ConditionOutdated = "Outdated"
	// ConditionGranted on a Pod means that every Grant that names the pod was
	// committed no later than this condition. The node agent starts no container until
	// it is set.
	ConditionGranted = "writ.dev/Granted"
	// MessageAwaitingGrants is the waiting message of a container until its node
	// enforces the pod's grants.
	MessageAwaitingGrants = "the cluster has not resolved the pod's dependencies yet"
	// AnnotationFrom is the consumer workload, such as "Deployment/web", on an Event
	// that records denied access.
	AnnotationFrom = "writ.dev/from"
	// AnnotationTo is the target, as "namespace/service:port", on such an Event.
	AnnotationTo = "writ.dev/to"
	// AnnotationNotPublic on such an Event says why the workload's Dependency on any
	// public host does not cover the target.
	AnnotationNotPublic = "writ.dev/not-public"
	// ReasonUndeclared is the reason of the Event that records denied access to an
	// undeclared target.
	ReasonUndeclared = "UndeclaredAccess"
	// ReasonClosed is the reason of the Event that records declared access that a
	// NetworkPolicy blocks.
	ReasonClosed = "ClosedByNetworkPolicy"
)

func copyJSON[T any](v *T) *T {
	b, err := json.Marshal(v)
	if err != nil {
		panic("api: " + err.Error())
	}
	c := new(T)
	if err := json.Unmarshal(b, c); err != nil {
		panic("api: " + err.Error())
	}
	return c
}
