package apply

import (
	"slices"

	"github.com/writ-dev/writ/internal/pathexpr"
	"github.com/writ-dev/writ/lang/diag"
)

// forceAll is the entry of Options.ForceFields that resolves every conflict.
const forceAll = "all"

func validateForceFields(paths []string) error {
	var errs diag.List
	for _, path := range paths {
		if _, err := pathexpr.Parse(path); err != nil {
			errs = append(errs, diag.Diagnostic{Code: "CONFLICT", Message: "--force-field: " + err.Error(), Hint: pathexpr.Hint})
		}
	}
	return errs.Err()
}

// isForced reports whether Options.ForceFields names a field, in any spelling. Indexes
// and selectors refer to the document.
func (p *planner) isForced(it *item, path string) bool {
	return slices.ContainsFunc(p.options.ForceFields, func(text string) bool {
		if text == forceAll {
			return false
		}

		steps, err := pathexpr.Parse(text)
		if err != nil {
			return false // validateForceFields reports it
		}
		return pathexpr.Format(steps) == path || slices.Contains(it.resolvePath(it.Object.Tree(), steps), path)
	})
}
