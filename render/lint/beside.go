package lint

import (
	"io/fs"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// findUnread reports the symlinks that cannot be followed. Where no project file says
// what files are for, it also reports the manifests that the program in their directory
// leaves out, and unused kustomize components.
func (l *linter) findUnread() {
	found := unread.Search(unread.Scope{FS: l.o.FS, Trees: []string{l.o.Name}, Exclude: l.o.Exclude, EnterModules: true, Settings: lang.Settings{Search: l.o.Search}})
	for _, d := range found.Skipped { // regular files have a finding already
		if info, err := fs.Lstat(l.o.FS, d.Pos.File); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			l.found = append(l.found, d)
		}
	}
	for _, p := range found.Programs {
		isUnused := p.Partial && !p.Included && p.Entry != l.o.Name // its users would be outside of the search
		if isUnused && p.Language == render.Kustomize && l.projectOf(p.File) == nil {
			l.found = append(l.found, unread.DescribeProgram(p))
		}
	}
	for _, name := range found.Manifests {
		if _, isSource := l.files[name]; isSource && l.projectOf(name) == nil {
			l.found = append(l.found, unread.FindStray(l.o.FS, name)...)
		}
	}
}
