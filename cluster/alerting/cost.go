package alerting

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

// The engine bounds neither the size of labels nor the steps of a subquery, and notices
// a timeout only between series.
const (
	maxSubquerySteps = 50_000
	maxWindowReads   = 20_000_000 // of one series
	maxLabelGrowth   = 8
	maxLabelLiteral  = 128
)

// CheckCost rejects an expression whose cost the engine cannot bound. A range query has
// a span and a number of steps; an instant query has 0 and 1.
func CheckCost(tree parser.Node, span time.Duration, steps int) error {
	if measureGrowth(tree) > maxLabelGrowth {
		return errors.New("label_join and label_replace could make a label too large; use fewer sources, and replacements of up to 128 bytes")
	}
	return checkSteps(tree, span.Seconds(), float64(steps))
}

// checkSteps follows a node that is evaluated at some steps over span seconds.
func checkSteps(n parser.Node, span, steps float64) error {
	var window float64
	reads := steps
	switch n := n.(type) {
	case *parser.MatrixSelector:
		window = n.Range.Seconds() / Interval.Seconds()
	case *parser.SubqueryExpr:
		step := cmp.Or(n.Step, Interval).Seconds()
		window, span = n.Range.Seconds()/step, span+n.Range.Seconds()
		if steps = span / step; steps > maxSubquerySteps {
			return fmt.Errorf("a subquery has %.0f steps, and the limit is %d; use a larger step", steps, maxSubquerySteps)
		}
	}
	if reads *= window; reads > maxWindowReads {
		return fmt.Errorf("a range selector would read %.0f samples of each series, and the limit is %d; use a shorter range or a larger step", reads, maxWindowReads)
	}
	for child := range parser.ChildrenIter(n) {
		if err := checkSteps(child, span, steps); err != nil {
			return err
		}
	}
	return nil
}

// measureGrowth returns the factor by which a label's value may grow.
func measureGrowth(n parser.Node) int {
	growth := 1
	for child := range parser.ChildrenIter(n) {
		growth = max(growth, measureGrowth(child))
	}
	call, ok := n.(*parser.Call)
	if !ok || call.Func.Name != "label_join" && call.Func.Name != "label_replace" {
		return growth
	}
	text := call.Args[2].String() // the separator or the replacement
	copies := len(call.Args) - 3
	if call.Func.Name == "label_replace" {
		copies = strings.Count(text, "$")
	}
	if len(text) > maxLabelLiteral {
		copies = maxLabelGrowth + 1
	}
	return min(growth*max(copies, 1), maxLabelGrowth+1)
}
