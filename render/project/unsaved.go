package project

import (
	"io/fs"
	"os"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
)

// moduleRoot is an open module root whose FS has the unsaved files.
type moduleRoot struct {
	*os.Root
	view *lang.View
}

func (r *moduleRoot) FS() fs.FS { return r.view }

// ApplyUnsaved returns module, the file system of the directory root, overlaid with the
// files of unsaved that are below root. See [Config.Unsaved].
func ApplyUnsaved(module fs.FS, root string, unsaved map[string][]byte) *lang.View {
	files := map[string][]byte{}
	for file, data := range unsaved {
		if locate.Within(root, file) {
			files[relativePath(root, file)] = data
		}
	}
	return lang.Edit(module, files)
}
