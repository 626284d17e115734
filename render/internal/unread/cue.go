package unread

import (
	"bytes"
	"io/fs"
	"path"
	"regexp"
	"sync"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
)

var packageClause = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^\s*package\s+\S`) })

// addExcludedCUEFiles records the CUE files that the package of dir leaves out.
func (w *walker) addExcludedCUEFiles(dir string, entries []fs.DirEntry) {
	report := func(name, message, hint string) {
		if w.entries[name] == nil && !isBelowAny(w.Exclude, name) {
			w.excluded = append(w.excluded, newWarning(name, message, hint))
		}
	}
	var anonymous []string
	hasPackage := false
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if e.IsDir() || path.Ext(name) != ".cue" || e.Name()[0] == '.' || lang.IsTest(name) {
			continue
		}
		data, err := lang.ReadSource(w.FS, name)
		switch {
		case err != nil: // rendering reports it
		case e.Name()[0] == '_':
			report(name, `starts with "_", so CUE leaves it out of its package`, "rename or remove it")
		case !packageClause().Match(lang.DecodeText(data)):
			anonymous = append(anonymous, name)
		default:
			hasPackage = true
			if bytes.Contains(lang.DecodeText(data), []byte("@if")) && cue.IsAlwaysExcluded(w.FS, name, w.Inputs) {
				report(name, "is excluded by its @if attribute in every environment", "set its inputs in an environment")
			}
		}
	}
	if hasPackage {
		for _, name := range anonymous {
			report(name, "has no package clause, so the package in its directory leaves it out", "add the package clause of the other files")
		}
	}
}
