// Package plan defines the data that the stages of an apply hand to each other: what becomes of
// each object, the steps that get it there, and their impact. It decides nothing.
package plan

import (
	"errors"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Attempts bounds how often a plan is computed or committed again because the cluster has changed
// in between. Status updates alone cause that.
const Attempts = 8

// ErrMoved means that objects changed between reading them and the dry run.
var ErrMoved = errors.New("objects keep changing while the plan is computed")

// Plan describes the changes that an apply would make, computed against one state of the cluster.
type Plan struct {
	Ref
	// Cluster identifies the cluster by the UID of its kube-system namespace. It is
	// empty if that could not be read.
	Cluster string `json:"cluster,omitempty"`
	// ClusterName is the cluster's display name.
	ClusterName string `json:"clusterName,omitempty"`
	// Server is the cluster's URL.
	Server string `json:"server,omitempty"`
	// Digest is the digest of the bundle.
	Digest string `json:"digest"`
	// Source is the origin of the documents.
	Source string `json:"source,omitempty"`
	// Rollback is the number of the revision that the plan restores, or zero.
	Rollback int64 `json:"rollback,omitempty"`
	// Revision is the cluster's revision that the plan was computed against.
	Revision uint64 `json:"revision"`
	// Created is when the plan was computed, in UTC.
	Created time.Time `json:"created"`
	// Probe is set if the apply tests the cluster's network plugin.
	Probe *Probe `json:"probe,omitempty"`
	// Kinds are those that the cluster served then, if they were read.
	Kinds []api.Kind `json:"-"`

	// Objects lists the bundle's objects in apply order, followed by the objects that
	// are no longer in the bundle, in reverse order.
	Objects []ObjectPlan `json:"objects"`
	// Steps lists all that the apply does, in order.
	Steps []Step `json:"steps,omitempty"`
	// Finished lists the Jobs that have succeeded and were deleted after their TTL. They
	// do not run again.
	Finished []object.Key `json:"finished,omitempty"`
	// DeleteHooks lists the delete hooks that the plan adds, changes or removes. This
	// plan does not run them.
	DeleteHooks []DeleteHook `json:"deleteHooks,omitempty"`
	Impact
	// Images lists the built images that the documents use.
	Images []Image `json:"images,omitempty"`
	// Warnings holds messages for the plan's reviewer. They do not prevent an apply.
	Warnings []string `json:"warnings,omitempty"`

	// Held is the number of objects in the release before the plan is applied.
	Held int `json:"held,omitempty"`
	// ProtectsData reports whether deleting data or leaving it behind needs consent. It is false
	// only if both the environment and the release's last apply have protectData: false.
	ProtectsData bool `json:"protectsData,omitempty"`
	// ProtectsAvailability is the same for interruptions and protectAvailability.
	ProtectsAvailability bool `json:"protectsAvailability,omitempty"`
	// RevokesNow reports whether removed access ends with the commit, even for old pods.
	RevokesNow bool `json:"revokesNow,omitempty"`
	// Conflicts lists field ownership conflicts. A plan with any cannot be applied.
	Conflicts []Conflict `json:"conflicts,omitempty"`
	// Drift lists the live fields that differ from what the release last applied.
	Drift []Drift `json:"drift,omitempty"`
	// Defaulted is the number of fields that the server has set to defaults. Drift lists them
	// only on request.
	Defaulted int `json:"defaulted,omitempty"`

	// Record is the Release object to write, or nil if there is nothing new to record.
	Record *Record `json:"record,omitempty"`
	// Others holds the updated records of the releases that objects are adopted from.
	Others []Record `json:"others,omitempty"`
	// Rename is set if the release takes the place of a release with another name.
	Rename *Rename `json:"rename,omitempty"`

	// IsDeletion says that the plan removes the release itself.
	IsDeletion bool `json:"-"`
	// Waiver accepts whole kinds of risk.
	Waiver Waiver `json:"-"`
}

// Probe says where and how an apply tests whether the network plugin enforces NetworkPolicies.
type Probe struct {
	Namespace string `json:"namespace"`
	Image     string `json:"image"`
	// IsOpenShift leaves the choice of the pods' user to the cluster.
	IsOpenShift bool `json:"isOpenShift,omitempty"`
	// LacksNodes says that no pod can run.
	LacksNodes bool `json:"lacksNodes,omitempty"`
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

// Rename says that a plan's release continues another release of its namespace.
type Rename struct {
	// From is the name of the old release.
	From string `json:"from"`
	// Remaining lists the objects that stay in the old release, because the documents lack
	// them. If there are none, the apply deletes the old release's record and history.
	Remaining []object.Key `json:"remaining,omitempty"`
}

// Image is a container image that Writ built and that a plan's documents use. This
// package only prints and records it. The caller must push or upload it before applying
// the plan.
type Image struct {
	// Ref is the image reference, pinned by digest. If it names a registry, the image
	// is pushed there. Otherwise it is uploaded to the cluster.
	Ref string `json:"ref"`
	// Namespaces lists the namespaces of the documents that use the image.
	Namespaces []string `json:"namespaces,omitempty"`
	// Push reports whether the image must be pushed, because the registry is not known
	// to have it.
	Push bool `json:"push,omitempty"`
	// Upload lists the namespaces that do not have the image yet.
	Upload []string `json:"upload,omitempty"`
}

// NewRecord returns the write that gives a release a new spec.
func NewRecord(r *record.Release, spec api.ReleaseSpec) (rec *Record, err error) {
	rec = &Record{Amends: spec.Revision == r.Spec.Revision}
	if !r.Object.IsZero() {
		rec.UID = r.Object.Meta().UID
		rec.ResourceVersion = r.Object.Meta().ResourceVersion
	}

	rec.Object, err = r.Encode(spec)
	return rec, err
}

// Warnings collects the messages of one stage for [Plan.Warnings].
type Warnings []string

// Add appends the texts that w does not have yet.
func (w *Warnings) Add(texts ...string) {
	for _, text := range texts {
		if !slices.Contains(*w, text) {
			*w = append(*w, text)
		}
	}
}

// Empty reports whether applying p changes no object and runs no hook. An empty plan
// may still have a Record to write.
func (p *Plan) Empty() bool {
	return p.Count(Unchanged)+p.Count(Keep) == len(p.Objects) && !p.Has(StepHooks) && !p.Has(StepStop)
}

// Asks reports whether p needs confirmation: it is not empty, renames a release, changes
// delete hooks, or adopts unchanged objects, which the release may later delete.
func (p *Plan) Asks() bool {
	return !p.Empty() || p.Rename != nil || len(p.DeleteHooks) > 0 || slices.ContainsFunc(p.Objects, ObjectPlan.IsOnlyTaken)
}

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

// Counts returns the summary of p that is stored in the release's history.
func (p *Plan) Counts() api.PlanSummary {
	return api.PlanSummary{
		Created: p.Count(Create), Changed: p.Count(Update), Replaced: p.Count(Replace), Deleted: p.Count(Delete), Orphaned: p.Count(Orphan),
		Opened: len(p.Opened), Closed: len(p.Closed),
	}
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

// ChangesClass reports whether the plan updates a ServiceClass or a Blueprint.
func (p *Plan) ChangesClass() bool {
	return slices.ContainsFunc(p.Objects, func(o ObjectPlan) bool {
		return o.Action == Update && (manifest.HasKind(o.Key, api.ServiceClassKind) || manifest.HasKind(o.Key, api.BlueprintKind))
	})
}

// UnpackDocuments returns the documents that the plan records. p may be nil.
func (p *Plan) UnpackDocuments() ([]object.Object, error) {
	if p == nil || p.Record == nil {
		return nil, nil
	}
	r, err := api.Decode[api.Release](p.Record.Object)
	if err != nil {
		return nil, err
	}
	return record.Unpack(r.Spec.Documents)
}
