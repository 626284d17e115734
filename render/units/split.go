package units

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/split"
	"github.com/writ-dev/writ/render"
)

// errWhole means that a program is left to the Maker.
var errWhole = errors.New("the program has no parts")

// partsEvaluator fails with errWhole unless its first program has parts. Later ones are
// Render's probes of the same program.
type partsEvaluator struct {
	split   *split.Evaluator
	summary *split.Summary
}

func (e *partsEvaluator) Eval(ctx context.Context, p lang.Program) (*lang.Result, error) {
	if e.summary != nil {
		return e.split.Eval(ctx, p)
	}

	result, summary, err := e.split.EvalParts(ctx, p)
	e.summary = &summary
	if result == nil && err == nil {
		return nil, errWhole
	}
	return result, err
}

// renderParts renders a CUE program in parts, and caches its bundle under question. If it
// returns errWhole for a CUE program, the summary tells why.
func (r *Renderer) renderParts(ctx context.Context, o render.Options, question string) (*render.Bundle, *split.Summary, error) {
	if r.Split == nil {
		return nil, nil, errWhole
	}
	if language, _ := o.DetectLanguage(); language != render.CUE { // the Maker reports an error
		return nil, nil, errWhole
	}

	e := &partsEvaluator{split: r.Split}
	o.Evaluators = map[render.Language]lang.Evaluator{render.CUE: e}
	bundle, problems := frontend.Render(ctx, o)
	if bundle == nil {
		return nil, e.summary, problems
	}
	if err := ctx.Err(); err != nil { // a probe may be missing
		return nil, nil, err
	}
	bundle.Split = e.summary

	if r.session != nil {
		entry, err := encode(bundle, nil, said{Problems: diag.From(problems), IsUnjudged: true, Split: e.summary})
		if err != nil {
			return nil, nil, err
		}
		r.session.Remember(question, bundle.Reads, entry)
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	r.deferJudging(bundle, o.FS)
	return bundle, e.summary, problems
}

// addSummary returns what a Maker has made, with the reason why it was asked.
func addSummary(entry []byte, summary *split.Summary) ([]byte, error) {
	head, rest, err := cutHead(entry)
	if err != nil {
		return nil, err
	}

	var some said
	if err := json.Unmarshal(head, &some); err != nil {
		return nil, err
	}
	some.Split = summary

	head, err = encodeHead(some)
	return append(head, rest...), err
}
