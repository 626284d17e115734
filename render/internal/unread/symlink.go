package unread

import (
	"io/fs"
	"path"
)

// maxLinks bounds the symlinks that are followed for one file, which a cycle makes endless.
const maxLinks = 40

// linkResolver finds the names that files have without symlinks.
type linkResolver struct {
	fsys  fs.FS
	known map[string]string
}

func (r linkResolver) resolve(name string, depth int) string {
	if resolved, ok := r.known[name]; ok {
		return resolved
	}
	if name == "." || !fs.ValidPath(name) || depth > maxLinks {
		return name
	}

	dir := r.resolve(path.Dir(name), depth)
	resolved := path.Join(dir, path.Base(name))
	if target, err := fs.ReadLink(r.fsys, resolved); err == nil {
		resolved = r.resolve(path.Join(dir, target), depth+1)
	}

	r.known[name] = resolved
	return resolved
}
