package apply

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// Phase names a stage of a Run.
type Phase string

// The phases of a [Run], in order.
const (
	// PhasePrepare validates the plan and commits the objects that pre-apply hooks
	// and logins need.
	PhasePrepare Phase = "prepare"
	// PhasePre runs the pre-apply hooks.
	PhasePre Phase = "pre-apply"
	// PhaseWave commits each wave that precedes PhaseApply and waits until it is ready.
	PhaseWave Phase = "wave"
	// PhaseCanary tests new pods before the wave or apply that contains their
	// Deployments. A Run reports it as part of PhaseWave.
	PhaseCanary Phase = "canary"
	// PhaseApply commits the remaining objects and the release's record.
	PhaseApply Phase = "apply"
	// PhaseWait waits until the release is ready.
	PhaseWait Phase = "wait"
	// PhasePost runs the post-apply hooks.
	PhasePost Phase = "post-apply"
	// PhasePrune commits the deferred deletions.
	PhasePrune Phase = "prune"
	// PhaseRollback restores an earlier revision after a failure.
	PhaseRollback Phase = "rollback"
)

// The phases of delete hooks. When a release is deleted, they run in place of
// [PhasePre] and [PhasePost].
const (
	PhasePreDelete  Phase = "pre-delete"
	PhasePostDelete Phase = "post-delete"
)

// Stage is one step of a plan that has hooks, waves or canaries. A plan lists only the
// phases that have work to do.
type Stage struct {
	// Phase is the phase that the stage belongs to.
	Phase Phase `json:"phase"`
	// Weight is the weight of the stage's hooks, or the number of its wave. Within a
	// phase, lower values run first.
	Weight int `json:"weight,omitempty"`
	// Objects lists, in [PhasePrepare], the entries of [Plan.Objects] that the
	// pre-apply hooks and the logins need. Later stages commit the others.
	Objects []object.Key `json:"objects,omitempty"`
	// Members lists the objects of wave number Weight. In [PhaseApply], it lists the
	// objects of the remaining waves, and is empty if that stage only deletes.
	Members []object.Key `json:"members,omitempty"`
	// Awaited lists what must be ready before the stage after this wave. If it is empty, that
	// is all Members.
	Awaited []object.Key `json:"awaited,omitempty"`
	// Servers lists the workloads of the ServiceInstances that a wave waits for.
	Servers []object.Key `json:"servers,omitempty"`
	// AwaitsOldPods says that the release's stopping pods must also have ended before that stage.
	AwaitsOldPods bool `json:"awaitsOldPods,omitempty"`
	// Providers lists the workloads that must be ready before the hooks start.
	Providers []object.Key `json:"providers,omitempty"`
	// Hooks lists the hooks, which run one at a time.
	Hooks []Hook `json:"hooks,omitempty"`
	// Canaries lists the canaries, which run together.
	Canaries []Canary `json:"canaries,omitempty"`
	// Created lists the entries of [Plan.Objects] that are created before the canaries.
	Created []object.Key `json:"created,omitempty"`
	// Extended lists the parts of updates that are applied before the hooks, canaries or wave.
	Extended []Extension `json:"extended,omitempty"`
}

// Hook is an object that is recreated before or after an apply. A Job or Pod
// must succeed before the apply continues.
type Hook struct {
	// Key identifies the hook's object.
	Key object.Key `json:"key"`
	// Pos is the source position of the hook's document.
	Pos diag.Position `json:"pos,omitzero"`
	// Object is the document to create. In JSON, Secret values are replaced by digests.
	Object object.Object `json:"object"`
	// Replaces is the UID of an existing object that the hook replaces. It is empty if
	// there is none, or if the object is from an earlier run of the hook.
	Replaces string `json:"replaces,omitempty"`
	// DeleteOnSuccess reports whether the object is deleted after the hook succeeds.
	DeleteOnSuccess bool `json:"deleteOnSuccess,omitempty"`
	// DeleteOnFailure reports whether the object is deleted after the hook fails.
	DeleteOnFailure bool `json:"deleteOnFailure,omitempty"`

	// fromPlanner is set if Object has a Secret's real values.
	fromPlanner bool
}

// MarshalJSON implements [json.Marshaler]. It replaces Secret values with digests.
func (h Hook) MarshalJSON() (_ []byte, err error) {
	if h.fromPlanner && secret.Is(h.Key) {
		if h.Object, err = object.FromTree(secret.NewSealer().Tree(h.Object.Tree())); err != nil {
			return nil, err
		}
	}
	type plain Hook
	return json.Marshal(plain(h))
}

// RunningHook is a hook's Job or Pod that an earlier apply has left running.
type RunningHook struct {
	// Key identifies the hook's object.
	Key object.Key `json:"key"`
	// UID distinguishes it from later runs.
	UID string `json:"uid"`
	// MustStop makes the apply fail, instead of warning, if the hook's pods do not end in time.
	MustStop bool `json:"mustStop,omitempty"`
	// KeptUID identifies a live Job of that name which is not deleted, because it has ended
	// or is a later run.
	KeptUID string `json:"keptUID,omitempty"`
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

// startsAhead reports whether PhasePrepare writes, or hooks follow it.
func (p *Plan) startsAhead() bool {
	return len(p.ListHooks(PhasePre)) > 0 || len(p.Stages) > 0 && p.Stages[0].Phase == PhasePrepare
}

// isPrepared reports whether an object is applied before the pre-apply hooks.
func (p *Plan) isPrepared(k object.Key) bool {
	return slices.ContainsFunc(p.Stages, func(s Stage) bool { return slices.Contains(s.Objects, k) })
}

// precedesCanary reports whether an object is created before a canary.
func (p *Plan) precedesCanary(k object.Key) bool {
	return slices.ContainsFunc(p.Stages, func(s Stage) bool { return slices.Contains(s.Created, k) })
}

// maxNamedAwaited is how many objects the title of a wave names.
const maxNamedAwaited = 3

func formatKeys(keys []object.Key) (names []string) {
	for _, k := range keys {
		names = append(names, k.String())
	}
	return names
}

// listAwaited returns what a wave waits for.
func (s Stage) listAwaited() []object.Key {
	if len(s.Awaited) > 0 {
		return s.Awaited
	}
	return s.Members
}

func (p *Plan) describeStage(s Stage) string {
	switch pre, _ := p.findHookPhases(); {
	case s.Phase == PhasePrepare && len(p.ListHooks(PhasePre)) == 0:
		return "prepare the credentials, and wait until they can be used"
	case s.Phase == PhasePrepare:
		return "apply what the hooks need"
	case s.AwaitsOldPods:
		s.AwaitsOldPods = false
		return p.describeStage(s) + ", and for the old pods to end"
	case s.Phase == PhaseWave && len(s.Awaited) > 0 && len(s.Awaited) <= maxNamedAwaited:
		return fmt.Sprintf("wave %d, then wait for %s", s.Weight, display.ListSome(formatKeys(s.Awaited)))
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
		for _, e := range s.Extended {
			out.line("", "       %s: %s", e.Key, e.describe())
		}
		for _, k := range s.Providers {
			out.line("", "       wait for %s", k)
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

// HasWaves reports whether the plan's objects are committed in several waves.
func (p *Plan) HasWaves() bool {
	return slices.ContainsFunc(p.Stages, func(s Stage) bool { return s.Phase == PhaseWave })
}

// indexWaves returns the wave of the objects of PhaseWave.
func (p *Plan) indexWaves() map[object.Key]int {
	waves := map[object.Key]int{}
	for _, s := range p.Stages {
		for _, k := range s.Members {
			if s.Phase == PhaseWave {
				waves[k] = s.Weight
			}
		}
	}
	return waves
}
