package scheduler

// Place decides for each waiting pod, in their order, which must be by priority. It
// changes nothing it is given.
func Place(s Snapshot, waiting []Pod) []Decision {
	return placeAll(buildRooms(s), s, waiting)
}
