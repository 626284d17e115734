package follow

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/why"
)

// Limits of one tree.
const (
	maxDepth   = 16
	maxEntries = 5000
)

// tree is a unit and what its entry points build.
type tree struct {
	*follower
	root *unit
	name string
	// replacesRoot means that an entry point of the root builds the root, as after
	// flux bootstrap.
	replacesRoot bool

	entries  []*entry
	seen     map[entryKey]*entry
	resolved []*resolution
	builds   []*build
	objects  map[object.Key]render.Document // the first of each key
	// missed has the objects that were looked up in vain.
	missed map[object.Key]bool
	// covered has the files that builds have read, and skipped the directories that
	// cannot be built.
	covered, skipped map[string]bool
	// excluded has the entry point that leaves out each of some files.
	excluded map[string]*entry
	// optedOut has the files that ask Argo CD to skip them.
	optedOut map[string]bool
	// apis caches listAPIs for a number of objects.
	apis   []string
	apisOf int
	// hasDigestTracking caches tracksDigests.
	hasDigestTracking *bool
	findings
}

// findings are what following has to report besides builds.
type findings struct {
	errors, warnings diag.List
	accounted        []string
	charts           []lockfile.Use
	// read has the files that following reads itself; see Result.Read.
	read []string
	// isPartial means that a generator was not followed, and usesClusters that one
	// depends on the cluster Secrets.
	isPartial, usesClusters bool
}

// build is one program that an entry point names.
type build struct {
	entry  *entry
	target render.Target
	// source, unless nil, tells which files the controller can see.
	source *source
	// sourceIndex is its place among the sources of an Application.
	sourceIndex int
	// isUnrestricted, unless nil, reports whether Argo CD lifts kustomize's load restrictions.
	isUnrestricted func() bool
	// plugin is nil for most builds.
	plugin *unknownPlugin
	// lacks names the inputs that are not in the repository, and may make it fail.
	lacks    []string
	bundle   *render.Bundle
	problems diag.List
	// errors are the problems that were reported as errors.
	errors diag.List
}

func (f *follower) newTree(u *unit) *tree {
	return &tree{
		follower: f, root: u, name: u.target.Unit, seen: map[entryKey]*entry{}, objects: map[object.Key]render.Document{},
		missed: map[object.Key]bool{}, covered: map[string]bool{}, skipped: map[string]bool{}, optedOut: map[string]bool{}, excluded: map[string]*entry{},
	}
}

// hasPaths reports whether an entry point may itself name directories with entry points.
func (e *entry) hasPaths() bool { return e.kind != helmRelease && e.kind != applicationSet }

// listNamedPaths returns the entries of what the root's own entry points build.
func (t *tree) listNamedPaths() (paths []string) {
	for _, e := range t.addDocuments(t.root.bundle, nil) {
		if e.hasPaths() {
			paths = append(paths, t.resolve(e, true).paths...)
		}
	}
	return paths
}

// buildTree follows a unit's entry points, and those in what they build.
func (f *follower) buildTree(ctx context.Context, u *unit) error {
	t := f.newTree(u)
	queue := t.addDocuments(u.bundle, nil)
	// An entry point that builds its own file goes first: it may change its siblings.
	for _, e := range queue {
		if !e.hasPaths() || !slices.ContainsFunc(t.resolve(e, true).paths, func(dir string) bool { return lang.IsWithin(dir, e.doc.Origin.Pos.File) }) {
			continue
		}
		self := f.newTree(u)
		self.addDocuments(u.bundle, nil)
		r := self.resolve(e, true)
		self.entries, self.seen, self.objects = []*entry{e}, map[entryKey]*entry{e.key(): e}, map[object.Key]render.Document{}
		next, err := self.runBuilds(ctx, []*resolution{r})
		if err != nil {
			return err
		}
		if len(self.builds) > 0 && self.covers(u) && self.covered[e.doc.Origin.Pos.File] {
			t, queue, self.replacesRoot = self, next, true
			t.name = cmp.Or(t.builds[0].target.Entry, t.name)
			break
		}
	}
	for len(queue) > 0 {
		var ready []*resolution
		ready, queue = t.resolveNext(queue)
		next, err := t.runBuilds(ctx, ready)
		if err != nil {
			return err
		}
		queue = append(queue, next...)
	}
	u.tree = t
	return nil
}

// resolveNext resolves the entry points whose references exist. If there is none, it
// gives up waiting. HelmReleases come last, when the cluster's APIs are known.
func (t *tree) resolveNext(queue []*entry) (ready []*resolution, rest []*entry) {
	for _, pass := range []struct{ force, charts bool }{{false, false}, {true, false}, {true, true}} {
		rest = nil
		for _, e := range queue {
			if e.kind == helmRelease && !pass.charts {
				rest = append(rest, e)
			} else if r := t.resolve(e, pass.force); r.isWaiting {
				rest = append(rest, e)
			} else {
				ready = append(ready, r)
			}
		}
		if len(ready) > 0 {
			break
		}
	}
	return ready, rest
}

// runBuilds renders what entry points name, and returns the new entry points.
func (t *tree) runBuilds(ctx context.Context, resolved []*resolution) (next []*entry, _ error) {
	t.resolved = append(t.resolved, resolved...)

	var builds []*build
	for _, r := range resolved {
		builds = append(builds, r.builds...)
		t.errors, t.warnings = append(t.errors, r.errors...), append(t.warnings, r.warnings...)
		t.accounted, t.charts = slices.Concat(t.accounted, r.accounted, r.skipped), append(t.charts, r.charts...)
		t.isPartial = t.isPartial || r.isPartial
		t.usesClusters = t.usesClusters || r.usesClusters
		for _, dir := range r.skipped {
			t.skipped[dir] = true
		}
		for _, name := range r.excluded {
			t.excluded[name] = r.entry
		}
		for _, key := range r.missed {
			t.missed[key] = true
		}
	}

	err := forEach(ctx, builds, t.renderBuild)
	for _, r := range resolved {
		r.dropOverridden()
		if r.isBuilt() {
			t.read = append(t.read, r.read...)
		}
	}

	for _, b := range builds {
		t.reportPlugin(b)
		t.reportProblems(b, slices.Concat(b.problems, b.takeUndefinedVariables()))
		if b.bundle == nil {
			outline, _ := new(frontend.Outliner).Outline(b.target.Options(t.FS, t.Dir, nil)) // it lists what it can
			for _, name := range append(outline.Files, path.Join(t.Dir, b.target.Entry)) {
				t.covered[name] = true
			}
			t.accounted = append(t.accounted, slices.DeleteFunc(outline.Files, func(name string) bool { return name == "." })...)
			continue
		}
		for _, r := range b.bundle.Reads {
			t.covered[r.File] = true
		}
		t.errors = slices.Concat(t.errors, b.source.findExcluded(b), b.findUndecrypted())
		t.warnings = append(t.warnings, b.findMissingNamespace()...)
		t.builds = append(t.builds, b)
		next = append(next, t.addDocuments(b.bundle, b.entry)...)
	}
	return next, err
}

// isBuilt reports whether the builds show the effect of the files that were read for them.
func (r *resolution) isBuilt() bool {
	hasFailed := len(r.errors) > 0 || slices.ContainsFunc(r.builds, func(b *build) bool { return len(b.problems) > 0 })
	return !hasFailed && len(r.skipped) == 0 && (len(r.builds) > 0 || r.kind == applicationSet)
}

// reportProblems records the errors of a build, or a warning if their likely cause is
// an input that is not in the repository.
func (t *tree) reportProblems(b *build, problems diag.List) {
	for _, d := range problems {
		if d.Pos.File == "" || lang.IsWithin(lockfile.ChartDir, d.Pos.File) {
			d.Pos = b.entry.doc.Origin.Pos
		}
		switch {
		case d.Code == lang.CodeNotFollowed:
			t.warnings = append(t.warnings, d)
		case len(b.lacks) > 0 && b.bundle == nil && d.Code == codeToolFailed:
			w := b.entry.describe(lang.CodeNotFollowed, b.entry.doc.Origin.Pos, "the chart is not checked: it cannot be rendered without "+b.lacks[0], "")
			w.Notes = []diag.Note{{Pos: d.Pos, Text: d.Message}}
			t.warnings = append(t.warnings, w)
		case d.Pos == b.entry.doc.Origin.Pos:
			d.Object = cmp.Or(d.Object, b.entry.String())
			b.errors = append(b.errors, d)
		default:
			d.Notes = append(slices.Clip(d.Notes), diag.Note{Pos: b.entry.doc.Origin.Pos, Text: "built for " + b.entry.String()})
			b.errors = append(b.errors, d)
		}
	}
	t.errors = append(t.errors, b.errors...)
}

// addDocuments indexes what parent builds, and returns the new entry points in it.
func (t *tree) addDocuments(b *render.Bundle, parent *entry) (added []*entry) {
	if b == nil {
		return nil
	}
	for _, d := range b.Documents {
		key := d.Object.Key()
		key.Namespace = cmp.Or(key.Namespace, "default")
		if _, ok := t.objects[key]; !ok {
			t.objects[key] = d
		}
		e := newEntry(d, parent)
		if e == nil {
			continue
		}
		t.warnings = append(t.warnings, findForeignBootstrap(e)...)
		if problem, ok := t.findRecursion(e); ok {
			t.errors = append(t.errors, problem)
		} else if t.seen[e.key()] == nil {
			t.seen[e.key()], t.entries, added = e, append(t.entries, e), append(added, e)
		}
	}
	return added
}

// covers reports whether the tree's builds have taken the place of a unit.
func (t *tree) covers(u *unit) bool {
	if isWithinAny(u.entry, func(dir string) bool { return t.skipped[dir] }) {
		return true
	}
	files := t.listFiles(u)
	return len(files) > 0 && !slices.ContainsFunc(files, func(name string) bool { return !t.covered[name] && t.excluded[name] == nil && !t.optedOut[name] })
}

// namesPaths reports whether the tree is deployed by more than HelmReleases, which need
// something else to deploy them.
func (t *tree) namesPaths() bool {
	return slices.ContainsFunc(t.entries, func(e *entry) bool { return e.kind != helmRelease })
}

// conflictsWith reports whether two trees define an object differently.
func (t *tree) conflictsWith(other *tree) bool {
	for key, d := range t.objects {
		if o, ok := other.objects[key]; ok && !bytes.Equal(d.Object.JSON(), o.Object.JSON()) {
			return true
		}
	}
	return false
}

// nameBuilds returns the builds with their units. One that conflicts with an earlier
// build of its cluster becomes a unit of its own, so that both are checked.
func (t *tree) nameBuilds() (all []why.Rendering) {
	type placed struct {
		cluster string
		key     object.Key
	}
	first, builders := map[placed]render.Document{}, map[placed]string{}
	if t.root.bundle != nil && !t.replacesRoot {
		for _, d := range t.root.bundle.Documents {
			first[placed{"", d.Object.Key()}] = d
		}
	}
	for _, b := range t.builds {
		r := why.Rendering{Target: b.target, Bundle: new(*b.bundle)}
		r.Bundle.Warnings = b.listWarnings()
		r.Target.Unit, r.Target.Of, r.Target.Environment = t.name, t.root.target.Of, t.root.target.Environment
		label := cmp.Or(t.name, t.root.target.Entry, ".")
		if b.entry.cluster != "" {
			label += "@" + b.entry.cluster
			r.Target.Unit = label
		}
		for _, d := range b.bundle.Documents {
			at := placed{b.entry.cluster, d.Object.Key()}
			if other, ok := first[at]; !ok {
				first[at], builders[at] = d, ", built for "+b.entry.String()
			} else if !bytes.Equal(d.Object.JSON(), other.Object.JSON()) {
				r.Target.Unit = fmt.Sprintf("%s (%s)", label, b.entry)
				t.warnings = append(t.warnings, diag.Diagnostic{
					Code: render.CodeConflict, Pos: d.Origin.Pos, Object: d.Object.Key().String(),
					Message: "is deployed twice with different content, so the controllers overwrite each other",
					Notes:   []diag.Note{{Pos: b.entry.doc.Origin.Pos, Text: "built for " + b.entry.String()}, {Pos: other.Origin.Pos, Text: "the other definition" + builders[at]}},
					Hint:    "deploy it from one place",
				})
			}
		}
		all = append(all, r)
	}
	return all
}

// listWarnings leaves out what a downloaded chart drops from its own output, which its
// users cannot change.
func (b *build) listWarnings() diag.List {
	return slices.DeleteFunc(slices.Clone(b.bundle.Warnings), func(d diag.Diagnostic) bool {
		return d.Code == lang.CodeDropped && d.Object != "" && b.target.Settings.Language == string(render.Helm) && d.Pos == b.entry.doc.Origin.Pos
	})
}
