package unread

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
	"sync"
)

// testFile is a file of tests. Only evaluation could tell what its tests render, so whatever
// its text names counts.
type testFile struct {
	name, text string
}

var (
	entryField  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\bentry["']?\s*:\s*["']([^"'\n]+)["']`) })
	switchField = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(\w+)["']?\s*:\s*["']?(true|false)\b`) })
)

// listEntries returns the programs that the tests may name, relative to the module root.
func (t testFile) listEntries() (entries []string) {
	for _, match := range entryField().FindAllStringSubmatch(t.text, -1) {
		if entry := path.Join(path.Dir(t.name), match[1]); fs.ValidPath(entry) {
			entries = append(entries, entry)
		}
	}
	return entries
}

// listSwitches returns the boolean inputs that the tests may give: each alone, and all together.
func (t testFile) listSwitches() (sets []map[string]string) {
	if !strings.Contains(t.text, "inputs") {
		return nil
	}

	all := map[string]string{}
	for _, match := range switchField().FindAllStringSubmatch(t.text, -1) {
		name, value := match[1], match[2]
		if all[name] != value {
			all[name] = value
			sets = append(sets, map[string]string{name: value})
		}
	}
	return append(sets, all)
}
