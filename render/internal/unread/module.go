package unread

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// isCoveredByProjects reports whether a nested module has only excluded directories, such as
// nested projects, and the programs that these import.
func (w *walker) isCoveredByProjects(dir string) bool {
	var excluded []string
	for _, name := range w.Exclude {
		if below, ok := strings.CutPrefix(name, dir+"/"); ok {
			excluded = append(excluded, below)
		}
	}

	module, err := fs.Sub(w.FS, dir)
	if err != nil || len(excluded) == 0 {
		return false
	}

	found := Search(Scope{FS: module, Trees: []string{"."}})
	isOutside := func(name string) bool { return !isBelowAny(excluded, name) }
	imported := indexImportedPackages(module, found.Programs)
	hasProgram := slices.ContainsFunc(found.Programs, func(p Program) bool {
		return isOutside(p.File) && !p.Included && !imported[p.File]
	})
	hasSkipped := slices.ContainsFunc(found.Skipped, func(d diag.Diagnostic) bool { return isOutside(d.Pos.File) })
	return !hasProgram && !hasSkipped && !slices.ContainsFunc(found.Manifests, isOutside)
}

// indexImportedPackages returns the directories of the CUE packages that programs import.
func indexImportedPackages(module fs.FS, programs []Program) map[string]bool {
	var outliner frontend.Outliner
	imported := map[string]bool{}
	for _, p := range programs {
		outline, _ := outliner.Outline(render.Options{FS: module, Entry: p.Entry}) // it lists what it can
		for _, name := range outline.Files {
			if path.Ext(name) == ".cue" && path.Dir(name) != p.Entry {
				imported[path.Dir(name)] = true
			}
		}
	}
	return imported
}
