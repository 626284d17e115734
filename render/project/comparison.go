package project

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/spelling"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// environmentInputs carry the environment whatever their values are.
var environmentInputs = []string{"env", "environment", "stage"}

// checkComparison warns if c compares the environment with a name that it never has.
// all has every comparison of the program.
func (l *loader) checkComparison(t render.Target, c lang.InputComparison, all []lang.InputComparison) diag.List {
	names := l.listEnvironmentValues(c)
	if len(names) == 0 || slices.Contains(names, c.Text) || slices.Contains(t.Settings.Code, c.Input) {
		return nil
	}
	if slices.Contains(l.listInputValues(c.Input, c.Shorts), c.Text) {
		return nil
	}

	d := diag.Diagnostic{
		Code: lang.CodeUnknownEnvironment, Pos: c.Pos,
		Message: fmt.Sprintf("no environment sets the input %q to %q; its values are %s", c.Input, c.Text, strings.Join(names, ", ")),
		Hint:    "add the environment to " + render.ProjectFile + ", or remove the comparison",
	}

	nearest := findNearestName(c.Text, names)
	if nearest == "" && !l.contains(c.Pos.File) {
		return nil // the file may also serve projects with other environments
	}
	if nearest == "" {
		return diag.List{d} // the command line, a Source or a test may pass this name
	}

	d.Hint = api.DidYouMean(nearest)
	acceptsBoth := slices.ContainsFunc(all, func(other lang.InputComparison) bool {
		return other.Text == nearest && other.Pos.File == c.Pos.File && other.Pos.Line == c.Pos.Line
	})
	if !acceptsBoth {
		d.Cause = diag.NoEffect
	}
	return diag.List{d}
}

// listEnvironmentValues returns the values that the environments give the compared input.
// It returns nil if one is computed, or if the input does not carry the environment.
func (l *loader) listEnvironmentValues(c lang.InputComparison) (values []string) {
	namesakes := 0
	for _, e := range l.File.Environments {
		if slices.Contains(e.Code, c.Input) {
			return nil
		}

		for _, value := range readInput(e.Inputs, c.Input, c.Shorts) {
			values = append(values, value)
			if isPrefixOfEither(value, e.Name) {
				namesakes++
			}
		}
	}

	carriesEnvironment := 2*namesakes > len(values) || slices.Contains(environmentInputs, strings.ToLower(c.Input))
	if !carriesEnvironment {
		return nil
	}

	slices.Sort(values)
	return slices.Compact(values)
}

// findNearestName also matches abbreviations, such as prod for production.
func findNearestName(text string, names []string) string {
	if nearest := spelling.Nearest(text, names); nearest != "" {
		return nearest
	}

	for _, name := range names {
		if isPrefixOfEither(text, name) {
			return name
		}
	}
	return ""
}

func isPrefixOfEither(a, b string) bool {
	n := min(len(a), len(b))
	return n > 0 && strings.EqualFold(a[:n], b[:n])
}
