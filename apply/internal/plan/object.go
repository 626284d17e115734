package plan

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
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

// IsWrite reports whether an action changes an object.
func (a Action) IsWrite() bool { return a == Create || a == Update || a == Replace || a == Delete }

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
	// Generated reports whether Writ has derived the object from other documents.
	Generated bool `json:"generated,omitempty"`
	// LeftBy is set on a pruned ReplicaSet. It names the Deployment whose new selector
	// leaves it behind.
	LeftBy string `json:"leftBy,omitempty"`
	// Unlisted reports whether a written object stays outside the release, as the claims
	// of a StatefulSet and a namespace without a document do.
	Unlisted bool `json:"unlisted,omitempty"`
	// Terminating reports whether the deletion of a kept object has begun, and awaits a finalizer.
	Terminating bool `json:"terminating,omitempty"`
	// RetainedFor is set on a renamed Secret that is kept for rollbacks. It is the last
	// revision that uses the Secret.
	RetainedFor int64 `json:"retainedFor,omitempty"`
	// Ignored lists the paths of the fields that keep their live values.
	Ignored []string `json:"ignored,omitempty"`
	// IsScaledByOthers reports whether a workload's document leaves its replicas to an autoscaler or a user.
	IsScaledByOthers bool `json:"scaledByOthers,omitempty"`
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
}

// The values of ObjectPlan.Disruption.
const (
	PodsStopFirst = "its pods stop before the new pods are ready"
	CanarySkipped = "its canary is skipped"
)

// FieldChange is a changed field with the position of its new value.
type FieldChange struct {
	// Change holds the field's path and its old and new values.
	diff.Change
	// Pos is the source position of the new value.
	Pos diag.Position `json:"pos,omitzero"`
	// By is the field manager that set the live value. It is nil if that is Writ or
	// unknown.
	By *diff.Owner `json:"by,omitempty"`
	// IsDefault reports whether the new value is one of Writ's rollout defaults.
	IsDefault bool `json:"default,omitempty"`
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

	// Live is the whole object as it was read.
	Live object.Object `json:"-"`
	// Mask hides the secret values in what is shown or saved of the object.
	Mask secret.Mask `json:"-"`
}

// NewBase returns the precondition that an object is still as it was read.
func NewBase(live object.Object) *Base {
	return &Base{UID: live.Meta().UID, ResourceVersion: live.Meta().ResourceVersion, Object: live, Live: live}
}

// GetBase returns the object of Base, or the zero Object.
func (o ObjectPlan) GetBase() object.Object {
	if o.Base == nil {
		return object.Object{}
	}
	return o.Base.Object
}

// MaskBase returns the live object as it may be shown or saved.
func (o ObjectPlan) MaskBase() object.Object {
	if o.Base == nil {
		return object.Object{}
	}
	return o.Base.Mask.Object(o.Base.Object)
}

// IsOnlyTaken reports whether an object stays as it is, but becomes the release's.
func (o ObjectPlan) IsOnlyTaken() bool { return o.Action == Unchanged && (o.Adopted || o.AdoptsFields) }

// OnlyGrows reports whether a replacement amounts to an update with larger claim templates.
func (o ObjectPlan) OnlyGrows() bool {
	return o.Action == Replace && o.KeepsPods && manifest.HasKind(o.Key, api.StatefulSet)
}

// Ignores reports whether a field keeps its live value.
func (o ObjectPlan) Ignores(path string) bool {
	return slices.ContainsFunc(o.Ignored, func(ignored string) bool { return diff.Contains(ignored, path) })
}

// ChangesField reports whether something at or below a path changes.
func (o ObjectPlan) ChangesField(path string) bool {
	return slices.ContainsFunc(o.Changes, func(c FieldChange) bool { return diff.Contains(path, c.Path) })
}

// TTLPath is the field with a Job's TTL.
const TTLPath = ".spec.ttlSecondsAfterFinished"

// IsExpiring reports whether o is a Job that has a TTL, or gets one with its result.
func (o ObjectPlan) IsExpiring() bool {
	return manifest.HasKind(o.Key, api.Job) && (manifest.FindJobTTL(o.Object) != nil || manifest.FindJobTTL(o.GetBase()) != nil || slices.Contains(o.Ignored, TTLPath))
}

// BuildInventoryItem returns an object's entry. The commit adds the UID of a new one.
func (o ObjectPlan) BuildInventoryItem() api.InventoryItem {
	item := api.InventoryItem{Group: o.Key.Group, Kind: o.Key.Kind, Namespace: o.Key.Namespace, Name: o.Key.Name, RetainedFor: o.RetainedFor}
	if o.Base != nil && o.Action != Replace {
		item.UID = o.Base.UID
	}
	if o.Pos.IsValid() {
		item.Origin = o.Pos.String()
	}
	return item
}

// MarshalJSON implements [json.Marshaler]. It replaces Secret values with digests and
// sets Sealed in the output if it does.
func (o ObjectPlan) MarshalJSON() (_ []byte, err error) {
	if o.Base != nil {
		o.Base = &Base{UID: o.Base.UID, ResourceVersion: o.Base.ResourceVersion, Object: o.MaskBase()}
	}
	if secret.Is(o.Key) && !o.Object.IsZero() && !o.Sealed {
		o.Sealed = true
		if o.Object, err = seal(o.Object); err != nil {
			return nil, err
		}
	}

	type plain ObjectPlan
	return json.Marshal(plain(o))
}

// IsGenerated reports whether the field is one of the annotations that Writ adds, or only moves
// a reference to another copy of a ConfigMap or Secret.
func (c FieldChange) IsGenerated() bool {
	return slices.ContainsFunc(generatedAnnotations, c.IsAnnotation) || manifest.DiffersOnlyInCopies(c.Old, c.New)
}

// IsAnnotation reports whether the field is the annotation of that name.
func (c FieldChange) IsAnnotation(name string) bool {
	added, _ := c.New.(map[string]any)
	removed, _ := c.Old.(map[string]any)
	return strings.HasSuffix(c.Path, api.FieldPath(".annotations", name)) || len(added)+len(removed) == 1 && (added[name] != nil || removed[name] != nil)
}

// IsWrittenInTemplate reports whether the field is in a pod template, and comes from the user.
func (c FieldChange) IsWrittenInTemplate() bool {
	return strings.HasPrefix(c.Path, api.InTemplate) && !c.IsGenerated() && !c.IsDefault
}

var generatedAnnotations = []string{api.AnnotationValuesDigest, api.AnnotationSecretVersions, api.AnnotationVariables, api.AnnotationCanaryState}

// seal replaces the values of a Secret by digests. It returns any other object as it is.
func seal(o object.Object) (object.Object, error) {
	if o.IsZero() || !secret.Is(o.Key()) {
		return o, nil
	}
	return object.FromTree(secret.NewSealer().Tree(o.Tree()))
}

// Conflict is a field that the bundle sets and that another field manager has set to a
// different value.
type Conflict struct {
	// Key identifies the object.
	Key object.Key `json:"key"`
	// Path is the field's path, such as ".spec.replicas".
	Path string `json:"path"`
	// Live is the JSON value in the cluster.
	Live any `json:"live,omitempty"`
	// Wanted is the JSON value that the plan would set.
	Wanted any `json:"wanted,omitempty"`
	// By is the field manager that set Live.
	By diff.Owner `json:"by"`
	// Pos is the source position of Wanted.
	Pos diag.Position `json:"pos,omitzero"`
}

// FormatValues returns both sides of a conflict, reduced to where they differ.
func (c Conflict) FormatValues() (live, wanted string) {
	texts := display.Contrast("absent", c.Live, c.Wanted)
	if c.Wanted == nil {
		return texts[0], "it removed"
	}
	return texts[0], texts[1]
}

// Class is the cause of a [Drift].
type Class string

// The classes of drift.
const (
	// Edited marks a field that a user or another tool added, changed or removed.
	Edited Class = "edited"
	// Controlled marks a field that a controller in the cluster manages.
	Controlled Class = "controller"
	// DefaultedField marks an omitted field that the server set to a default.
	DefaultedField Class = "defaulted"
)

// Drift is a live field that differs from what the release last applied.
type Drift struct {
	// Key identifies the object.
	Key object.Key `json:"key"`
	// Path is the field's path, such as ".spec.replicas".
	Path string `json:"path"`
	// Applied is the JSON value that was last applied, or nil if there was none.
	Applied any `json:"applied,omitempty"`
	// Live is the JSON value in the cluster, or nil if there is none.
	Live any `json:"live,omitempty"`
	// Class is the cause of the difference.
	Class Class `json:"class"`
	// By is the field manager that set Live, or nil if it is unknown.
	By *diff.Owner `json:"by,omitempty"`
}
