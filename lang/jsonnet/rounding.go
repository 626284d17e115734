package jsonnet

import (
	"maps"
	"math"
	"math/big"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/internal/engine"
)

// Two results within both bounds differ only as rounded fractions do.
const (
	maxRelativeError = 1e-14
	maxAbsoluteError = 1e-3
)

// roundedLiteral is a whole number that lies between two float64 values. It is harmless as
// a bound or a sentinel, and an error if the result depends on which of the two it becomes.
type roundedLiteral struct {
	node *ast.LiteralNumber
	// text is the literal as written. opposite is the neighbour that it is not rounded to.
	text, opposite string
	// input names the input whose code has the literal. It is empty for a file.
	input   string
	problem diag.Diagnostic
}

// roundOppositeWay returns the farther of the two float64 values around a large number.
func roundOppositeWay(text string) (opposite string, ok bool) {
	text = strings.ReplaceAll(text, "_", "")
	nearest, err := strconv.ParseFloat(text, 64)
	if err != nil || nearest < 1<<53 {
		return "", false
	}

	exact, ok := new(big.Rat).SetString(text)
	if !ok {
		return "", false
	}

	direction := 0.0
	if nearest < math.MaxFloat64 && exact.Cmp(new(big.Rat).SetFloat64(nearest)) > 0 {
		direction = math.MaxFloat64
	}
	return strconv.FormatFloat(math.Nextafter(nearest, direction), 'e', -1, 64), true
}

// runExactly is runEither, but fails if the value depends on the rounding of a literal.
func (e *evaluation) runExactly(node ast.Node) (lang.Value, error) {
	value, err := e.runEither(node)
	if err != nil || !e.mayHaveRounded() {
		return value, err
	}

	changesValue := func(last int) bool {
		other, err := e.runRoundedOppositeWay(node, e.rounded[:last+1])
		return err != nil || !isNearlyEqual(value, other)
	}
	last := len(e.rounded) - 1
	if !changesValue(last) {
		return value, nil
	}

	culprit := e.rounded[sort.Search(last, changesValue)]
	problems := diag.List{culprit.problem}
	if culprit.input != "" {
		problems = expressionError(culprit.input, problems)
	}
	return lang.Value{}, problems
}

// mayHaveRounded reports whether the last run may have evaluated a rounded literal.
func (e *evaluation) mayHaveRounded() bool {
	usedReference := e.program.Settings.ReferenceJsonnet || e.failure != nil
	return len(e.rounded) > 0 && (usedReference || e.kept.machine.HasLargeLiteral())
}

// runRoundedOppositeWay evaluates with other values for the literals, and keeps no state.
func (e *evaluation) runRoundedOppositeWay(node ast.Node, literals []roundedLiteral) (lang.Value, error) {
	machine := e.kept.machine
	defer func() {
		for _, literal := range literals {
			literal.node.OriginalString = literal.text
		}
		e.kept.machine = machine
		e.resetValues()
	}()

	for _, literal := range literals {
		literal.node.OriginalString = literal.opposite
	}
	e.kept.machine = engine.New(engine.Options{VM: e.vm, Natives: e.kept.natives})

	trial := *e
	trial.traced = traces{}
	trial.external.text = replaceInInputs(e.external.text, literals)
	trial.resetValues()
	return trial.runEither(node)
}

// replaceInInputs rounds literals the opposite way in the inputs, which evaluators take as text.
func replaceInInputs(inputs map[string]string, literals []roundedLiteral) map[string]string {
	inputs = maps.Clone(inputs)

	// Going from right to left keeps the remaining columns valid.
	literals = slices.Clone(literals)
	slices.SortFunc(literals, func(a, b roundedLiteral) int { return b.node.Loc().Begin.Column - a.node.Loc().Begin.Column })

	isReplaced := map[*ast.LiteralNumber]bool{}
	for _, literal := range literals {
		code, ok := inputs[literal.input]
		if !ok || isReplaced[literal.node] {
			continue
		}
		isReplaced[literal.node] = true

		at := literal.node.Loc()
		lines := strings.Split(code, "\n")
		line := lines[at.Begin.Line-1]
		lines[at.Begin.Line-1] = line[:at.Begin.Column-1] + literal.opposite + line[at.End.Column-1:]
		inputs[literal.input] = strings.Join(lines, "\n")
	}
	return inputs
}

func isNearlyEqual(a, b lang.Value) bool {
	if a.Kind != b.Kind {
		return false
	}

	switch a.Kind {
	case lang.Number:
		x, _ := strconv.ParseFloat(a.Text, 64)
		y, _ := strconv.ParseFloat(b.Text, 64)
		return math.Abs(x-y) <= min(maxAbsoluteError, maxRelativeError*math.Abs(x))
	case lang.List:
		return slices.EqualFunc(a.Items, b.Items, isNearlyEqual)
	case lang.Object:
		return slices.EqualFunc(a.Fields, b.Fields, func(f, g lang.Field) bool {
			return f.Name == g.Name && isNearlyEqual(f.Value, g.Value)
		})
	}
	return a.Text == b.Text
}
