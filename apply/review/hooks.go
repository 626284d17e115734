package review

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/annotation"
)

// Hook is a hook that runs when the reviewed change is applied.
type Hook struct {
	// Object identifies the hook's document.
	Object
	// Phase is the phase in which the hook runs.
	Phase apply.Phase `json:"phase"`
	// Weight orders the hooks of a phase. Lower weights run first.
	Weight int `json:"weight,omitempty"`
}

// listHooks returns the hooks of a changed environment by phase and weight.
func listHooks(p Pair) []Hook {
	event := annotation.Upgrade
	if p.Old == nil {
		event = annotation.Install
	}
	var pre, post []Hook
	for _, d := range documents(p.New) {
		spec, _ := hook.Parse(d.Object) // a plan reports an invalid weight or policy
		o := Object{Environment: p.Environment, Key: d.Object.Key(), Pos: d.Origin.Pos}
		if slices.Contains(spec.Before, event) {
			pre = append(pre, Hook{o, apply.PhasePre, spec.Weight})
		}
		if slices.Contains(spec.After, event) {
			post = append(post, Hook{o, apply.PhasePost, spec.Weight})
		}
	}
	for _, hooks := range [][]Hook{pre, post} {
		slices.SortStableFunc(hooks, func(a, b Hook) int { return cmp.Compare(a.Weight, b.Weight) })
	}
	return append(pre, post...)
}

func isHook(doc object.Object) bool {
	spec, _ := hook.Parse(doc)
	return spec.Runs()
}

func (r *Review) formatHooks() (lines []string) {
	for _, h := range r.Hooks {
		lines = append(lines, fmt.Sprintf("! %s runs %s, weight %d", h.name(), h.Phase, h.Weight))
	}
	return lines
}
