package lang

import (
	"path"

	"github.com/writ-dev/writ/lang/diag"
)

// WalkFiles reads each file below dir, in lexical order, except those of Git. It follows
// symlinks, and includes AppleDouble files, which a digest may cover. Errors from reading
// are a diag.List.
func (r *Reader) WalkFiles(dir string, visit func(name string, data []byte) error) error {
	entries, err := r.readWholeDir(dir)
	if err != nil {
		return Failure(diag.Position{}, dir, err)
	}
	for _, e := range entries {
		if e.Name() == ".git" {
			continue
		}
		name := path.Join(dir, e.Name())
		if info, statErr := r.Stat(name); statErr == nil && info.IsDir() {
			err = r.WalkFiles(name, visit)
		} else if data, readErr := r.ReadFile(name); readErr != nil {
			err = Failure(diag.Position{}, name, readErr)
		} else {
			err = visit(name, data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
