package impact

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// risks derives the risks of a plan from its other fields.
type risks struct{ *plan.Plan }

// ListRisks returns all risks of a plan. It is the only place that says what needs consent.
func ListRisks(p *plan.Plan) []plan.Risk {
	found := risks{p}.findRisks()
	for i, r := range found {
		if slices.Contains(p.Waiver.Kinds, r.Kind) {
			found[i].AcceptedBy = p.Waiver.By
		}
	}
	return found
}

// ListLosses returns the data that goes with one object of a plan.
func ListLosses(p *plan.Plan, o plan.ObjectPlan) []plan.Risk { return risks{p}.listLosses(o) }

// The values of [Risk.AcceptedBy].
const (
	byDataSetting         = "protectData: false"
	byAvailabilitySetting = "protectAvailability: false"
	byRollback            = "the rollback"
	byPruneAnnotation     = api.AnnotationPrune + ": allow"
	byReplaceAnnotation   = api.AnnotationReplace + ": allow"
	byAcceptAnnotation    = api.AnnotationAccept + ": " + api.AcceptRestart
)

func (p risks) findRisks() (risks []plan.Risk) {
	for _, o := range p.Objects {
		risks = append(risks, p.listLosses(o)...)
	}

	for _, d := range p.LeftData {
		risks = append(risks, plan.Risk{
			Name: p.nameRisk("leave", cmp.Or(d.Key, d.Source)), Kind: plan.RiskLeftData, Source: d.Source,
			Text: "leaves the data of " + d.Store + " behind: " + d.Why, Details: []string{"to keep using it: " + d.Hint},
			AcceptedBy: p.findDataWaiver(),
		})
	}

	// The user has named the release to delete, and expects it to stop serving.
	if p.IsDeletion {
		return risks
	}
	risks = append(risks, p.listInterruptions()...)

	for _, c := range p.CutOffs {
		risks = append(risks, plan.Risk{
			Name: "cut-off:" + strings.ToLower(strings.ReplaceAll(c.Caller, " ", "/")), Kind: plan.RiskCutOff,
			Text: "cuts off " + c.String(), Details: []string{"to keep the connection, " + c.Hint},
		})
	}

	for _, i := range p.Isolations {
		risks = append(risks, plan.Risk{
			Name: "isolate:" + i.Namespace, Kind: plan.RiskCutOff,
			Text: fmt.Sprintf("begins to deny the undeclared connections of %s in %s, and it is unknown which those are", display.ListSome(i.Workloads), i.Namespace),
			Details: []string{
				"to find them first: run 'writ observer install', and later 'writ suggest --write'",
				"to apply without enforcement: set 'kubernetes: {dependencies: provision}' in " + render.ProjectFile,
			},
		})
	}

	if p.deletesMost() {
		n := CountDestroyed(p.Plan)
		risks = append(risks, plan.Risk{
			Name: fmt.Sprintf("delete:%d-objects", n), Kind: plan.RiskMassDeletion,
			Text: fmt.Sprintf("deletes or replaces %d of the %d objects of the release", n, max(n, p.Held)),
		})
	}
	return risks
}

// nameRisk returns HARM:KIND/NAME, or HARM:KIND/NAMESPACE/NAME outside the release's namespace.
func (p risks) nameRisk(harm string, k object.Key) string {
	kind := strings.ToLower(k.Kind)
	if manifest.HasKind(k, api.PersistentVolumeClaim) {
		kind = "pvc"
	}

	if k.Namespace != "" && k.Namespace != p.Namespace {
		kind += "/" + k.Namespace
	}
	return harm + ":" + kind + "/" + k.Name
}

func (p risks) findDataWaiver() string {
	if p.ProtectsData {
		return ""
	}
	return byDataSetting
}

// listLosses returns the data that goes with one object of the plan.
func (p risks) listLosses(o plan.ObjectPlan) (risks []plan.Risk) {
	live := o.GetBase()
	if live.IsZero() {
		return nil
	}

	acceptedBy := p.findDataWaiver()
	marker := cmp.Or(protect.FindKeepMarker(live), protect.FindKeepMarker(o.Object))
	isReplaced := o.Action == plan.Replace && !o.OnlyGrows()
	switch {
	case isReplaced && marker != "":
		acceptedBy = ""
	case isReplaced && protect.AllowsReplace(o.Object):
		acceptedBy = byReplaceAnnotation
	case !isReplaced && (protect.AllowsPrune(live) || protect.AllowsPrune(o.Object)):
		acceptedBy = byPruneAnnotation
	}

	add := func(k object.Key, text string) {
		risks = append(risks, plan.Risk{Name: p.nameRisk("delete", k), Kind: plan.RiskDataLoss, Source: o.Key, Text: text, AcceptedBy: acceptedBy})
	}

	switch loss := change.DescribeLoss(live, o.Object); {
	case isReplaced && marker != "":
		add(o.Key, strings.TrimSuffix(fmt.Sprintf("deletes and recreates %s: it is marked %s, and %s", o.Key, marker, loss), ", and "))
	case isReplaced && loss != "":
		add(o.Key, fmt.Sprintf("deletes and recreates %s: %s", o.Key, loss))
	case o.Action == plan.Delete && loss != "":
		add(o.Key, fmt.Sprintf("deletes %s: %s", o.Key, loss))
	}

	for _, k := range slices.Concat(o.Cascade, p.ListReleasedClaims(o.Key)) {
		if manifest.HoldsVolume(k) {
			add(k, fmt.Sprintf("deletes the data of %s with the change of %s", k, o.Key))
		}
	}
	return risks
}

// listInterruptions also returns the replacements that skip a canary.
func (p risks) listInterruptions() (risks []plan.Risk) {
	objects := map[object.Key]plan.ObjectPlan{}
	for _, o := range p.Objects {
		objects[o.Key] = o
	}

	add := func(k object.Key, reason, why string, details []string) {
		risks = append(risks, plan.Risk{
			Name: p.nameRisk("interrupt", k), Kind: plan.RiskInterruption, Source: k, Text: k.String() + ": " + why, Details: details,
			AcceptedBy: p.findInterruptionWaiver(objects[k], reason),
		})
	}
	for _, i := range p.Interruptions {
		add(i.Key, i.Reason, i.Why, i.ListDetails())
	}
	for _, o := range p.Objects {
		if o.Disruption == plan.CanarySkipped {
			add(o.Key, order.ReasonReplaced, "it is deleted and created again, so "+plan.CanarySkipped, nil)
		}
	}
	return risks
}

// usualRestart has the reasons that any rollout of a workload may have, because of how it is built.
var usualRestart = []string{order.ReasonRestart, order.ReasonNoOverlap, order.ReasonNoReadiness, order.ReasonNoDrain}

// findInterruptionWaiver returns [Risk.AcceptedBy] for an interruption. o is zero for an object outside the plan.
func (p risks) findInterruptionWaiver(o plan.ObjectPlan, reason string) string {
	doc := o.Object
	if o.Action == plan.Unchanged {
		doc = o.GetBase()
	}

	switch {
	case p.Rollback > 0:
		return byRollback
	case !p.ProtectsAvailability:
		return byAvailabilitySetting
	case reason == order.ReasonReplaced && protect.AllowsReplace(doc):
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
func (p risks) deletesMost() bool {
	n := CountDestroyed(p.Plan)
	if n > 0 && p.Count(plan.Delete)+p.Count(plan.Orphan)+p.Count(plan.Keep) == len(p.Objects) {
		return true
	}

	// Ending enforcement deletes all generated policies, and nothing that a user wrote.
	generated := 0
	for _, o := range p.Objects {
		if o.Action == plan.Delete && lower.IsPolicy(o.GetBase()) && !order.IsCopy(o.GetBase()) {
			generated++
		}
	}
	return n-generated > manyDeletes && 2*(n-generated) > p.Held-generated
}

// CountDestroyed counts deletions and replacements. A Deployment counts for its ReplicaSets.
func CountDestroyed(p *plan.Plan) (n int) {
	for _, o := range p.Objects {
		isLeftBehind := o.LeftBy != "" && manifest.HasKind(o.Key, api.ReplicaSet) || order.IsCopy(o.GetBase())
		if o.Action == plan.Delete && !isLeftBehind || o.Action == plan.Replace && !o.OnlyGrows() {
			n++
		}
	}
	return n
}

// ListDeletedHolders returns the objects with which the plan deletes data, and the classes that
// they may need.
func ListDeletedHolders(p *plan.Plan) (keys []object.Key) {
	var classes []object.Key
	for _, o := range p.Objects {
		if o.Action != plan.Delete {
			continue
		}

		if losses := ListLosses(p, o); len(losses) > 0 && losses[0].AcceptedBy != byPruneAnnotation {
			keys = append(keys, o.Key)
		}
		if manifest.HasKind(o.Key, api.ServiceClassKind) || manifest.HasKind(o.Key, api.BlueprintKind) {
			classes = append(classes, o.Key)
		}
	}

	if slices.ContainsFunc(keys, manifest.MayHoldInstance) {
		return append(keys, classes...)
	}
	return keys
}

// riskCodes has the error code of each kind of risk.
var riskCodes = map[plan.RiskKind]string{
	plan.RiskDataLoss: "DELETES", plan.RiskLeftData: "DELETES", plan.RiskMassDeletion: "DELETES", plan.RiskInterruption: "UNAVAILABLE", plan.RiskCutOff: "CUTOFF",
}

// maxRefusedRisks is how many risks an error describes. The plan lists all, and the hint names all.
const maxRefusedRisks = 10

// RefuseRisks returns the [diag.List] that asks for consent to some risks, or nil if there are
// none. command is the command line to repeat, and may be empty.
func RefuseRisks(risks []plan.Risk, command string) error {
	if len(risks) == 0 {
		return nil
	}

	var errs diag.List
	for _, r := range risks[:min(len(risks), maxRefusedRisks)] {
		d := diag.Diagnostic{Code: riskCodes[r.Kind], Message: "the plan " + r.Describe() + "; nothing was applied without consent"}
		for _, detail := range r.Details {
			d.Notes = append(d.Notes, diag.Note{Text: detail})
		}
		errs = append(errs, d)
	}

	hint := "if that is intended, pass "
	if command != "" {
		hint = "if that is intended, run: " + command + " "
	}
	errs[len(errs)-1].Hint = hint + plan.FormatAcceptFlags(risks)
	return errs
}
