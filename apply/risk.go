package apply

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Risk is a harm that applying a plan does. Unless something has accepted it, the apply needs
// its name in [CommitOptions.Accept].
type Risk struct {
	// Name identifies the harm and what it befalls, such as "delete:pvc/uploads". The
	// interruptions of one object share a name, and so do the cut-offs of one caller.
	Name string `json:"name"`
	// Kind is the type of harm.
	Kind RiskKind `json:"kind"`
	// Source is the object of the plan whose change causes it, if a single object does.
	Source object.Key `json:"source,omitzero"`
	// Text says what the plan does. For an interruption, it says what is unavailable, and why.
	Text string `json:"text"`
	// Details say what is affected, and how to avoid the risk.
	Details []string `json:"details,omitempty"`
	// AcceptedBy names the setting or the annotation because of which it needs no consent.
	AcceptedBy string `json:"acceptedBy,omitempty"`
}

// Describe returns a phrase that follows a subject such as "the plan".
func (r Risk) Describe() string {
	if r.Kind == RiskInterruption {
		return "interrupts " + r.Text
	}
	return r.Text
}

// RiskKind classifies a [Risk].
type RiskKind string

// The kinds of a [Risk].
const (
	// RiskDataLoss is the deletion of data.
	RiskDataLoss RiskKind = "dataLoss"
	// RiskLeftData is the move of a workload to other or empty storage.
	RiskLeftData RiskKind = "leftData"
	// RiskInterruption means that requests may fail during the apply.
	RiskInterruption RiskKind = "interruption"
	// RiskCutOff means that a known caller loses a connection.
	RiskCutOff RiskKind = "cutOff"
	// RiskMassDeletion is the deletion of all or most of a release's objects.
	RiskMassDeletion RiskKind = "massDeletion"
)

// The values of [Risk.AcceptedBy].
const (
	byDataSetting         = "protectData: false"
	byAvailabilitySetting = "protectAvailability: false"
	byRollback            = "the rollback"
	byPruneAnnotation     = api.AnnotationPrune + ": allow"
	byReplaceAnnotation   = api.AnnotationReplace + ": allow"
	byAcceptAnnotation    = api.AnnotationAccept + ": " + api.AcceptRestart
)

// ListRisks returns all risks of a plan, from its other fields. Plans, saved plans, reviews and
// sync show and refuse this one list.
func (p *Plan) ListRisks() []Risk {
	risks := p.findRisks()
	for i, r := range risks {
		if slices.Contains(p.waiver.Kinds, r.Kind) {
			risks[i].AcceptedBy = p.waiver.By
		}
	}
	return risks
}

func (p *Plan) findRisks() (risks []Risk) {
	for _, o := range p.Objects {
		risks = append(risks, p.listLosses(o)...)
	}

	for _, d := range p.LeftData {
		risks = append(risks, Risk{
			Name: p.nameRisk("leave", cmp.Or(d.Key, d.Source)), Kind: RiskLeftData, Source: d.Source,
			Text: "leaves the data of " + d.Store + " behind: " + d.Why, Details: []string{"to keep using it: " + d.Hint},
			AcceptedBy: p.findDataWaiver(),
		})
	}

	// The user has named the release to delete, and expects it to stop serving.
	if p.isDeletion {
		return risks
	}
	risks = append(risks, p.listInterruptions()...)

	for _, c := range p.CutOffs {
		risks = append(risks, Risk{
			Name: "cut-off:" + strings.ToLower(strings.ReplaceAll(c.Caller, " ", "/")), Kind: RiskCutOff,
			Text: "cuts off " + c.String(), Details: []string{"to keep the connection, " + c.Hint},
		})
	}

	if p.deletesMost() {
		n := p.CountDestroyed()
		risks = append(risks, Risk{
			Name: fmt.Sprintf("delete:%d-objects", n), Kind: RiskMassDeletion,
			Text: fmt.Sprintf("deletes or replaces %d of the %d objects of the release", n, max(n, p.Held)),
		})
	}
	return risks
}

// nameRisk returns HARM:KIND/NAME, or HARM:KIND/NAMESPACE/NAME outside the release's namespace.
func (p *Plan) nameRisk(harm string, k object.Key) string {
	kind := strings.ToLower(k.Kind)
	if hasKind(k, api.PersistentVolumeClaim) {
		kind = "pvc"
	}

	if k.Namespace != "" && k.Namespace != p.Namespace {
		kind += "/" + k.Namespace
	}
	return harm + ":" + kind + "/" + k.Name
}

func (p *Plan) findDataWaiver() string {
	if p.ProtectsData {
		return ""
	}
	return byDataSetting
}

// listLosses returns the data that goes with one object of the plan.
func (p *Plan) listLosses(o ObjectPlan) (risks []Risk) {
	live := o.baseObject()
	if live.IsZero() {
		return nil
	}

	acceptedBy := p.findDataWaiver()
	marker := cmp.Or(protect.FindKeepMarker(live), protect.FindKeepMarker(o.Object))
	isReplaced := o.Action == Replace && !o.onlyGrows()
	switch {
	case isReplaced && marker != "":
		acceptedBy = ""
	case isReplaced && protect.AllowsReplace(o.Object):
		acceptedBy = byReplaceAnnotation
	case !isReplaced && (protect.AllowsPrune(live) || protect.AllowsPrune(o.Object)):
		acceptedBy = byPruneAnnotation
	}

	add := func(k object.Key, text string) {
		risks = append(risks, Risk{Name: p.nameRisk("delete", k), Kind: RiskDataLoss, Source: o.Key, Text: text, AcceptedBy: acceptedBy})
	}

	switch loss := describeLoss(live, o.Object); {
	case isReplaced && marker != "":
		add(o.Key, strings.TrimSuffix(fmt.Sprintf("deletes and recreates %s: it is marked %s, and %s", o.Key, marker, loss), ", and "))
	case isReplaced && loss != "":
		add(o.Key, fmt.Sprintf("deletes and recreates %s: %s", o.Key, loss))
	case o.Action == Delete && loss != "":
		add(o.Key, fmt.Sprintf("deletes %s: %s", o.Key, loss))
	}

	for _, k := range slices.Concat(o.Cascade, p.listReleasedClaims(o.Key)) {
		if holdsVolume(k) {
			add(k, fmt.Sprintf("deletes the data of %s with the change of %s", k, o.Key))
		}
	}
	return risks
}

func holdsVolume(k object.Key) bool {
	return hasKind(k, api.PersistentVolumeClaim) || hasKind(k, api.PersistentVolume)
}

// describeLoss says which data of its own an object loses when it is replaced by doc, or deleted
// if doc is zero. It returns "" if none is lost.
func describeLoss(live, doc object.Object) string {
	if api.StatefulSet.Is(live) || api.Namespace.Is(live) || api.Definition.Is(live) {
		return "" // their data is in other objects, which have risks of their own
	}
	if doc.IsZero() || !api.Secret.Is(live) && !api.ConfigMap.Is(live) {
		return protect.DescribeDataLoss(live.Key())
	}

	next := order.ReadData(doc)
	lost := slices.DeleteFunc(slices.Sorted(maps.Keys(order.ReadData(live))), func(key string) bool {
		_, isKept := next[key]
		return isKept
	})
	if len(lost) == 0 {
		return ""
	}
	return "the data under " + display.ListSome(lost) + " is lost"
}

// listInterruptions also returns the replacements that skip a canary.
func (p *Plan) listInterruptions() (risks []Risk) {
	objects := map[object.Key]ObjectPlan{}
	for _, o := range p.Objects {
		objects[o.Key] = o
	}

	add := func(k object.Key, reason, why string, details []string) {
		risks = append(risks, Risk{
			Name: p.nameRisk("interrupt", k), Kind: RiskInterruption, Source: k, Text: k.String() + ": " + why, Details: details,
			AcceptedBy: p.findInterruptionWaiver(objects[k], reason),
		})
	}
	for _, i := range p.Interruptions {
		add(i.Key, i.Reason, i.Why, i.ListDetails())
	}
	for _, o := range p.Objects {
		if o.Disruption == canarySkipped {
			add(o.Key, InterruptionReplaced, "it is deleted and created again, so "+canarySkipped, nil)
		}
	}
	return risks
}

// usualRestart has the reasons that any rollout of a workload may have, because of how it is built.
var usualRestart = []string{InterruptionRestart, InterruptionNoOverlap, InterruptionNoReadinessCheck, InterruptionNoDrain}

// findInterruptionWaiver returns [Risk.AcceptedBy] for an interruption. o is zero for an object outside the plan.
func (p *Plan) findInterruptionWaiver(o ObjectPlan, reason string) string {
	doc := o.Object
	if o.Action == Unchanged {
		doc = o.baseObject()
	}

	switch {
	case p.Rollback > 0:
		return byRollback
	case !p.ProtectsAvailability:
		return byAvailabilitySetting
	case reason == InterruptionReplaced && protect.AllowsReplace(doc):
		return byReplaceAnnotation
	case slices.Contains(usualRestart, reason) && protect.AcceptsRestart(doc):
		return byAcceptAnnotation
	}
	return ""
}

// manyDeletes is how many deletions are no risk in a release that survives.
const manyDeletes = 10

// deletesMost reports whether p destroys the whole release, or more than manyDeletes objects
// that make up more than half of it.
func (p *Plan) deletesMost() bool {
	n := p.CountDestroyed()
	if n > 0 && p.Count(Delete)+p.Count(Orphan)+p.Count(Keep) == len(p.Objects) {
		return true
	}

	// Ending enforcement deletes all generated policies, and nothing that a user wrote.
	generated := 0
	for _, o := range p.Objects {
		if o.Action == Delete && lower.IsPolicy(o.baseObject()) && !order.IsCopy(o.baseObject()) {
			generated++
		}
	}
	return n-generated > manyDeletes && 2*(n-generated) > p.Held-generated
}

// CountDestroyed counts deletions and replacements. A Deployment counts for its ReplicaSets.
func (p *Plan) CountDestroyed() (n int) {
	for _, o := range p.Objects {
		isLeftBehind := o.LeftBy != "" && hasKind(o.Key, api.ReplicaSet) || order.IsCopy(o.baseObject())
		if o.Action == Delete && !isLeftBehind || o.Action == Replace && !o.onlyGrows() {
			n++
		}
	}
	return n
}
