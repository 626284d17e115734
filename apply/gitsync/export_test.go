package gitsync

// WaitForLoads waits until a stopped Loop no longer uses its directory.
func (l *Loop) WaitForLoads() { l.loads.Wait() }
