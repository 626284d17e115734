package split

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Evaluator evaluates programs in parts. It is safe for concurrent use. Callers must not
// change the values that it returns, which share memory with the cache.
type Evaluator struct {
	Backend Backend
	Cache   *Cache
	// Whole evaluates the programs that cannot be split, and answers other questions than
	// for a program's value. Only Eval needs it.
	Whole lang.Evaluator
	// Parallel is how many batches of a program are evaluated at a time; 0 means one.
	Parallel int
	// FailFast reports the first errors that are found, without those that they cause in
	// other parts. It is for an editor.
	FailFast bool
}

// Summary tells how a program is evaluated.
type Summary struct {
	// Parts is the number of fields that are cached apart, or 0 for a whole evaluation.
	Parts int `json:"parts"`
	// Obstacle tells why the program, or a large struct in it, is evaluated whole. It is
	// empty for a program with a single field.
	Obstacle diag.Note `json:"obstacle,omitzero"`
}

// String returns a phrase such as "evaluated in 3 parts".
func (s Summary) String() string {
	text := "evaluated whole"
	if s.Parts > 0 {
		text = fmt.Sprintf("evaluated in %d parts", s.Parts)
	}

	if s.Obstacle.Pos.IsValid() {
		text += ": " + s.Obstacle.Pos.String()
	}
	if s.Obstacle.Text != "" {
		text += ": " + s.Obstacle.Text
	}
	return text
}

// obstacleError ends an evaluation in parts in favor of a whole one.
type obstacleError struct{ diag.Note }

func (e obstacleError) Error() string { return e.Text }

// Eval implements lang.Evaluator.
func (e *Evaluator) Eval(ctx context.Context, p lang.Program) (*lang.Result, error) {
	if p.Tests || p.Cover || p.Expression != "" || len(p.Explain) > 0 {
		return e.Whole.Eval(ctx, p)
	}

	result, _, err := e.EvalParts(ctx, p)
	if result == nil && err == nil {
		return e.Whole.Eval(ctx, p)
	}
	return result, err
}

// EvalParts returns the value of a program. If the program must be evaluated whole, it
// returns neither a result nor an error, and the summary has the reason.
func (e *Evaluator) EvalParts(ctx context.Context, p lang.Program) (*lang.Result, Summary, error) {
	if p.Settings.WholeCUE {
		return nil, Summary{Obstacle: diag.Note{Text: "splitting is turned off"}}, nil
	}

	plan, err := e.Backend.Plan(ctx, p)
	if err != nil {
		return nil, Summary{}, err
	}
	if len(plan.Parts) == 0 {
		return nil, Summary{Obstacle: plan.Obstacle}, nil
	}

	r := newRun(e, p, plan)
	err = r.complete(ctx)
	e.Cache.recordPlan(p, plan, err == nil)

	if obstacle, ok := errors.AsType[obstacleError](err); ok {
		return nil, Summary{Obstacle: obstacle.Note}, nil
	}
	if err != nil {
		return nil, Summary{}, err
	}

	return joinResults(plan, r.results), Summary{Parts: len(plan.Parts) - 1, Obstacle: plan.Obstacle}, nil
}

// joinResults puts the field of each part into its container.
func joinResults(plan *Plan, results []*Result) *lang.Result {
	joined := plan.Result
	joined.Warnings = slices.Clone(joined.Warnings)
	for _, r := range results {
		joined.Warnings = append(joined.Warnings, r.Warnings...)
	}
	joined.Warnings = lang.SortWarnings(joined.Warnings)

	members := make([][]lang.Field, len(results))
	for i, r := range slices.Backward(results) {
		for _, f := range r.Fields {
			if members[i] != nil {
				f.Value.Fields = append(members[i], f.Value.Fields...)
				lang.SortFields(f.Value.Fields)
			}

			if i == 0 {
				joined.Value.Fields = f.Value.Fields
				break
			}
			container := plan.Parts[i].Container
			members[container] = append(members[container], f)
		}
	}
	return &joined
}
