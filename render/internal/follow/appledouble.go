package follow

import (
	"io/fs"
	"path"

	"github.com/writ-dev/writ/lang"
)

// warnOfAppleDouble reports a "._" file that Writ skips, unlike Flux and Argo CD.
func (r *resolution) warnOfAppleDouble(at lang.Value, name string) {
	message := "may deploy or fail on " + name + ", a file of macOS attributes that Writ skips"
	r.warnings = append(r.warnings, r.describe(lang.CodeNotFollowed, at.Pos, message, "delete it, and add '._*' to .gitignore"))
}

// findAppleDouble returns the first "._" file of a chart, or "". Helm itself skips
// those among the templates.
func findAppleDouble(fsys fs.FS, chart string) (found string) {
	_ = fs.WalkDir(fsys, chart, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil: // rendering reports it
		case d.IsDir() && d.Name() == ".git":
			return fs.SkipDir
		case lang.IsAppleDouble(name) && path.Dir(name) != path.Join(chart, "templates"):
			found = name
			return fs.SkipAll
		}
		return nil
	})
	return found
}
