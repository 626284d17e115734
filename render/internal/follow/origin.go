package follow

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
)

// bootstrapName is the namespace and name of the source that flux bootstrap creates.
const bootstrapName = "flux-system"

// revision is a Git repository as an entry point names it.
type revision struct {
	url string // empty if it is known to be this one
	// branch is set if it is not the default one, and pin for a tag or commit.
	branch, pin string
}

// origin remembers the URLs that seem to be this repository's, although no remote has them.
type origin struct{ urls sync.Map }

var urlPrefix = regexp.MustCompile(`^([a-z+]+://)?([^@/]+@)?([^:/]+)(:\d+/|:/?|/)`)

// normalizeURL reduces the HTTPS and SSH forms of an address to the same HOST/PATH.
func normalizeURL(url string) string {
	url = strings.TrimSuffix(strings.TrimRight(strings.ToLower(url), "/"), ".git")
	return urlPrefix.ReplaceAllString(url, "$3/")
}

// isOwn reports whether a URL is that of this repository. If the tree names none of the
// remotes, the clone may be a fork, and the same name is enough. A clone without remotes
// has no URL: then it is enough that a named path exists.
func (r *resolution) isOwn(url string, paths ...string) bool {
	url = normalizeURL(url)
	var remotes []string
	for _, remote := range r.tree.Remotes() {
		if !strings.HasPrefix(remote, "file:") && strings.Index(remote, ":") > 1 { // else it is a local path
			remotes = append(remotes, normalizeURL(remote))
		}
	}
	bootstrap := r.tree.objects[object.Key{Group: sourceGroup, Kind: "GitRepository", Namespace: bootstrapName, Name: bootstrapName}]
	if own := bootstrap.Origin.Value().Get("spec", "url").Text; own != "" {
		return url == normalizeURL(own) || slices.Contains(remotes, url)
	}
	if slices.Contains(remotes, url) {
		return true
	} else if len(remotes) > 0 {
		namesRemote := func(e *entry) bool {
			return slices.ContainsFunc(listSources(e.spec), func(s lang.Value) bool { return slices.Contains(remotes, normalizeURL(s.Get("repoURL").Text)) })
		}
		return slices.ContainsFunc(remotes, func(remote string) bool { return path.Base(remote) == path.Base(url) }) && !slices.ContainsFunc(r.tree.entries, namesRemote)
	}
	if _, ok := r.tree.origin.urls.Load(url); ok {
		return true
	}
	for _, other := range r.tree.entries { // so that a misspelt path is an error, whichever comes first
		for _, s := range listSources(other.spec) {
			if normalizeURL(s.Get("repoURL").Text) == url {
				paths = append(paths, s.Get("path").Text)
			}
		}
		if ref := other.spec.Get("sourceRef"); ref.Get("kind").Text == "GitRepository" && ref.Get("name").Text == r.spec.Get("sourceRef", "name").Text {
			paths = append(paths, other.spec.Get("path").Text)
		}
	}
	if slices.ContainsFunc(paths, func(name string) bool {
		inside, ok := r.mapPath(name)
		return ok && cleanPath(name) != "." && r.exists(inside)
	}) {
		r.tree.origin.urls.Store(url, true)
	}
	_, ok := r.tree.origin.urls.Load(url)
	return ok
}

// cleanPath reads a path as the controllers do: it cannot leave the repository.
func cleanPath(name string) string {
	return path.Join(".", path.Clean("/"+name))
}

// mapPath makes a path of the repository relative to the module, unless it is outside.
func (r *resolution) mapPath(name string) (string, bool) {
	return cutDir(cleanPath(name), cleanPath(r.tree.Prefix))
}

// cutDir makes a clean path relative to a directory, and reports whether it is in it.
func cutDir(name, dir string) (string, bool) {
	if dir == "." || !lang.IsWithin(dir, name) {
		return name, dir == "."
	}
	return cleanPath(name[len(dir):]), true
}

// findPath returns the file or directory of the module that an entry point names at a
// value, or reports why there is none.
func (r *resolution) findPath(from revision, name string, at lang.Value) (string, bool) {
	inside, isInside := r.mapPath(name)
	switch {
	case lang.HasUnknown(from.url + name):
		r.skip(at, "its source depends on an unknown variable", "")
	case from.url != "" && !r.isOwn(from.url, name):
		r.skip(at, "its source is another repository, "+from.url, "if that is this one, add it as a remote: git remote add NAME URL")
	case from.pin != "":
		r.skip(at, "its source is pinned to "+from.pin+", which need not be the working tree", "")
	case !isInside:
		r.skip(at, name+" is outside of the module root", "run Writ at the top of the repository")
	case r.exists(inside):
		r.paths = append(r.paths, inside)
		return inside, true
	case from.branch != "":
		r.skip(at, fmt.Sprintf("its source is the branch %s, and the working tree has no %s", from.branch, name), "")
	default:
		r.fail(at, "the path "+name+" does not exist", r.suggestPath(inside))
	}
	return "", false
}

func (r *resolution) suggestPath(name string) string {
	for !r.exists(path.Dir(name)) && name != "." {
		name = path.Dir(name)
	}
	entries, _ := fs.ReadDir(r.tree.FS, path.Dir(name)) // only for the hint
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if near := api.Nearest(path.Base(name), names); near != "" {
		return fmt.Sprintf("did you mean %q?", path.Join(path.Dir(name), near))
	}
	return "write it relative to the top of its source"
}

// nameBranch returns "" for the usual names of the default branch.
func nameBranch(name string) string {
	name = strings.TrimPrefix(name, "refs/heads/")
	if slices.Contains([]string{"main", "master", "HEAD"}, name) {
		return ""
	}
	return name
}
