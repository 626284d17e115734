package follow

import (
	"bytes"
	"context"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// unit is a program of the project, and possibly the root of a tree.
type unit struct {
	target render.Target
	entry  string // relative to the module

	isRendered bool
	bundle     *render.Bundle // nil if rendering has failed
	tree       *tree          // nil until it is followed
	// warning, if set, says why it cannot be rendered by itself.
	warning *diag.Diagnostic
	// variations name the fields of a chart that differ between runs.
	variations diag.List
	// fallback has the objects that its last tree lacked, and that exist nearby.
	fallback map[object.Key]render.Document

	// above caches listKustomizationsAbove.
	above []string

	isListed               bool
	files                  []string // see listFiles
	isFollowed, isReplaced bool
}

// listFiles returns the files that another build must read to take the unit's place.
func (f *follower) listFiles(u *unit) []string {
	if u.isListed {
		return u.files
	}
	u.isListed = true
	language := render.Language(u.target.Settings.Language)
	if language == "" {
		language, _ = render.Detect(f.FS, u.entry) // rendering reports the error
	}
	tools := unread.ListTools(f.FS, u.entry)
	info, err := fs.Stat(f.FS, u.entry)
	switch at := slices.IndexFunc(tools, func(p unread.Program) bool { return p.Language == language }); {
	case err != nil || u.target.Text != nil:
	case !info.IsDir():
		u.files = []string{u.entry}
	case at >= 0:
		u.files = []string{tools[at].File}
	case language == render.Jsonnet:
		u.files = []string{path.Join(u.entry, render.JsonnetMain)}
	case language == render.YAML:
		outline, _ := yaml.Outline(lang.Program{FS: f.FS, Entry: u.entry})
		u.files = slices.DeleteFunc(outline.Files, func(name string) bool { return !mentions(f.FS, name, "apiVersion") })
	}
	return u.files
}

// mentions reports whether a file contains one of some words.
func mentions(fsys fs.FS, name string, words ...string) bool {
	data, _ := lang.ReadSource(fsys, name) // rendering reports the error
	data = lang.DecodeText(data)
	return slices.ContainsFunc(words, func(word string) bool { return bytes.Contains(data, []byte(word)) })
}

// MayNamePaths is a quick guess at whether a file has entry points that build directories.
func MayNamePaths(fsys fs.FS, name string) bool {
	return yaml.HasExtension(name) && (mentions(fsys, name, kustomizeGroup+"/v", operatorGroup+"/v") ||
		mentions(fsys, name, argoGroup+"/v") && mentions(fsys, name, "repoURL"))
}

func (f *follower) mayNamePaths(u *unit) bool {
	outline, _ := yaml.Outline(lang.Program{FS: f.FS, Entry: u.entry})
	return slices.ContainsFunc(outline.Files, func(name string) bool { return MayNamePaths(f.FS, name) })
}

func (f *follower) hasFluxObjects(u *unit) bool {
	outline, _ := yaml.Outline(lang.Program{FS: f.FS, Entry: u.entry}) // rendering reports the error
	return slices.ContainsFunc(outline.Files, func(name string) bool { return mentions(f.FS, name, kustomizeGroup+"/v", operatorGroup+"/v") })
}

// selectTrees decides which of the trees so far count, and which units they replace.
// The entry points of a base count only through its overlays, which complete them.
func (f *follower) selectTrees() {
	bases := map[string]bool{}
	for _, u := range f.units {
		if u.bundle == nil || !f.Replace {
			continue
		}
		for _, r := range u.bundle.Reads {
			if unread.IsKustomizationName(path.Base(r.File)) && path.Dir(r.File) != u.entry {
				bases[r.File] = true
			}
		}
	}
	var builders []*unit
	for _, u := range f.units {
		u.isReplaced = false
		isBase := func(name string) bool { return bases[name] && !f.isStatedRoot(u) }
		u.isFollowed = u.tree != nil && (len(u.tree.entries) == 0 || !slices.ContainsFunc(f.listFiles(u), isBase))
		if f.Replace && u.isFollowed && len(u.tree.entries) > 0 {
			builders = append(builders, u)
			f.recordFeatures(u.tree)
		}
	}
	// Of two trees that build each other, the second stays. Other units come after
	// that, so that only the remaining trees replace them.
	for _, u := range slices.Concat(builders, f.units) {
		replaces := func(b *unit) bool { return b != u && b.isFollowed && b.tree.covers(u) && f.mayReplace(b, u) }
		if slices.ContainsFunc(builders, replaces) {
			u.isReplaced, u.isFollowed = true, false
		}
	}
}

// mayReplace keeps what writ.yaml states from being replaced by a unit that it does not state.
func (f *follower) mayReplace(builder, u *unit) bool {
	return !f.Releases[u.target.Unit] && (f.isInStatedRoot(builder) || !f.isInStatedRoot(u))
}

// pickRoots renders and returns the next units to follow. Likely roots come first, so
// that the units which they replace are never rendered by themselves.
func (f *follower) pickRoots(ctx context.Context) ([]*unit, error) {
	pending := slices.DeleteFunc(slices.Clone(f.units), func(u *unit) bool { return u.tree != nil || u.isReplaced })
	if f.Replace {
		if likely := slices.DeleteFunc(slices.Clone(pending), func(u *unit) bool { return !f.mayNamePaths(u) }); len(likely) > 0 {
			pending = likely
			f.isDeployed = true
			f.mentionsFlux = f.mentionsFlux || slices.ContainsFunc(likely, f.hasFluxObjects)
		}
	}
	err := forEach(ctx, pending, f.renderUnit)
	if err != nil || !f.Replace {
		return pending, err
	}
	namedBy := map[string][]*unit{}
	for _, u := range pending {
		for _, dir := range f.newTree(u).listNamedPaths() {
			namedBy[dir] = append(namedBy[dir], u)
		}
	}
	roots := slices.DeleteFunc(slices.Clone(pending), func(u *unit) bool {
		return isWithinAny(u.entry, func(dir string) bool {
			return slices.ContainsFunc(namedBy[dir], func(other *unit) bool { return other != u })
		})
	})
	if len(roots) == 0 {
		return pending, nil
	}
	return roots, nil
}

// isWithinAny reports whether has accepts a path or one of its parents.
func isWithinAny(name string, has func(dir string) bool) bool {
	return has(name) || name != "." && name != "/" && isWithinAny(path.Dir(name), has)
}

// findIncomplete returns the roots of the trees that lacked an object which is known
// now, and adds that to their fallback.
func (f *follower) findIncomplete() (roots []*unit) {
	for _, u := range f.units {
		if !u.isFollowed {
			continue
		}
		isIncomplete := false
		for key := range u.tree.missed {
			if d, ok := f.findNearby(u, key); ok {
				if u.fallback == nil {
					u.fallback = map[object.Key]render.Document{}
				}
				u.fallback[key], isIncomplete = d, true
			}
		}
		if isIncomplete {
			roots = append(roots, u)
		}
	}
	return roots
}

// findNearby looks for an object in a unit's tree, and then in the nearest other one
// that can be in the same cluster.
func (f *follower) findNearby(u *unit, key object.Key) (found render.Document, ok bool) {
	if d, ok := u.tree.objects[key]; ok {
		return d, true
	}
	nearest := -1
	for _, other := range f.units {
		if other == u || !other.isFollowed {
			continue
		}
		d, has := other.tree.objects[key]
		if has && key.Kind == "ConfigMap" && u.tree.isUnlisted(other, d) {
			continue // its values would hide the effect of removing it from a kustomization
		}
		if n := countCommonDirs(u.entry, other.entry); has && n > nearest && !u.tree.conflictsWith(other.tree) {
			found, nearest = d, n
		}
	}
	return found, nearest >= 0
}

// isUnlisted reports whether a document of another unit lies in a kustomization of the
// tree that does not list it.
func (t *tree) isUnlisted(other *unit, d render.Document) bool {
	isDeployed := t.isRoot(other) || t.Declared[other.target.Unit]
	return !isDeployed && slices.Contains(t.listKustomizedFiles(), d.Origin.Pos.File)
}

func countCommonDirs(a, b string) (n int) {
	first, second := strings.Split(a, "/"), strings.Split(b, "/")
	for n < min(len(first), len(second)) && first[n] == second[n] {
		n++
	}
	return n
}
