package apply

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// Phase names a stage of a Run.
type Phase string

// The phases, in order. PhaseCanary precedes the wave or the apply that has its Deployments,
// and a Run reports it as part of PhaseWave.
const (
	PhasePrepare  Phase = "prepare"
	PhasePre      Phase = "pre-apply"
	PhaseWave     Phase = "wave"
	PhaseCanary   Phase = "canary"
	PhaseApply    Phase = "apply"
	PhaseWait     Phase = "wait"
	PhasePost     Phase = "post-apply"
	PhasePrune    Phase = "prune"
	PhaseRollback Phase = "rollback"
)

// The phases of delete hooks. A Run has them in place of PhasePre and PhasePost.
const (
	PhasePreDelete  Phase = "pre-delete"
	PhasePostDelete Phase = "post-delete"
)

// Stage is one step of a plan that has hooks, waves or canaries. Plans list only the phases that have
// objects or hooks.
type Stage struct {
	Phase  Phase `json:"phase"`
	Weight int   `json:"weight,omitempty"`
	// Objects, in PhasePrepare, names those of Plan.Objects that the pre-apply
	// hooks need. PhaseApply commits the others.
	Objects []object.Key `json:"objects,omitempty"`
	// Members are the objects of the wave that Weight numbers. PhaseApply has those of
	// the remaining waves, and none if it only deletes.
	Members []object.Key `json:"members,omitempty"`
	// Hooks run one at a time.
	Hooks []Hook `json:"hooks,omitempty"`
	// Canaries run together, and Created names those of Plan.Objects that are created before them.
	Canaries []Canary     `json:"canaries,omitempty"`
	Created  []object.Key `json:"created,omitempty"`
}

// Hook is an object that is recreated before or after an apply. A Job or Pod
// must succeed before the apply continues.
type Hook struct {
	Key object.Key    `json:"key"`
	Pos diag.Position `json:"pos,omitzero"`
	// Object has digests in place of a Secret's values in JSON.
	Object object.Object `json:"object"`
	// Replaces is the UID of an existing object that is not from an earlier run.
	Replaces        string `json:"replaces,omitempty"`
	DeleteOnSuccess bool   `json:"deleteOnSuccess,omitempty"`
	DeleteOnFailure bool   `json:"deleteOnFailure,omitempty"`

	// fromPlanner is set if Object has a Secret's real values.
	fromPlanner bool
}

// MarshalJSON leaves the values of Secrets out.
func (h Hook) MarshalJSON() (_ []byte, err error) {
	if h.fromPlanner && secret.Is(h.Key) {
		if h.Object, err = object.FromTree(secret.NewSealer().Tree(h.Object.Tree())); err != nil {
			return nil, err
		}
	}
	type plain Hook
	return json.Marshal(plain(h))
}

// ListHooks returns the hooks of a phase in the order in which they run.
func (p *Plan) ListHooks(phase Phase) (hooks []Hook) {
	for _, s := range p.Stages {
		if s.Phase == phase {
			hooks = append(hooks, s.Hooks...)
		}
	}
	return hooks
}

// findHookPhases returns the phases of the hooks before and after the commit.
func (p *Plan) findHookPhases() (pre, post Phase) {
	if slices.ContainsFunc(p.Stages, func(s Stage) bool { return s.Phase == PhasePreDelete || s.Phase == PhasePostDelete }) {
		return PhasePreDelete, PhasePostDelete
	}
	return PhasePre, PhasePost
}

// isPrepared reports whether an object is applied before the pre-apply hooks.
func (p *Plan) isPrepared(k object.Key) bool {
	return slices.ContainsFunc(p.Stages, func(s Stage) bool { return slices.Contains(s.Objects, k) })
}

// precedesCanary reports whether an object is created before a canary.
func (p *Plan) precedesCanary(k object.Key) bool {
	return slices.ContainsFunc(p.Stages, func(s Stage) bool { return slices.Contains(s.Created, k) })
}

func (p *Plan) describeStage(s Stage) string {
	switch pre, _ := p.findHookPhases(); {
	case s.Phase == PhasePrepare:
		return "apply what the hooks need"
	case s.Phase == PhaseWave:
		return fmt.Sprintf("wave %d, then wait until it is ready", s.Weight)
	case s.Phase == PhaseCanary:
		return "canary; a failure removes the new pods and stops the apply"
	case s.Phase != PhaseApply:
		return fmt.Sprintf("%s hooks, weight %d", s.Phase, s.Weight)
	case len(s.Members) > 0:
		return fmt.Sprintf("wave %d", s.Weight)
	case pre == PhasePreDelete:
		return "delete the release"
	case p.HasWaves():
		return "prune"
	}
	return "apply the release"
}

func (p *Plan) printStages(out *printer) {
	if len(p.Stages) > 0 {
		out.line("", "stages:")
	}
	actions := map[object.Key]Action{}
	for _, o := range p.Objects {
		actions[o.Key] = o.Action
	}
	for i, s := range p.Stages {
		out.line("", "  %d. %s", i+1, p.describeStage(s))
		for _, k := range s.Members {
			if actions[k].isWrite() && !p.isPrepared(k) && !p.precedesCanary(k) {
				out.line("", "       %s", k)
			}
		}
		for _, k := range slices.Concat(s.Objects, s.Created) {
			out.line("", "       %s", k)
		}
		for _, c := range s.Canaries {
			out.line(green, "       %s", c.Describe(p.Target))
		}
		for _, h := range s.Hooks {
			notes := ""
			if h.Replaces != "" {
				notes += ", replaces the existing object"
			}
			if h.DeleteOnSuccess {
				notes += ", deleted on success"
			}
			if h.DeleteOnFailure {
				notes += ", deleted on failure"
			}
			out.line(green, "       %s%s%s", h.Key, notes, at(h.Pos))
		}
	}
}
