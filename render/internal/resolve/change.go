package resolve

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var listIndex = regexp.MustCompile(`\[\d+\]`)

// Compare returns the references that resolved in before and do not in after, by the
// index of the referrer in after. A changed name counts, and so does a changed target.
func Compare(before, after *Index) [][]api.Problem {
	previous := map[object.Key]*document{}
	for _, d := range before.documents {
		previous[d.key] = d
	}

	problems := make([][]api.Problem, len(after.documents))
	for i, d := range after.documents {
		if old := previous[d.key]; old != nil {
			problems[i] = compareDocument(before, after, old, d)
		}
	}
	return problems
}

func compareDocument(before, after *Index, old, d *document) (problems []api.Problem) {
	links := after.listLinks(d)
	if !slices.ContainsFunc(links, func(l link) bool { return !l.isResolved() }) {
		return nil
	}

	// Items move in lists, so links are counted by field, not matched by position.
	lost := map[string]int{}
	wasBroken := map[string]bool{}
	for _, l := range before.listLinks(old) {
		if l.isResolved() {
			lost[l.formatField()]++
		} else {
			wasBroken[l.message] = true
		}
	}
	for _, l := range links {
		if l.isResolved() {
			lost[l.formatField()]--
		}
	}

	// These would resolve if only the referrer had changed.
	hadTarget := map[string]bool{}
	for _, l := range before.listLinks(d) {
		hadTarget[cmp.Or(l.field, l.path)] = l.isResolved()
	}

	for _, l := range links {
		if l.isResolved() || wasBroken[l.message] {
			continue
		}
		hasNewCreator := after.mayBeCreated(d, l.missing) && !before.mayBeCreated(old, l.missing)
		if !hasNewCreator && (hadTarget[cmp.Or(l.field, l.path)] || lost[l.formatField()] > 0) {
			problems = append(problems, api.Problem{Code: CodeReference, Path: l.path, Message: l.message, Hint: l.suggest()})
		}
	}
	return problems
}

func (l link) formatField() string { return listIndex.ReplaceAllString(cmp.Or(l.field, l.path), "") }
