package cue_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/split"
)

// countingBackend counts parts. It can evaluate each one alone, so that no other part of
// its batch hides a missed dependency.
type countingBackend struct {
	cue.Splitter
	isAlone   bool
	evaluated int
	batches   int
	// rescued counts the batches that failed only because of the pruning.
	rescued int
}

func (c *countingBackend) Evaluate(ctx context.Context, p lang.Program, b split.Batch) (*split.Outcome, error) {
	c.evaluated += len(b.Parts)
	c.batches++
	if b.Goal != split.Values {
		outcome, err := c.Splitter.Evaluate(ctx, p, b)
		if err == nil && len(outcome.Results) > 0 {
			c.rescued++
		}
		return outcome, err
	}
	if !c.isAlone {
		return c.Splitter.Evaluate(ctx, p, b)
	}

	all := &split.Outcome{Results: map[int][]byte{}}
	for _, part := range b.Parts {
		one, err := c.Splitter.Evaluate(ctx, p, split.Batch{State: b.State, Parts: []int{part}})
		if err != nil || one.Obstacle.Text != "" {
			return one, err
		}
		if result, ok := one.Results[part]; ok {
			all.Results[part] = result
		}
	}
	return all, nil
}

// comparison is the outcome of evaluating a program in parts and whole.
type comparison struct {
	split.Summary
	difference string
}

func compareWithWhole(ctx context.Context, e *split.Evaluator, p lang.Program) comparison {
	want, wantErr := cue.Evaluator{}.Eval(ctx, p)
	got, summary, gotErr := e.EvalParts(ctx, p)

	c := comparison{Summary: summary}
	switch {
	case got == nil && gotErr == nil:
	case gotErr != nil || wantErr != nil:
		if !gocmp.Equal(diag.From(wantErr), diag.From(gotErr), cmpopts.EquateEmpty()) {
			c.difference = fmt.Sprintf("errors:\n%s\nwant:\n%s", formatErrors(gotErr), formatErrors(wantErr))
		}
	case !bytes.Equal(got.Value.AppendBinary(nil), want.Value.AppendBinary(nil)):
		c.difference = describeFirstDifference(got.Value, want.Value)
	default:
		c.difference = gocmp.Diff(want, got, cmpopts.EquateEmpty(), cmpopts.IgnoreTypes(lang.Value{}))
	}
	return c
}

func formatErrors(err error) string {
	var lines []string
	for _, d := range diag.From(err) {
		lines = append(lines, fmt.Sprint(d.Error(), d.Notes, d.Hint))
	}
	return strings.Join(lines, "\n")
}

func describeFirstDifference(got, want lang.Value) string {
	if gotJSON, wantJSON := got.AppendJSON(nil), want.AppendJSON(nil); !bytes.Equal(gotJSON, wantJSON) {
		return fmt.Sprintf("value %s, want %s", gotJSON, wantJSON)
	}

	wantNodes := listNodes(want)
	for i, node := range listNodes(got) {
		if node != wantNodes[i] {
			return fmt.Sprintf("position %s, want %s", node, wantNodes[i])
		}
	}
	return "the encodings differ"
}

func listNodes(root lang.Value) (lines []string) {
	for path, v := range root.All() {
		lines = append(lines, fmt.Sprintf("%s = %s at %s", path, v.Text, v.Pos))
		for _, f := range v.Fields {
			lines = append(lines, fmt.Sprintf("%s has %s at %s", path, f.Name, f.Pos))
		}
	}
	return lines
}

// compareQuestions asks for the values and explanations of some scalars.
func compareQuestions(ctx context.Context, p lang.Program, random *rand.Rand) string {
	all, err := cue.Evaluator{}.Eval(ctx, p)
	if err != nil {
		return err.Error()
	}

	worker := cue.Reusing()
	for path, v := range all.Value.All() {
		if v.Text == "" || random.IntN(20) > 0 {
			continue
		}

		question := p
		question.Expression = path
		if got, err := worker.Eval(ctx, question); path[0] == '.' && (err != nil || got.Value.Text != v.Text) {
			return fmt.Sprintf("%s is not %s: %v", path, v.Text, err)
		}

		question = p
		question.Explain = []string{path}
		want, wantErr := cue.Evaluator{}.Eval(ctx, question)

		question.OnlyExplained = true
		got, gotErr := worker.Eval(ctx, question)
		if err := cmp.Or(wantErr, gotErr); err != nil {
			return err.Error()
		}
		if difference := gocmp.Diff(want.Explained, got.Explained); difference != "" {
			return difference
		}

		// Right after an evaluation, the explanation comes from its value.
		_, wantErr = worker.Eval(ctx, p)
		got, gotErr = worker.Eval(ctx, question)
		if err := cmp.Or(wantErr, gotErr); err != nil {
			return err.Error()
		}
		if difference := gocmp.Diff(want.Explained, got.Explained); difference != "" {
			return "from the last value: " + difference
		}
	}
	return ""
}

// shrinkFailure removes declarations as long as an evaluation without a cache still differs.
func shrinkFailure(ctx context.Context, s packageState, difference string) string {
	for hasShrunk := true; hasShrunk; {
		hasShrunk = false
		for i := range slices.Backward(s.declarations) {
			smaller := s
			smaller.declarations = slices.Delete(slices.Clone(s.declarations), i, i+1)

			e := &split.Evaluator{Backend: &countingBackend{isAlone: true}, Cache: &split.Cache{}}
			if c := compareWithWhole(ctx, e, smaller.buildProgram()); c.difference != "" {
				s = smaller
				difference = c.difference
				hasShrunk = true
			}
		}
	}
	return s.String() + difference
}

// TestSplitEqualsWhole edits random packages. WRIT_ROUNDS sets their number.
func TestSplitEqualsWhole(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	const edits = 40
	rounds, _ := strconv.Atoi(os.Getenv("WRIT_ROUNDS"))
	rounds = cmp.Or(rounds, 24)

	var succeeded, failed, parts, evaluated, rescued int
	obstacles := map[string]int{}

	for seed := range uint64(rounds) {
		g := newGenerator(seed)
		backend := &countingBackend{isAlone: seed%3 != 0}
		e := &split.Evaluator{Backend: backend, Cache: &split.Cache{}}
		lastGood := g.state

		for edit := range edits {
			g.edit()
			backend.evaluated = 0
			c := compareWithWhole(t.Context(), e, g.state.buildProgram())
			if c.difference != "" || strings.Contains(c.Obstacle.Text, "in parts failed") {
				t.Errorf("seed %d, edit %d: %s\n%s", seed, edit, c.Obstacle.Text, shrinkFailure(t.Context(), g.state, c.difference))
				break
			}

			switch {
			case c.Parts > 0:
				succeeded++
				parts += c.Parts
				evaluated += backend.evaluated
				lastGood = g.state
			case c.Obstacle.Text != "":
				obstacles[c.Obstacle.Text]++
			default:
				failed++
			}
			if g.random.IntN(3) > 0 {
				g.state = lastGood
			}
		}

		rescued += backend.rescued
		if difference := compareQuestions(t.Context(), lastGood.buildProgram(), g.random); difference != "" {
			t.Errorf("seed %d: %s\n%s", seed, difference, lastGood)
		}
	}

	t.Logf("%d values, %d failures; evaluated %d of %d parts; whole: %v", succeeded, failed, evaluated, parts, obstacles)
	if succeeded < rounds*edits/2 || failed < rounds*edits/50 || evaluated > parts/2 {
		t.Error("the packages exercise too few values, failures or cached parts")
	}

	// A dependency that the graph misses shows as a part that fails until its package is restored.
	if rescued > succeeded/500 {
		t.Errorf("%d batches failed only because of the pruning", rescued)
	}
}
