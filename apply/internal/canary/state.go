// Package canary holds a Deployment's rollout at a few new pods, and evaluates them.
//
// The new template goes into the Deployment itself, with no unavailable pods, a surge of
// the step's size, and a minReadySeconds that never passes. The new pods are then ready
// endpoints, but the controller replaces no old one. The state is an annotation of the
// same write, so any process can continue. A heartbeat label shows that one does.
package canary

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

const holdSeconds int64 = 365 * 24 * 60 * 60

// State is the value of api.AnnotationCanaryState.
type State struct {
	// ID identifies the template and the settings that are tested.
	ID string `json:"id"`
	// Stable is the ReplicaSet to return to, and Tested that of the new pods.
	Stable string `json:"stable"`
	Tested string `json:"tested,omitempty"`
	// Saved has the release's own values of the fields that hold the rollout.
	Saved map[string]json.RawMessage `json:"saved,omitempty"`
	// Step counts from 0.
	Step int `json:"step"`
	// Ready has, by pod, when it became ready. It is set once the step has all its pods.
	Ready map[string]int64 `json:"ready,omitempty"`
	// Observing says which of the step's two clocks has been running since Since.
	Observing bool          `json:"observing,omitempty"`
	Since     time.Time     `json:"since"`
	Observed  time.Duration `json:"observed,omitempty"`
	Waited    time.Duration `json:"waited,omitempty"`
	// Due is when the running clock ends. It and Message are for people.
	Due     time.Time `json:"due"`
	Message string    `json:"message,omitempty"`
	// Lost says that an edit has replaced the annotation, so only Message is set. See Recover.
	Lost bool `json:"-"`
}

// ReadState returns nil unless a Deployment's canary has begun and not ended. An edit may
// have ended the hold itself.
func ReadState(o object.Object) *State {
	if o.IsZero() || !api.Deployment.Is(o) {
		return nil
	}
	s := parseState(o.Meta().Annotations[api.AnnotationCanaryState])
	_, hasHeartbeat := o.Meta().Labels[api.LabelCanaryHeartbeat]

	switch {
	case s == nil && !hasHeartbeat:
		return nil
	case s != nil && hasHeartbeat && !isStateForeign(o):
		return s
	case !isHeld(o): // 'kubectl rollout undo' can bring the annotation back from a ReplicaSet
		return nil
	case hasHeartbeat:
		return &State{Lost: true, Message: "canary: " + failureUndone.Failure}
	}
	return s // older clients write no heartbeat
}

func parseState(text string) *State {
	s := new(State)
	if json.Unmarshal([]byte(text), s) != nil || s.Stable == "" || s.Step < 0 {
		return nil
	}
	return s
}

func isHeld(live object.Object) bool {
	d, err := api.Decode[appsv1.Deployment](live)
	return err == nil && int64(d.Spec.MinReadySeconds) == holdSeconds
}

// IsRestored reports whether a restore holds the canary until a person decides on it.
func IsRestored(live object.Object) bool {
	d, err := api.Decode[appsv1.Deployment](live)
	return err == nil && api.IsCanaryHeld(&d.ObjectMeta)
}

// FindStable returns the ReplicaSet of the old pods, or nil.
func (s *State) FindStable(sets []*appsv1.ReplicaSet) *appsv1.ReplicaSet {
	return findNamedSet(sets, s.Recover(sets).Stable)
}

// The failures that an edit of a held Deployment causes.
var (
	failureTemplate = Result{Cause: CauseEdit, Failure: "inconclusive: the pod template was changed during the canary"}
	failureUndone   = Result{Cause: CauseEdit, Failure: "inconclusive: the Deployment's annotations were replaced during the canary, as by 'kubectl rollout undo'"}
	failurePaused   = Result{Cause: CauseEdit, Failure: "inconclusive: the Deployment was paused during the canary"}
	failureReleased = Result{Cause: CauseReleased, Failure: "inconclusive: minReadySeconds or the strategy was changed during the canary, which may have replaced old pods"}
)

// findEdit returns the failure for an edit of the fields that hold a rollout, if any.
func findEdit(d *appsv1.Deployment, s State) Result {
	rolling := d.Spec.Strategy.RollingUpdate
	switch {
	case int64(d.Spec.MinReadySeconds) != holdSeconds || rolling == nil || rolling.MaxUnavailable.String() != "0":
		return failureReleased
	case d.Spec.Paused:
		return failurePaused
	case s.Lost:
		return failureUndone
	}
	return Result{}
}

// Identify returns the State.ID for a document.
func Identify(doc object.Object) string {
	template, _, _ := unstructured.NestedFieldNoCopy(doc.Tree(), "spec", "template")
	text, _ := object.Marshal(template) // it was decoded from JSON
	return fmt.Sprintf("%.8x", sha256.Sum256(append(text, doc.Meta().Annotations[api.AnnotationCanary]...)))
}

// Restart returns the state at the beginning of a step.
func (s State) Restart(step int, now time.Time) State {
	return State{ID: s.ID, Stable: s.Stable, Tested: s.Tested, Saved: s.Saved, Step: step, Since: now, Due: now}
}

// IsOwned reports whether Writ has applied a Deployment, so that Hold can work on it.
func IsOwned(live object.Object) bool {
	_, spec, err := extractOwned(live)
	return err == nil && spec["selector"] != nil
}

// extractOwned returns a document whose apply changes nothing, and its spec.
func extractOwned(live object.Object) (doc, spec map[string]any, err error) {
	if doc, err = ownership.ExtractApplied(api.Deployment, live, api.ManagerApply); err != nil {
		return nil, nil, err
	}
	if meta, ok := doc["metadata"].(map[string]any); ok {
		object.DropNulls(meta) // empty labels and annotations are extracted as null
	}

	spec, ok := doc["spec"].(map[string]any)
	if !ok {
		return nil, nil, fmt.Errorf("%s has no fields of this release", live.Key())
	}
	return doc, spec, nil
}

// Hold returns the document that runs n pods of doc's template beside the old ones.
// It sets s.Saved unless live is held already.
func Hold(live, doc object.Object, s *State, n int32) (object.Object, error) {
	held, spec, err := extractOwned(live)
	if err != nil {
		return doc, err
	}
	hasBegun := ReadState(live) != nil
	if !hasBegun {
		s.Saved = map[string]json.RawMessage{}
	}
	for name, v := range listHoldingFields(n) {
		if own, ok := spec[name]; ok && !hasBegun {
			if s.Saved[name], err = object.Marshal(own); err != nil {
				return doc, err
			}
		}
		spec[name] = v
	}
	spec["template"], _, _ = unstructured.NestedFieldNoCopy(doc.Tree(), "spec", "template")
	text, err := json.Marshal(s)
	if err != nil {
		return doc, err
	}
	if err := unstructured.SetNestedField(held, string(text), "metadata", "annotations", api.AnnotationCanaryState); err != nil {
		return doc, err
	}
	return addHeartbeat(held)
}

func listHoldingFields(surge int32) map[string]any {
	return map[string]any{
		"strategy":                map[string]any{"type": "RollingUpdate", "rollingUpdate": map[string]any{"maxSurge": int64(surge), "maxUnavailable": int64(0)}},
		"minReadySeconds":         holdSeconds,
		"progressDeadlineSeconds": holdSeconds + 1,
	}
}

// Restore returns the document that ends a hold. Its template is that of the stable
// ReplicaSet, with any earlier manual edits, so no old pod restarts. See TakeAdditions.
func Restore(live object.Object, s *State, stable *appsv1.ReplicaSet) (object.Object, error) {
	doc, spec, err := extractOwned(live)
	if err != nil {
		return live, err
	}
	for name := range listHoldingFields(0) {
		if delete(spec, name); s.Saved[name] != nil {
			if spec[name], err = object.Unmarshal(s.Saved[name]); err != nil {
				return live, err
			}
		}
	}
	if spec["template"], err = runtime.DefaultUnstructuredConverter.ToUnstructured(stripHash(stable.Spec.Template)); err != nil {
		return live, err
	}
	object.DropNulls(spec)
	unstructured.RemoveNestedField(doc, "metadata", "annotations", api.AnnotationCanaryState)
	unstructured.RemoveNestedField(doc, "metadata", "labels", api.LabelCanaryHeartbeat)
	for _, field := range []string{"annotations", "labels"} {
		if entries, _, _ := unstructured.NestedStringMap(doc, "metadata", field); len(entries) == 0 {
			unstructured.RemoveNestedField(doc, "metadata", field)
		}
	}
	return object.FromTree(doc)
}

// TakeAdditions returns the transfer with which applying doc also removes what others have
// added to the live template, and their pause, minReadySeconds or state. The fields
// of reverted also pass to Writ. It may be nil.
func TakeAdditions(live, doc object.Object, reverted []diff.Change) (*api.FieldTransfer, error) {
	entries, err := ownership.ReadEntries(live)
	if err != nil {
		return nil, err
	}
	t, added, tree := new(api.FieldTransfer), fieldpath.NewSet(), doc.Tree()
	for _, e := range entries {
		e.Fields.Iterate(func(path fieldpath.Path) {
			name := path.String()
			isUndone := strings.HasPrefix(name, ".spec.template.") || name == ".spec.paused" || name == ".spec.minReadySeconds" || path.Equals(statePath)
			isReverted := slices.ContainsFunc(reverted, func(c diff.Change) bool { return diff.Contains(c.Path, diff.FormatPath(path)) })
			_, isKept := ownership.FindValue(tree, path)
			if e.Manager != api.ManagerApply && (isReverted || isUndone && !isKept) {
				added.Insert(path)
				t.From = slices.Compact(append(t.From, e.Manager))
			}
		})
	}
	if added.Empty() {
		return nil, nil
	}
	t.Take, err = ownership.EncodeSet(added)
	return t, err
}
