package consensus

// ReadFreeSpace returns the free bytes of the data directory's disk, and Options.MinFree.
func (n *Node) ReadFreeSpace() (free, minimum uint64, err error) {
	free, err = freeSpace(n.dir.path)
	return free, n.options.MinFree, err
}
