package project

import (
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// checkOffers is render.CheckOffers with located positions. It removes the warnings that
// its errors repeat.
func (l *loader) checkOffers(selected render.Select, targets []render.Target, bundles []*render.Bundle) error {
	problems := diag.From(render.CheckOffers(l.File, selected, targets, bundles))
	for _, d := range problems {
		for i, note := range d.Notes {
			isRepeated := func(w diag.Diagnostic) bool { return w.Pos == note.Pos && w.Message == note.Text }
			for _, b := range bundles {
				if len(b.Warnings) > 0 { // only such a bundle is not shared
					b.Warnings = slices.DeleteFunc(b.Warnings, isRepeated)
				}
			}

			d.Notes[i].Pos.File = relativePath(l.Dir, filepath.Join(l.Root, filepath.FromSlash(note.Pos.File)))
		}
	}
	return l.locateInDir(problems.Err())
}

// findInputMistakes returns the warnings about how a target's program uses its inputs.
func (l *loader) findInputMistakes(t render.Target, b *render.Bundle) (warnings diag.List) {
	for _, m := range b.InputUsage.Missed {
		isSeparateInput := m.Misspelling != "" && len(l.listInputValues(m.Misspelling, nil)) > 0
		if !m.IsUnused && !isSeparateInput {
			warnings = append(warnings, m.Warning)
		}
	}

	for _, c := range b.InputUsage.Comparisons {
		warnings = append(warnings, l.checkComparison(t, c, b.InputUsage.Comparisons)...)
	}
	return diag.Deduplicate(warnings)
}

// listInputValues returns the values that the command line and any part of the project
// give an input, whatever is selected.
func (l *loader) listInputValues(name string, shorts []string) []string {
	values := append(readInput(l.Inputs, name, shorts), readInput(l.File.Inputs, name, shorts)...)
	for _, e := range l.File.Environments {
		values = append(values, readInput(e.Inputs, name, shorts)...)
	}
	for _, u := range l.File.Units {
		values = append(values, readInput(u.Inputs, name, shorts)...)
	}
	return values
}

// readInput returns the values that inputs give to one name, directly or by its short forms.
func readInput(inputs map[string]string, name string, shorts []string) (values []string) {
	if value, ok := inputs[name]; ok {
		values = append(values, value)
	}

	for _, short := range shorts {
		if inputs[short] == "true" {
			values = append(values, short)
		}
	}
	return values
}
