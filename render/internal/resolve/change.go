package resolve

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var listIndex = regexp.MustCompile(`\[\d+\]`)

// Change is a reference that a change leaves unresolved.
type Change struct {
	api.Problem
	// IsBroken means that the field had a target before. LostTarget means that the target has
	// changed or is gone, while the reference is the same.
	IsBroken, LostTarget bool
}

// Compare returns the references that are unresolved in after and were not in before, by the
// index of the referrer in after.
func Compare(before, after *Index) [][]Change {
	previous := map[object.Key]*document{}
	for _, d := range before.documents {
		previous[d.key] = d
	}

	changes := make([][]Change, len(after.documents))
	for i, d := range after.documents {
		changes[i] = compareDocument(before, after, previous[d.key], d)
		for _, l := range after.followNamespaces(d) {
			if !before.lacksNamespace(l.message) {
				changes[i] = append(changes[i], Change{Problem: l.describe(l.judge())})
			}
		}
	}
	return changes
}

// lacksNamespace reports whether the index has a missing namespace with that message.
func (x *Index) lacksNamespace(message string) bool {
	return slices.ContainsFunc(x.documents, func(d *document) bool {
		return slices.ContainsFunc(x.followNamespaces(d), func(l link) bool { return l.message == message })
	})
}

// compareDocument takes nil for old if the document is new.
func compareDocument(before, after *Index, old, d *document) (changes []Change) {
	links := after.listLinks(d)
	if !slices.ContainsFunc(links, func(l link) bool { return !l.isResolved() }) {
		return nil
	}

	// Items move in lists, so links are counted by field, not matched by position.
	lost := map[string]int{}
	isListed := map[string]bool{}
	hadTarget := map[string]bool{} // these would resolve if only the referrer had changed
	if old != nil {
		for _, l := range before.listLinks(old) {
			if l.isResolved() {
				lost[l.formatField()]++
			} else {
				isListed[l.message] = true
			}
		}
		for _, l := range before.listLinks(d) {
			hadTarget[cmp.Or(l.field, l.path)] = l.isResolved()
		}
	}
	for _, l := range links {
		if l.isResolved() {
			lost[l.formatField()]--
		}
	}

	for _, l := range links {
		if l.isResolved() || isListed[l.message] {
			continue
		}

		v := l.judge()
		hasNewCreator := old != nil && after.findCreator(d, l.missing) != nil && before.findCreator(old, l.missing) == nil
		c := Change{Problem: l.describe(v), LostTarget: hadTarget[cmp.Or(l.field, l.path)] && !hasNewCreator}
		c.IsBroken = c.LostTarget || (lost[l.formatField()] > 0 && !hasNewCreator)
		if !c.IsBroken && l.isGuess {
			continue
		}

		changes = append(changes, c)
		isListed[l.message] = !c.IsBroken
	}
	return changes
}

func (l link) formatField() string { return listIndex.ReplaceAllString(cmp.Or(l.field, l.path), "") }
