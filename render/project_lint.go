package render

import (
	"path"

	"github.com/writ-dev/writ/lang/diag"
)

// Ignore has findings of a linter's rule ignored in files, which are patterns as
// of path.Match of files and directories, relative to the project.
type Ignore struct {
	Rule   string        `yaml:"rule,required" doc:"A warning's code, or a name from 'writ lint --list'."`
	Files  []string      `yaml:"files,required" is:"glob" doc:"Files, directories or patterns."`
	Reason string        `yaml:"reason,required" doc:"Why the finding is ignored."`
	Pos    diag.Position `yaml:",pos"`
}

// Covers reports whether it is about a file, by its name relative to the project.
func (i Ignore) Covers(file string) bool {
	for _, pattern := range i.Files {
		for name := file; name != "."; name = path.Dir(name) {
			if fits(pattern, name) {
				return true
			}
		}
	}
	return false
}
