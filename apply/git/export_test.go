package git

// CheckedOut returns the commit whose files are in the tree, if it is complete.
func (m *Mirror) CheckedOut() string { return m.listed().Commit }
