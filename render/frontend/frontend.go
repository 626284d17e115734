// Package frontend evaluates programs in their languages. It links the evaluators, which
// package render and those who only handle documents do not need.
package frontend

import (
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/jsonnet"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
)

// NewEvaluators returns the languages' evaluators, which run in this process: what
// Render falls back to.
func NewEvaluators() map[render.Language]lang.Evaluator {
	return map[render.Language]lang.Evaluator{
		render.CUE:       cue.Evaluator{},
		render.Jsonnet:   jsonnet.Evaluator{},
		render.YAML:      yaml.Evaluator{},
		render.Helm:      toolEvaluator{render.Helm},
		render.Kustomize: toolEvaluator{render.Kustomize},
	}
}

// Reusing returns evaluators that keep, from one program to the next, what many
// of them import: what a worker process offers. Each evaluates one program at a
// time.
func Reusing() map[render.Language]lang.Evaluator {
	all := NewEvaluators()
	all[render.CUE], all[render.Jsonnet] = cue.Reusing(), jsonnet.Reusing()
	return all
}

// evaluator returns the given evaluator of a language, or the front end itself.
func evaluator(l render.Language, given map[render.Language]lang.Evaluator) lang.Evaluator {
	if e, ok := given[l]; ok {
		return e
	}
	return NewEvaluators()[l]
}
