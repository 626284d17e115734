package display

import "github.com/aymanbagabas/go-udiff/lcs"

// findEdits returns the ranges in which two sequences differ.
//
// The library stops searching after about 100 edits and reports the rest as one.
// To keep large diffs precise, it is given only the elements that occur on both
// sides, and is run again on what it left.
func findEdits(a, b []string) []lcs.Diff {
	sharedA, indexA := selectShared(a, b)
	sharedB, indexB := selectShared(b, a)
	var edits []lcs.Diff
	x, y := 0, 0
	skipTo := func(i, j int) {
		if x < i || y < j {
			edits = append(edits, lcs.Diff{Start: x, End: i, ReplStart: y, ReplEnd: j})
		}
		x, y = i+1, j+1
	}
	visitMatches(sharedA, sharedB, 0, 0, func(i, j int) { skipTo(indexA[i], indexB[j]) })
	skipTo(len(a), len(b))
	return edits
}

// selectShared returns the elements of list that other has too, and their indexes.
func selectShared(list, other []string) (shared []string, indexes []int) {
	has := map[string]bool{}
	for _, s := range other {
		has[s] = true
	}
	for i, s := range list {
		if has[s] {
			shared, indexes = append(shared, s), append(indexes, i)
		}
	}
	return shared, indexes
}

// visitMatches visits a common subsequence of a[i:] and b[j:] in order.
func visitMatches(a, b []string, i, j int, visit func(i, j int)) {
	if i == len(a) || j == len(b) {
		return
	}
	fromA, fromB := i, j
	for _, d := range lcs.DiffLines(a[i:], b[j:]) {
		for ; i < fromA+d.Start; i, j = i+1, j+1 {
			visit(i, j)
		}
		endA, endB := fromA+d.End, fromB+d.ReplEnd
		if endA-i < len(a)-fromA {
			visitMatches(a[:endA], b[:endB], i, j, visit)
		}
		i, j = endA, endB
	}
	for ; i < len(a); i, j = i+1, j+1 {
		visit(i, j)
	}
}

// groupEdits groups the edits that are at most gap elements apart.
func groupEdits(edits []lcs.Diff, gap int) [][]lcs.Diff {
	var groups [][]lcs.Diff
	for i, e := range edits {
		if i == 0 || e.Start-edits[i-1].End > gap {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], e)
	}
	return groups
}
