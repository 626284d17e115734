package review

import (
	"slices"

	"github.com/writ-dev/writ/render"
)

// joinRenamed turns a removed and an added environment into one pair, if the second takes over
// the objects of the first. An apply then renames the release, and deletes nothing for that.
func joinRenamed(pairs []Pair) []Pair {
	pairs = slices.Clone(pairs)
	for i, removed := range slices.Backward(pairs) {

		continues := func(added Pair) bool { return continuesEnvironment(added, removed) }
		j := slices.IndexFunc(pairs, continues)
		if j < 0 || slices.ContainsFunc(pairs[j+1:], continues) {
			continue
		}

		pairs[j].Old = removed.Old
		pairs[j].OldTarget = removed.OldTarget
		pairs[j].OldDestination = removed.OldDestination
		pairs[j].oldEnvironment = removed.Environment
		pairs = slices.Delete(pairs, i, i+1)
	}
	return pairs
}

func continuesEnvironment(added, removed Pair) bool {
	switch {
	case removed.New != nil, added.Old != nil, added.New == nil, added.BaseError != nil, removed.BaseError != nil:
		return false
	case added.Release == removed.Release, added.NewTarget != removed.OldTarget:
		return false
	case added.NewDestination.Context != removed.OldDestination.Context, added.NewDestination.Server != removed.OldDestination.Server:
		return false
	}

	return slices.ContainsFunc(documents(removed.Old), func(d render.Document) bool {
		_, isTaken := added.New.Find(d.Object.Key())
		return isTaken && d.Object.Namespace() != ""
	})
}
