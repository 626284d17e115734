//go:build !linux

package execute

// exposeBindings returns no directory, because this system has no files that live only in memory.
func exposeBindings(map[string]map[string]string) (dir string, remove func(), _ error) {
	return "", func() {}, nil
}
