package follow

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/schema"
	"github.com/writ-dev/writ/render/internal/sops"
	"github.com/writ-dev/writ/render/internal/typo"
	"github.com/writ-dev/writ/render/internal/unread"
)

// failIfMisnamed reports a missing object that the tree has under almost that name.
func (r *resolution) failIfMisnamed(want object.Key, ref lang.Value) {
	if !r.force || isTrue(ref.Get("optional")) {
		return
	}
	var hints []string
	for key := range r.tree.objects {
		switch {
		case key.Group != want.Group || key.Kind != want.Kind || key.Namespace != want.Namespace:
		case key.Group == "" && typo.TrimHash(key.Name) == want.Name:
			hints = append(hints, "its generator names it "+key.Name+": set disableNameSuffixHash, or configure a nameReference for this field")
		case key.Group == sourceGroup && typo.Resembles(want.Name, key.Name):
			hints = append(hints, fmt.Sprintf("did you mean %q?", key.Name))
		}
	}
	if len(hints) > 0 {
		r.fail(ref, want.String()+" does not exist", slices.Min(hints))
	}
}

// findMissingNamespace warns of an object that Flux would refuse: unlike kubectl, it has
// no default namespace. An admission policy may still set the targetNamespace.
func (b *build) findMissingNamespace() diag.List {
	for _, d := range b.bundle.Documents {
		k, _ := schema.Lookup(d.Object.APIVersion(), d.Object.Kind())
		isNamespaced := k.Namespaced || isFluxGroup(d.Object.Group())
		if b.entry.kind == kustomization && isNamespaced && d.Origin.Value().Get("metadata", "namespace").Text == "" {
			problem := b.entry.describe(render.CodeNoNamespace, diag.Position{}, "builds "+d.Object.Kind()+" "+d.Object.Name()+" without a namespace, which Flux refuses", "set spec.targetNamespace, or a namespace in the kustomization or the object")
			problem.Notes = []diag.Note{{Pos: d.Origin.Pos, Text: "the object"}}
			return diag.List{problem}
		}
	}
	return nil
}

// findUnentered warns of a unit of manifests that nothing deploys, below a directory that
// an Application reads without its subdirectories. A generator may still name it.
func (f *follower) findUnentered(u *unit) diag.List {
	files := f.listFiles(u)
	if f.hasGenerators || len(files) == 0 || len(unread.ListTools(f.FS, u.entry)) > 0 {
		return nil
	}
	for _, root := range f.units {
		if !root.isFollowed {
			continue
		}
		for _, b := range root.tree.builds {
			dir := path.Join(f.Dir, b.target.Entry)
			if b.target.Settings.Language == string(render.YAML) && dir != "." && lang.IsWithin(dir, u.entry) {
				return diag.List{{
					Code: unread.Code, Pos: diag.Position{File: files[0]}, Message: "is not deployed: " + b.entry.String() + " does not enter subdirectories",
					Notes: []diag.Note{{Pos: b.entry.doc.Origin.Pos, Text: "it reads " + dir}},
					Hint:  "set directory.recurse, or ignore " + unread.Code + " under lint.ignore",
				}}
			}
		}
	}
	return nil
}

// findUndecrypted reports a Secret that Flux would refuse.
func (b *build) findUndecrypted() diag.List {
	o := b.target.Settings.Overrides
	for _, d := range b.bundle.Documents {
		if o.IsFlux && !o.Decrypts && sops.HasMetadata(d.Origin.Value()) {
			problem := b.entry.describe(Code, diag.Position{}, "has no decryption, but builds the encrypted "+d.Object.Key().String(), "set spec.decryption, with provider: sops")
			problem.Notes = []diag.Note{{Pos: d.Origin.Pos, Text: "the Secret"}}
			return diag.List{problem}
		}
	}
	return nil
}

// findForeignBootstrap warns if an entry point is the bootstrap Kustomization of one
// cluster, and that of a sibling directory builds it. It is then a copy with the old path.
func findForeignBootstrap(e *entry) diag.List {
	if e.parent == nil || e.parent.key() != e.key() {
		return nil
	}
	own, other := path.Dir(e.parent.doc.Origin.Pos.File), path.Dir(e.doc.Origin.Pos.File)
	if own == other || path.Base(own) != bootstrapName || path.Base(other) != bootstrapName || path.Join(own, "../..") != path.Join(other, "../..") {
		return nil
	}
	hint := "set the path to ./" + path.Join(path.Dir(cleanPath(e.parent.spec.Get("path").Text)), path.Base(path.Dir(own)))
	return diag.List{e.parent.describe(render.CodeConflict, e.parent.spec.Get("path").Pos, "builds the directory of another cluster, whose Kustomization then replaces it", hint)}
}

// findExcludedManifests warns of the manifests that one entry point leaves out, and that
// no other deploys.
func (f *follower) findExcludedManifests() (warnings diag.List) {
	followed := slices.DeleteFunc(slices.Clone(f.units), func(u *unit) bool { return !u.isFollowed })
	for _, u := range followed {
		for _, name := range slices.Sorted(maps.Keys(u.tree.excluded)) {
			data, _ := lang.ReadSource(f.FS, name) // then it is no manifest
			if !unread.IsManifest(name, data) || slices.ContainsFunc(followed, func(other *unit) bool {
				return other.tree.covered[name] || other.tree.namesPaths() && slices.Contains(f.listFiles(other), name) && !other.tree.replacesRoot
			}) {
				continue
			}
			e := u.tree.excluded[name]
			warnings = append(warnings, diag.Diagnostic{
				Code: unread.Code, Pos: diag.Position{File: name}, Message: "is not deployed, and not checked: " + e.String() + " leaves it out",
				Notes: []diag.Note{{Pos: e.doc.Origin.Pos, Text: "its filters, or the ignore rules of its source, exclude the file"}},
				Hint:  "if that is intended, ignore " + unread.Code + " under lint.ignore",
			})
		}
	}
	return warnings
}
