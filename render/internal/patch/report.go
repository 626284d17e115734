package patch

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// maxListed bounds the objects that a message names.
const maxListed = 5

// Report tells which patches have missed their objects, after all documents were applied.
// An unmatched patch that several programs share is a warning with [CodeUnmatched], because
// only the caller sees the other programs.
func (s *Set) Report() (problems, warnings diag.List) {
	for _, p := range s.patches {
		isMissed := len(p.matches) == 0 && !p.entry.IsOptional
		switch {
		case isMissed && p.entry.Programs > 1:
			warnings = append(warnings, s.describeUnmatched(p))
		case isMissed:
			problems = append(problems, s.describeUnmatched(p))
		case len(p.matches) > 1 && p.selector == nil:
			problems = append(problems, p.describeAmbiguous())
		}

		warnings = append(warnings, p.findIdleDeletions()...)
	}
	return problems, lang.SortWarnings(warnings)
}

func (s *Set) describeUnmatched(p *patch) diag.Diagnostic {
	d := diag.Diagnostic{
		Code: CodeUnmatched,
		Pos:  p.body.Pos,
		Hint: "correct or remove the patch; if only some environments have the object, list the patch under the unit's environments, or set optional: true",
	}

	wanted := identify(p.body)
	if p.selector == nil {
		d.Message = "the patch matches nothing: the unit has no " + strings.TrimSpace(wanted.apiVersion+" "+wanted.String())
	} else {
		wanted = identity{kind: p.entry.Target.Kind, name: p.entry.Target.Name}
		d.Pos = p.entry.Pos
		d.Message = "the patch matches nothing: the unit has no object with " + describeTarget(p.entry.Target)
	}

	if similar := s.findSimilar(wanted); len(similar) > 0 {
		d.Notes = []diag.Note{{Text: "similar objects: " + listObjects(similar)}}
	} else if len(s.objects) > 0 && p.entry.Programs <= 1 {
		d.Notes = []diag.Note{{Text: "the unit has " + listObjects(s.objects)}}
	}
	return d
}

// findSimilar returns the objects with a similar kind or name. Objects with both come first.
func (s *Set) findSimilar(wanted identity) []identity {
	isNear := func(a, b string) bool {
		return a != "" && (strings.EqualFold(a, b) || api.Nearest(a, []string{b}) != "")
	}
	score := func(id identity) (points int) {
		if isNear(wanted.kind, id.kind) {
			points += 2
		}
		if isNear(wanted.name, id.name) || (wanted.name != "" && strings.Contains(id.name, wanted.name)) {
			points++
		}
		return points
	}

	similar := slices.DeleteFunc(slices.Clone(s.objects), func(id identity) bool { return score(id) == 0 })
	slices.SortStableFunc(similar, func(a, b identity) int { return cmp.Compare(score(b), score(a)) })
	return similar
}

func (p *patch) describeAmbiguous() diag.Diagnostic {
	return diag.Diagnostic{
		Code:    CodeInapplicable,
		Pos:     p.body.Pos,
		Message: "the patch matches several objects: " + listObjects(p.matches),
		Hint:    "add apiVersion and metadata.namespace to select one, or give its entry a target to patch them all",
	}
}

// findIdleDeletions warns of each "$patch: delete" that has removed nothing from any object.
func (p *patch) findIdleDeletions() (warnings diag.List) {
	if p.entry.IsOptional || (p.entry.Programs > 1 && p.selector != nil) {
		return nil // it may remove something in another environment or program
	}

	for pos, hasRemoved := range p.deletions {
		if !hasRemoved {
			warnings = append(warnings, diag.Diagnostic{
				Code:    lang.CodeDropped,
				Cause:   diag.NoEffect,
				Pos:     pos,
				Message: "the patch deletes a field or list item that does not exist",
				Hint:    "correct its name, or remove it from the patch",
			})
		}
	}
	return warnings
}

func listObjects(objects []identity) string {
	var names []string
	for _, id := range objects {
		name := id.apiVersion + " " + id.String()
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}

	return phrase.JoinFirst(names, maxListed)
}
