package cue

import (
	"io/fs"

	"github.com/writ-dev/writ/lang"
)

// IsAlwaysExcluded reports whether the @if attribute of a file is false for each set of
// inputs. No sets mean one empty set.
//
// Deprecated: [Membership] also knows the other reasons for which a package leaves a file out.
func IsAlwaysExcluded(fsys fs.FS, name string, sets []map[string]string) bool {
	f, err := newLoader(lang.Program{FS: fsys, Entry: name}, nil).parse(name)
	if err != nil {
		return false
	}
	if len(sets) == 0 {
		sets = []map[string]string{nil}
	}

	for _, values := range sets {
		in := newInputs(values, nil)
		included, err := in.included(f)

		// A file with @ignore declares no input.
		if included || err != nil || len(in.known) == 0 {
			return false
		}
	}
	return true
}
