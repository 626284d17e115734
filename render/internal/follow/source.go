package follow

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/gobwas/glob"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
)

// source is what a Flux source shows of a Git repository.
type source struct {
	revision
	follower *follower
	name     string
	// ignore replaces Flux's default patterns.
	ignore string
	// isPublished means that it is an artifact of some directory of the repository. top
	// is that directory, once findIn has guessed it.
	isPublished bool
	top         string
	// layout and copies are those of a generated artifact. Without any rule, the source
	// has everything.
	layout layout
	copies []copyRule
	// sparse, unless empty, has the only directories of the repository that are checked out.
	sparse []string
	// submodules are the directories of the module that stay empty, and unavailable the
	// paths that are filled from repositories which Writ cannot read.
	submodules, unavailable []string
	// read has the files that have decided so far what the artifact contains.
	read []string
}

// layout says that the directory from, below the top of a source, is the directory to of
// an artifact. The zero value is for a source that is not generated.
type layout struct{ from, to string }

// newLayout returns the outermost directories that a copy rule keeps the layout of.
func newLayout(from, to string) layout {
	l := layout{cleanPath(from), cleanPath(to)}
	for l.to != "." && path.Base(l.from) == path.Base(l.to) {
		l = layout{path.Dir(l.from), path.Dir(l.to)}
	}
	return l
}

// mapPath returns the path in the source of one in the artifact, if it has one.
func (l layout) mapPath(name string) (string, bool) {
	if l == (layout{}) {
		return name, true
	}
	rest, ok := cutDir(cleanPath(name), l.to)
	return path.Join(l.from, rest), ok
}

type copyRule struct {
	from    *glob.Pattern
	exclude []*glob.Pattern
}

func (c copyRule) matches(name string) bool {
	return c.from.Match(name) && !slices.ContainsFunc(c.exclude, func(g *glob.Pattern) bool { return g.Match(name) })
}

// findSource resolves a sourceRef, or reports why it cannot be followed.
func (r *resolution) findSource(ref lang.Value, namespace string) (*source, bool) {
	key := object.Key{Group: sourceGroup, Kind: ref.Get("kind").Text, Namespace: cmp.Or(ref.Get("namespace").Text, namespace), Name: ref.Get("name").Text}
	s := &source{follower: r.tree.follower, name: key.String()}
	_, isDefined := r.tree.objects[key]
	switch {
	case key.Name == "":
		r.skip(ref, "it names no source", "set sourceRef")
		return nil, false
	case key.Kind == "ExternalArtifact":
		return r.findArtifact(key, ref)
	case r.isBootstrapSource(key) && (!isDefined || key.Kind != "GitRepository"):
		s.isPublished = key.Kind != "GitRepository"
		if s.isPublished {
			s.ignore = r.tree.objects[key].Origin.Value().Get("spec", "ignore").Text
		}
		return s, true
	}
	d, ok := r.find(key, ref)
	spec := d.Origin.Value().Get("spec")
	switch {
	case !ok:
		r.skip(ref, "its source "+key.String()+" is not in the repository", "")
	case key.Kind != "GitRepository":
		r.skip(ref, fmt.Sprintf("its source is the %s %s", key.Kind, cmp.Or(spec.Get("url").Text, spec.Get("bucketName").Text)), "")
	default:
		at := spec.Get("ref")
		s.ignore, s.branch = spec.Get("ignore").Text, nameBranch(at.Get("branch").Text)
		s.pin = cmp.Or(at.Get("commit").Text, at.Get("semver").Text, at.Get("tag").Text)
		if name := at.Get("name").Text; strings.HasPrefix(name, "refs/heads/") {
			s.branch = nameBranch(name)
			s.pin = at.Get("commit").Text // the name takes precedence over tags
		} else {
			s.pin = cmp.Or(s.pin, name)
		}
		if key.Name == bootstrapName { // whatever it follows, that is what the clusters run
			s.branch, s.pin = "", ""
		} else {
			s.url = spec.Get("url").Text
		}
		r.reportFields(gitRepository, spec)
		r.readCheckout(s, spec)
		return s, true
	}
	return nil, false
}

// isBootstrapSource reports whether flux bootstrap or a FluxInstance creates a source.
func (r *resolution) isBootstrapSource(key object.Key) bool {
	if key.Name == bootstrapName {
		return true
	}

	// The operator accepts only this name.
	instance := r.tree.objects[object.Key{Group: operatorGroup, Kind: fluxInstance.name, Namespace: key.Namespace, Name: "flux"}]
	sync := instance.Origin.Value().Get("spec", "sync")
	return key.Kind != "" && sync.Get("kind").Text == key.Kind && cmp.Or(sync.Get("name").Text, key.Namespace) == key.Name
}

// findArtifact resolves an ExternalArtifact through the ArtifactGenerator that makes it.
func (r *resolution) findArtifact(key object.Key, ref lang.Value) (*source, bool) {
	generators := slices.DeleteFunc(slices.Collect(maps.Keys(r.tree.objects)), func(k object.Key) bool {
		return k.Kind != "ArtifactGenerator" || k.Namespace != key.Namespace
	})
	slices.SortFunc(generators, func(a, b object.Key) int { return strings.Compare(a.Name, b.Name) })
	for _, k := range generators {
		spec := r.tree.objects[k].Origin.Value().Get("spec")
		for _, artifact := range spec.Get("artifacts").Items {
			if artifact.Get("name").Text == key.Name {
				r.reportFields(artifactGenerator, spec)
				return r.readArtifact(key, spec.Get("sources"), artifact)
			}
		}
	}
	r.isWaiting = !r.force
	r.skip(ref, "no ArtifactGenerator in the repository makes its source "+key.String(), "")
	return nil, false
}

// readArtifact follows an artifact that keeps the layout of one Git repository.
func (r *resolution) readArtifact(key object.Key, sources, artifact lang.Value) (*source, bool) {
	var alias string
	var l layout
	var copies []copyRule
	for i, rule := range artifact.Get("copy").Items {
		name, from, _ := strings.Cut(strings.TrimPrefix(rule.Get("from").Text, "@"), "/")
		to := strings.TrimPrefix(rule.Get("to").Text, "@artifact/")
		fixed := from
		if at := strings.IndexAny(from, "*?[{"); at >= 0 {
			fixed, _ = path.Split(from[:at])
		} else if to == "" || strings.HasSuffix(to, "/") {
			to += path.Base(from)
		}
		c, err := newCopyRule(from, listTexts(rule.Get("exclude")))
		if err != nil || i > 0 && (name != alias || newLayout(fixed, to) != l) || rule.Get("strategy").Text == "Extract" {
			r.skip(rule, "its source "+key.String()+" rearranges files or combines repositories", "")
			return nil, false
		}
		alias, l, copies = name, newLayout(fixed, to), append(copies, c)
	}
	at := slices.IndexFunc(sources.Items, func(s lang.Value) bool { return s.Get("alias").Text == alias })
	if at < 0 || sources.Items[at].Get("kind").Text == key.Kind {
		r.skip(artifact, "its source "+key.String()+" copies from no Git repository", "")
		return nil, false
	}
	s, ok := r.findSource(sources.Items[at], key.Namespace)
	if ok {
		s.name, s.layout, s.copies = key.String(), l, copies
	}
	return s, ok
}

func newCopyRule(from string, exclude []string) (c copyRule, err error) {
	compile := func(pattern string) *glob.Pattern {
		// "**/" also matches no directory, and a directory stands for its content.
		g, problem := glob.Compile(strings.ReplaceAll(strings.TrimSuffix(pattern, "/"), "**/", "{**/,}")+"{,/**}", '/')
		err = cmp.Or(err, problem)
		return g
	}
	c.from = compile(from)
	for _, pattern := range exclude {
		c.exclude = append(c.exclude, compile("**/"+pattern))
	}
	return c, err
}

// findIn is findPath for a path of a source.
func (r *resolution) findIn(s *source, at lang.Value) (string, bool) {
	name, ok := s.layout.mapPath(at.Text)
	if !ok {
		r.skip(at, "its source "+s.name+" has files only below "+s.layout.to, "")
		return "", false
	}
	if !s.isPublished {
		return r.findInCheckout(s, name, at)
	}
	// The artifact most likely holds the entry point too.
	s.top = "."
	for dir := range strings.SplitSeq(path.Join(r.tree.Prefix, r.doc.Origin.Pos.File), "/") {
		if inside, ok := r.mapPath(path.Join(s.top, cleanPath(name))); ok && r.exists(inside) {
			return r.findPath(s.revision, path.Join(s.top, cleanPath(name)), at)
		}
		s.top = path.Join(s.top, dir)
	}
	r.skip(at, "its source "+s.name+" is an artifact, and no directory above it has "+name, "")
	return "", false
}

// listResources returns what Flux lists in the kustomization that it generates for a
// directory: all YAML files, and the directories that have a kustomization. It also
// returns the YAML files that the source ignores.
func (s *source) listResources(dir string) (names, excluded []string, err error) {
	err = fs.WalkDir(s.follower.FS, dir, func(name string, d fs.DirEntry, err error) error {
		switch ext := path.Ext(name); {
		case err != nil:
			return err
		case d.IsDir() && d.Name() == ".git":
			return fs.SkipDir
		case d.IsDir():
			file := findKustomizationFile(s.follower.FS, name)
			if file == "" || !s.has(file) {
				return nil
			}
			if name != dir {
				names = append(names, name)
			}
			return fs.SkipDir
		case ext != ".yaml" && ext != ".yml":
		case d.Type().IsRegular() && s.has(name):
			names = append(names, name)
		case len(s.copies) == 0: // the other artifacts have the rest
			excluded = append(excluded, name)
		}
		return nil
	})
	return names, excluded, err
}
