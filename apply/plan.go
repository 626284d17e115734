package apply

import (
	"bytes"
	"io"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/impact"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/report"
	"github.com/writ-dev/writ/render"
)

// Plan describes the changes that an apply would make, computed against one state of
// the cluster. Create one with [Compute]. It can be marshaled as JSON, whose fields
// docs/json-output.md describes. To save one for a later apply, use [Plan.Encode] and [Decode].
type Plan struct {
	plan.Plan
	// ShowsDetails makes [Plan.Print] list all that Writ generates, and every step that writes.
	ShowsDetails bool `json:"-"`

	// bundle and options are what the plan was computed from, and origins the positions that it records.
	bundle  *render.Bundle
	options Options
	origins record.Origins
	// file is set for a decoded plan, which is computed again before it is applied.
	file *planFile
}

// The parts of a [Plan].
type (
	// Target is a type of cluster.
	Target = plan.Target
	// ObjectPlan is the planned change to one object.
	ObjectPlan = plan.ObjectPlan
	// Action is what a plan does with one object.
	Action = plan.Action
	// Base is a snapshot of a live object at the time of planning.
	Base = plan.Base
	// FieldChange is a changed field with the position of its new value.
	FieldChange = plan.FieldChange
	// Conflict is a field that another field manager has set to a different value.
	Conflict = plan.Conflict
	// Drift is a live field that differs from what the release last applied.
	Drift = plan.Drift

	// Step is one thing that an apply does.
	Step = plan.Step
	// Write is one request of a [Step].
	Write = plan.Write
	// Hook is an object that is recreated before or after an apply.
	Hook = plan.Hook
	// Phase names a part of an apply.
	Phase = plan.Phase

	// Risk is a harm that needs its name in [CommitOptions.Accept], unless something has accepted it.
	Risk = plan.Risk
	// RiskKind classifies a [Risk].
	RiskKind = plan.RiskKind
	// Waiver accepts all risks of some kinds, for a release that is disposable.
	Waiver = plan.Waiver
	// Interruption is something that will be unavailable during an apply.
	Interruption = plan.Interruption
	// Access is a network connection that a consumer is allowed to make.
	Access = plan.Access
	// Closure lists the objects that are created or removed with one instance.
	Closure = plan.Closure
	// Rollout describes a workload whose pods start, stop or are replaced.
	Rollout = plan.Rollout
	// Image is a container image that Writ built. The caller must push or upload it before the apply.
	Image = plan.Image
)

// The targets. Kube requires a client from [github.com/writ-dev/writ/apply/kube].
const (
	Writ = plan.Writ
	Kube = plan.Kube
)

// The actions of an [ObjectPlan].
const (
	Create    = plan.Create
	Update    = plan.Update
	Replace   = plan.Replace
	Delete    = plan.Delete
	Orphan    = plan.Orphan
	Keep      = plan.Keep
	Unchanged = plan.Unchanged
)

// The phases of a [Step].
const (
	PhasePrepare = plan.PhasePrepare
	PhasePre     = plan.PhasePre
	PhaseCanary  = plan.PhaseCanary
	PhaseWave    = plan.PhaseWave
	PhaseApply   = plan.PhaseApply
	PhaseWait    = plan.PhaseWait
	PhasePost    = plan.PhasePost
	PhasePrune   = plan.PhasePrune
)

// The kinds of a [Risk].
const (
	RiskDataLoss     = plan.RiskDataLoss
	RiskLeftData     = plan.RiskLeftData
	RiskInterruption = plan.RiskInterruption
	RiskCutOff       = plan.RiskCutOff
	RiskMassDeletion = plan.RiskMassDeletion
)

// Print writes p to w for people: its risks, the connections that open and close, and the objects
// that the user wrote, with their changed fields. What Writ generates is only counted. If colour is
// true, the output has ANSI colour codes.
func (p *Plan) Print(w io.Writer, colour bool) error {
	return report.Print(w, &p.Plan, report.Options{Colour: colour, Details: p.ShowsDetails})
}

// PrintObjects writes the objects that are created, changed or kept, as [Plan.Print] does.
func PrintObjects(w io.Writer, objects []ObjectPlan, colour bool) error {
	return report.PrintObjects(w, objects, colour)
}

// Differences describes how the live objects differ from the documents, with one line
// for each missing object, extra object and differing field. It omits Secret values.
func (p *Plan) Differences() []string { return report.ListDifferences(&p.Plan) }

// ListChanges returns a line for each object that p changes and for each canary and
// hook that it runs. The lines name fields but omit their values.
func (p *Plan) ListChanges() []string { return report.ListChanges(&p.Plan) }

// WithoutUpdates returns a plan that leaves the objects as they are which p updates.
func (p *Plan) WithoutUpdates() *Plan {
	rest := *p
	rest.Objects, rest.Steps = slices.Clone(p.Objects), slices.Clone(p.Steps)
	for i, o := range rest.Objects {
		if o.Action == Update {
			rest.Objects[i] = ObjectPlan{Key: o.Key, Action: Unchanged, Base: o.Base}
		}
	}

	for i, s := range rest.Steps {
		rest.Steps[i].Writes = slices.DeleteFunc(slices.Clone(s.Writes), func(w Write) bool { return w.Action == Update })
	}
	return &rest
}

// CountDestroyed counts deletions and replacements. A Deployment counts for its ReplicaSets.
func (p *Plan) CountDestroyed() int { return impact.CountDestroyed(&p.Plan) }

// ListRisks returns all risks of a plan, from its other fields. Plans, saved plans, reviews and
// sync show and refuse this one list.
func (p *Plan) ListRisks() []Risk { return impact.ListRisks(&p.Plan) }

// ListOpenRisks returns the risks that still need consent if the given names are accepted.
func (p *Plan) ListOpenRisks(accepted []string) []Risk {
	return slices.DeleteFunc(p.ListRisks(), func(r Risk) bool { return r.AcceptedBy != "" || slices.Contains(accepted, r.Name) })
}

// NameRisks returns the distinct names of some risks, in their order, for [CommitOptions.Accept].
func NameRisks(risks []Risk) []string { return plan.NameRisks(risks) }

// FormatAcceptFlags returns the flags that accept some risks.
func FormatAcceptFlags(risks []Risk) string { return plan.FormatAcceptFlags(risks) }

// RefuseRisks returns the [diag.List] that asks for consent to some risks, or nil if there are
// none. command is the command line to repeat, and may be empty.
func RefuseRisks(risks []Risk, command string) error { return impact.RefuseRisks(risks, command) }

// ListImages returns an Image for each of refs that occurs in b's documents, sorted by
// reference. It sets only Ref and Namespaces.
func ListImages(b *render.Bundle, refs []string) (images []Image) {
	for _, ref := range slices.Compact(slices.Sorted(slices.Values(refs))) {
		namespaces := map[string]bool{}
		for _, doc := range b.Documents {
			if bytes.Contains(doc.Object.JSON(), []byte(ref)) {
				namespaces[doc.Object.Namespace()] = true
			}
		}
		if len(namespaces) > 0 {
			delete(namespaces, "")
			images = append(images, Image{Ref: ref, Namespaces: slices.Sorted(maps.Keys(namespaces))})
		}
	}
	return images
}
