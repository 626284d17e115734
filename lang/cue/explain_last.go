package cue

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"cuelang.org/go/cue"

	"github.com/writ-dev/writ/lang"
)

// evaluation is a program that was evaluated whole. A check asks for the explanations of its
// findings right after that, and evaluating the program again would double the check's cost.
type evaluation struct {
	program lang.Program
	loader  *loader
	value   cue.Value
	result  *lang.Result
}

// isOf reports whether p is the same program, with the same files.
func (e *evaluation) isOf(p lang.Program) bool {
	own := e.program
	hasSameInputs := maps.Equal(own.Inputs, p.Inputs) && maps.Equal(own.Offers, p.Offers)
	if own.Entry != p.Entry || !hasSameInputs || !reflect.DeepEqual(own.Settings, p.Settings) {
		return false
	}

	var rereader lang.Rereader
	return !slices.ContainsFunc(e.result.Reads, func(r lang.Read) bool {
		return rereader.Digest(r, p.FS, p.Library) != r.SHA256
	})
}

// explain answers p.Explain. The evaluation and its imported packages are unusable afterwards,
// because taking a value apart can change the evaluator's state.
func (e *evaluation) explain(ctx context.Context, p lang.Program) (*lang.Result, error) {
	l := e.loader
	l.reader = lang.NewReader(p)
	l.program.FS = p.FS
	l.program.Explain = p.Explain
	l.program.OnlyExplained = p.OnlyExplained

	result := *e.result
	result.Explained = l.explain(e.value, result.Value)
	if err := l.explainAgain(ctx, &result); err != nil {
		return nil, err
	}
	return &result, nil
}
