// Package apply computes and applies the changes that make a cluster match a bundle of
// rendered documents.
//
// Start with [Compute], which validates a [render.Bundle] with a dry run and returns a
// [Plan]. [Plan.Print] shows the plan, and [Apply] commits it. A [Run] also waits for
// readiness, prunes afterwards and can roll back. With [Plan.Encode] and [Decode], a
// plan can be reviewed and then applied later or on another machine.
//
// A release is a named set of objects that are applied together. The cluster stores its
// inventory and its numbered revisions; see [History] and [ComputeRollback].
//
// # Invariants
//
//   - On a Writ cluster, each commit is one atomic transaction. A plan with hooks,
//     waves, canaries or deferred deletions can take several commits. Kubernetes has no
//     transactions; see [github.com/writ-dev/writ/apply/kube].
//   - A plan is rejected with a [StaleError] if its objects have changed since it was
//     computed. Status updates do not count.
//   - A release owns only the fields that its bundle sets. Fields of other field
//     managers are preserved, unless [Options] say otherwise.
//   - Objects are pruned only if the release's inventory lists them. They are matched
//     by UID, never by label.
//   - Secret values never appear in a printed or encoded plan, or in the release
//     records in the cluster.
package apply

import (
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Action is what a plan does with one object.
type Action string

// The actions of an [ObjectPlan].
const (
	// Create creates an object that does not exist.
	Create Action = "create"
	// Update changes an object in place.
	Update Action = "update"
	// Replace deletes and recreates an object, because an immutable field differs.
	Replace Action = "replace"
	// Delete deletes an object that is no longer in the bundle.
	Delete Action = "delete"
	// Orphan removes an object from the release but leaves it in the cluster.
	Orphan Action = "orphan"
	// Keep retains an object that is no longer in the bundle, but has data or cannot be deleted yet.
	Keep Action = "keep"
	// Unchanged leaves an object's content as it is.
	Unchanged Action = "unchanged"
)

// Plan describes the changes that an apply would make, computed against one state of
// the cluster. Create one with [Compute]. It can be marshaled as JSON; to save one for
// a later apply, use [Plan.Encode] and [Decode].
type Plan struct {
	// Release is the name of the release.
	Release string `json:"release"`
	// Namespace is the namespace of the Release object.
	Namespace string `json:"namespace"`
	// Target is the type of cluster that the plan is for.
	Target Target `json:"target,omitempty"`
	// Cluster identifies the cluster by the UID of its kube-system namespace. It is
	// empty if that could not be read.
	Cluster string `json:"cluster,omitempty"`
	// ClusterName is the cluster's display name, from [Options].
	ClusterName string `json:"clusterName,omitempty"`
	// Server is the cluster's URL, from [Options].
	Server string `json:"server,omitempty"`
	// ServerSideApply is false only in plan files from versions of Writ that merged
	// documents into live objects on the client.
	ServerSideApply bool `json:"serverSideApply,omitempty"`
	// Digest is the digest of the bundle.
	Digest string `json:"digest"`
	// Secrets is a salted hash of the bundle's Secrets. It is set only in a plan file,
	// and verifies that [CommitOptions.Bundle] has the same Secret values.
	Secrets string `json:"secrets,omitempty"`
	// Source is the origin of the documents, from [Options].
	Source string `json:"source,omitempty"`
	// Rollback is the number of the revision that the plan restores, or zero.
	Rollback int64 `json:"rollback,omitempty"`
	// Revision is the cluster's revision that the plan was computed against.
	Revision uint64 `json:"revision"`
	// Created is when the plan was computed, in UTC.
	Created time.Time `json:"created"`
	// Objects lists the bundle's objects in apply order, followed by the objects that
	// are no longer in the bundle, in reverse order.
	Objects []ObjectPlan `json:"objects"`
	// Stages orders the plan's hooks, waves and canaries. It is empty if there are
	// none.
	Stages []Stage `json:"stages,omitempty"`
	// Finished lists the Jobs that have succeeded and were deleted after their TTL. They
	// do not run again.
	Finished []object.Key `json:"finished,omitempty"`
	// DeleteHooks lists the delete hooks that the plan adds, changes or removes. This
	// plan does not run them.
	DeleteHooks []object.Key `json:"deleteHooks,omitempty"`
	// StoppedHooks lists the running hooks of earlier applies, which are deleted first.
	StoppedHooks []RunningHook `json:"stoppedHooks,omitempty"`
	// ReusedClaims lists the claims of earlier instances that new instances take over, with their data.
	ReusedClaims []object.Key `json:"reusedClaims,omitempty"`
	// UnusedClaims lists the claims that the release no longer uses after the plan. They keep their data.
	UnusedClaims []object.Key `json:"unusedClaims,omitempty"`
	// Risks is the result of [Plan.ListRisks] when the plan was computed.
	Risks []Risk `json:"risks,omitempty"`
	// Interruptions lists what will be unavailable during the apply. No other request fails
	// because of the order of its changes.
	Interruptions []Interruption `json:"interruptions,omitempty"`
	// Opened lists the connections that the plan newly allows.
	Opened []Access `json:"opened,omitempty"`
	// Closed lists the connections that the plan no longer allows.
	Closed []Access `json:"closed,omitempty"`
	// CutOffs lists the known callers that lose a connection on Kubernetes.
	CutOffs []CutOff `json:"cutOffs,omitempty"`
	// RolloutPolicies are NetworkPolicies that a [Run] creates first, and deletes once the
	// release is ready. They keep the connections of old pods open in the meantime.
	RolloutPolicies []object.Object `json:"rolloutPolicies,omitempty"`
	// ProviderChanges lists the Dependencies that another server will serve.
	ProviderChanges []ProviderChange `json:"providerChanges,omitempty"`
	// LeftData lists the data that the application no longer sees.
	LeftData []LeftData `json:"leftData,omitempty"`
	// Logins lists the Secrets of existing services that the apply waits for.
	Logins []Login `json:"logins,omitempty"`
	// NewLogins lists what providers must learn before their consumers change.
	NewLogins []NewLogins `json:"newLogins,omitempty"`
	// Closures lists the objects that are created and removed with instances.
	Closures []Closure `json:"closures,omitempty"`
	// Provisioned lists the workloads of provisioned instances that must become ready. These
	// instances serve the release's Dependencies, or a changed class updates them.
	Provisioned []object.Key `json:"provisioned,omitempty"`
	// MissingApprovals lists the manual approvals that a rollback cannot restore. The
	// release is not ready without them.
	MissingApprovals []api.MissingApproval `json:"missingApprovals,omitempty"`
	// Rollouts lists the workloads whose pods start or stop.
	Rollouts []Rollout `json:"rollouts,omitempty"`
	// Capacity lists the resources whose total requests change.
	Capacity []Capacity `json:"capacity,omitempty"`
	// Images lists the built images that the documents use. The caller sets it; see
	// [ListImages].
	Images []Image `json:"images,omitempty"`
	// Warnings holds messages for the plan's reviewer. They do not prevent an apply.
	Warnings []string `json:"warnings,omitempty"`
	// RepeatedWarnings is set only in the plan files of earlier versions, and has no effect.
	RepeatedWarnings []string `json:"repeatedWarnings,omitempty"`
	// Held is the number of objects in the release before the plan is applied.
	Held int `json:"held,omitempty"`
	// ProtectsData reports whether deleting data or leaving it behind needs consent. It is false
	// only if both the environment and the release's last apply have protectData: false.
	ProtectsData bool `json:"protectsData,omitempty"`
	// ProtectsAvailability is the same for interruptions and protectAvailability.
	ProtectsAvailability bool `json:"protectsAvailability,omitempty"`
	// RevokesNow reports whether the plan was computed with [Options.RevokeNow].
	RevokesNow bool `json:"revokesNow,omitempty"`
	// Conflicts lists field ownership conflicts. A plan with any cannot be applied.
	Conflicts []Conflict `json:"conflicts,omitempty"`
	// Drift lists the live fields that differ from what the release last applied.
	Drift []Drift `json:"drift,omitempty"`
	// Defaulted is the number of fields of class [DefaultedField]. Drift includes them
	// only with [Options.Defaulted].
	Defaulted int `json:"defaulted,omitempty"`
	// Record is the Release object to write, or nil if there is nothing new to record.
	Record *Record `json:"record,omitempty"`
	// Others holds the updated records of the releases that objects are adopted from.
	Others []Record `json:"others,omitempty"`
	// Rename is set if the release takes the place of a release with another name.
	Rename *Rename `json:"rename,omitempty"`

	// fromFile says that what the plan tells has to be proven.
	fromFile bool
	// isDeletion is Options.Forget, and waiver is Options.Waiver.
	isDeletion bool
	waiver     Waiver
	// bundle is what the plan was made of, when it is not from a file.
	bundle *render.Bundle
	// pruned are the objects to delete, with their marks, for Options.Undoes.
	pruned map[object.Key]object.Object
	// resumeHint, if set, is the result of formatResumeHint.
	resumeHint string
}

// ObjectPlan is the planned change to one object.
type ObjectPlan struct {
	// Key identifies the object.
	Key object.Key `json:"key"`
	// Action is what the plan does with the object.
	Action Action `json:"action"`
	// Pos is the source position of the object's document.
	Pos diag.Position `json:"pos,omitzero"`
	// Why gives the reason for an action that is not evident from the bundle, such as a
	// replacement, a deletion or an adoption.
	Why string `json:"why,omitempty"`
	// Adopted reports whether the release takes over an existing object, and AdoptsFields
	// whether it takes over another tool's fields of an otherwise unchanged one.
	Adopted      bool `json:"adopted,omitempty"`
	AdoptsFields bool `json:"adoptsFields,omitempty"`
	// From is the release that the object is adopted from, as "namespace/name".
	From string `json:"from,omitempty"`
	// Lost describes what a replacement permanently loses, such as the object's UID.
	Lost []string `json:"lost,omitempty"`
	// DataLoss describes the first of the risks by which the change destroys data, if any.
	DataLoss string `json:"dataLoss,omitempty"`
	// Disruption describes how a replacement endangers a service, if it does.
	Disruption string `json:"disruption,omitempty"`
	// KeepsPods reports whether a replacement leaves the workload's pods running.
	KeepsPods bool `json:"keepsPods,omitempty"`
	// KeepsAccess reports whether a [Run] keeps a copy of a Dependency or its policy until
	// the deferred deletions, for the old pods that still need it.
	KeepsAccess bool `json:"keepsAccess,omitempty"`
	// KeptPorts lists the ports that a Service loses only once the old pods that call them have ended.
	KeptPorts []int32 `json:"keptPorts,omitempty"`
	// NeededBy is set on a pruned workload that serves until the old pods of these workloads have ended.
	NeededBy []object.Key `json:"neededBy,omitempty"`
	// Unbinds is set on a pruned Dependency that old pods keep. New pods do not get its variables.
	Unbinds bool `json:"unbinds,omitempty"`
	// StopsDeclaring is set only in the plan files of earlier versions, and has no effect.
	StopsDeclaring bool `json:"stopsDeclaring,omitempty"`
	// LeftBy is set on a pruned ReplicaSet. It names the Deployment whose new selector
	// leaves it behind.
	LeftBy string `json:"leftBy,omitempty"`
	// CheckedBy is the Service of a webhook of the release that did not answer the dry run.
	// The object was validated offline, and is written after the webhook's repair.
	CheckedBy object.Key `json:"checkedBy,omitzero"`
	// Unlisted reports whether a written object stays outside the release, as the claims
	// of a StatefulSet and a namespace without a document do.
	Unlisted bool `json:"unlisted,omitempty"`
	// ReplaceAllowed is set only in the plan files of earlier versions, and has no effect.
	ReplaceAllowed bool `json:"replaceAllowed,omitempty"`
	// Deferred reports whether a [Run] deletes the object only once the release is
	// ready.
	Deferred bool `json:"deferred,omitempty"`
	// Finalizing reports whether the object has a finalizer and must be gone before the
	// deferred deletions. With [Keep], its deletion has already started.
	Finalizing bool `json:"finalizing,omitempty"`
	// RetainedFor is set on a renamed Secret that is kept for rollbacks. It is the last
	// revision that uses the Secret.
	RetainedFor int64 `json:"retainedFor,omitempty"`
	// Ignored lists the paths of the fields that keep their live values.
	Ignored []string `json:"ignored,omitempty"`
	// NoWait excludes the object from the plan's [Goal].
	NoWait bool `json:"noWait,omitempty"`
	// Transfer is the change of field ownership that precedes the apply.
	Transfer *api.FieldTransfer `json:"transfer,omitempty"`
	// Cascade lists the other objects that are deleted as a result of this change.
	Cascade []object.Key `json:"cascade,omitempty"`
	// Changes lists the fields that change.
	Changes []FieldChange `json:"changes,omitempty"`
	// Base is the live object that the plan was computed against, or nil if there was
	// none.
	Base *Base `json:"base,omitempty"`
	// Object is the document to apply. It is set for [Create], [Update] and [Replace],
	// and for [Unchanged] if field ownership changes.
	Object object.Object `json:"object,omitzero"`
	// Sealed reports whether Object is a Secret whose values were replaced by digests,
	// as they are in JSON.
	Sealed bool `json:"sealed,omitempty"`

	// outlastsPods makes a deleted workload stay until its pods have ended.
	outlastsPods bool
}

// FieldChange is a changed field with the position of its new value.
type FieldChange struct {
	// Change holds the field's path and its old and new values.
	diff.Change
	// Pos is the source position of the new value.
	Pos diag.Position `json:"pos,omitzero"`
	// By is the field manager that set the live value. It is nil if that is Writ or
	// unknown.
	By *diff.Owner `json:"by,omitempty"`
}

// Base is a snapshot of a live object at the time of planning.
type Base struct {
	// UID is the object's metadata.uid.
	UID string `json:"uid"`
	// ResourceVersion is the object's metadata.resourceVersion.
	ResourceVersion string `json:"resourceVersion"`
	// Object is the object without its status and without Secret values. In JSON, those
	// values are also hidden in objects of other kinds.
	Object object.Object `json:"object"`

	// mask hides the secret values in what is shown or saved of the object.
	mask secret.Mask
}

// Access is a network connection that a consumer is allowed to make.
type Access struct {
	// Namespace is the consumer's namespace.
	Namespace string `json:"namespace"`
	// Consumer is the workload that connects, such as "Deployment/web".
	Consumer string `json:"consumer"`
	// Target is the destination, such as "default/store:6379". A target without a port
	// means all ports.
	Target string `json:"target"`
	// Backend is the workload behind a Service, as "Kind/name" in the Service's
	// namespace, and Port is the port of its pods. Both are zero if none is known.
	Backend string `json:"backend,omitempty"`
	Port    int32  `json:"port,omitempty"`
	// Protocol is set if it is not TCP and Target does not name it.
	Protocol string `json:"protocol,omitempty"`
	// Indirect reports whether the connection opens or closes because of another
	// change, such as to a selector, a port or a NetworkPolicy, and not because its
	// declaration was added or removed.
	Indirect bool `json:"indirect,omitempty"`
	// Unmanaged reports whether no declaration of the release names the consumer. Consumer may
	// then be "*", "pods(SELECTOR)" or an address range. Both it and Namespace are "*" for every source.
	Unmanaged bool `json:"unmanaged,omitempty"`
	// Blocked, if set, says why the connection fails on Kubernetes although the release
	// allows its own end of it.
	Blocked string `json:"blocked,omitempty"`
	// Pos is the source position of the cause, if known.
	Pos diag.Position `json:"pos,omitzero"`
}

// Record is a planned write of a Release object.
type Record struct {
	// UID is that of the existing Release, or empty if there is none.
	UID string `json:"uid,omitempty"`
	// ResourceVersion is that of the existing Release, or empty if there is none.
	ResourceVersion string `json:"resourceVersion,omitempty"`
	// Object is the Release to write.
	Object object.Object `json:"object"`
	// Amends reports whether the write updates the current revision instead of adding
	// one, as a drift correction does.
	Amends bool `json:"amends,omitempty"`
}

// Empty reports whether applying p changes no object and runs no hook. An empty plan
// may still have a Record to write.
func (p *Plan) Empty() bool {
	return p.Count(Unchanged)+p.Count(Keep) == len(p.Objects) && len(p.Stages) == 0 && len(p.StoppedHooks) == 0
}

// Asks reports whether p needs confirmation: it is not empty, renames a release, changes
// delete hooks, or adopts unchanged objects, which the release may later delete.
func (p *Plan) Asks() bool {
	return !p.Empty() || p.Rename != nil || len(p.DeleteHooks) > 0 || slices.ContainsFunc(p.Objects, ObjectPlan.onlyTaken)
}

// onlyTaken reports whether an object stays as it is, but becomes the release's.
func (o ObjectPlan) onlyTaken() bool { return o.Action == Unchanged && (o.Adopted || o.AdoptsFields) }

// Count returns the number of objects whose action is a.
func (p *Plan) Count(a Action) int {
	n := 0
	for _, o := range p.Objects {
		if o.Action == a {
			n++
		}
	}
	return n
}

// Keys returns the objects that the release contains after p is applied, in apply
// order.
func (p *Plan) Keys() []object.Key {
	var keys []object.Key
	for _, o := range p.Objects {
		if o.Action != Delete && o.Action != Orphan && !o.Unlisted {
			keys = append(keys, o.Key)
		}
	}
	return keys
}
