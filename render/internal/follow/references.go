package follow

import (
	"bytes"
	"cmp"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/schema"
	"github.com/writ-dev/writ/render/internal/typo"
	"github.com/writ-dev/writ/render/internal/unread"
)

// codeReference is the code that package check has for references to nothing.
const codeReference = "Reference"

// reference is an object that an entry point names at a value.
type reference struct {
	key object.Key
	at  lang.Value
}

func (r *resolution) listReferences() []reference {
	all := slices.Clone(r.references)
	for _, ref := range r.spec.Get("dependsOn").Items {
		key := object.Key{Group: r.kind.group, Kind: r.kind.name, Namespace: cmp.Or(ref.Get("namespace").Text, r.namespace()), Name: ref.Get("name").Text}
		all = append(all, reference{key, ref})
	}
	return all
}

// checkReferences adds to warnings the references whose target the repository has, but
// not where Flux looks for it. An earlier warning about one becomes a note.
func (t *tree) checkReferences(warnings, orderErrors diag.List) diag.List {
	if !t.isRoot(t.root) {
		return warnings
	}

	problems := slices.Concat(t.errors, orderErrors)
	listUndeployed := sync.OnceValue(t.listUndeployed)
	for _, r := range t.resolved {
		if r.kind != kustomization && r.kind != helmRelease {
			continue
		}
		for _, ref := range r.listReferences() {
			isAbout := func(d diag.Diagnostic) bool { return d.Pos == ref.at.Pos && d.Object == r.String() }
			if isTrue(ref.at.Get("optional")) || t.mayExist(ref.key) || slices.ContainsFunc(problems, isAbout) {
				continue
			}
			w, ok := r.explainReference(ref, listUndeployed())
			if !ok {
				continue
			}

			if i := slices.IndexFunc(warnings, isAbout); i >= 0 {
				if ref.key.Group != r.kind.group { // it says what is not checked
					w.Notes = append(w.Notes, diag.Note{Text: warnings[i].Message})
				}
				warnings = slices.Delete(warnings, i, i+1)
			}
			warnings = append(warnings, w)
		}
	}
	return warnings
}

func (r *resolution) explainReference(ref reference, undeployed []lang.Value) (diag.Diagnostic, bool) {
	w := r.describe(codeReference, ref.at.Pos, "needs "+ref.key.String()+", which nothing in the repository deploys", "")
	for _, v := range undeployed {
		metadata := v.Get("metadata")
		isInNamespace := cmp.Or(metadata.Get("namespace").Text, ref.key.Namespace) == ref.key.Namespace
		// Secrets are often applied by hand, from a template.
		isManual := ref.key.Kind == "Secret" && v.Get("sops").Kind == lang.Null
		if v.Get("kind").Text == ref.key.Kind && metadata.Get("name").Text == ref.key.Name && isInNamespace && !isManual {
			w.Notes = []diag.Note{{Pos: v.Pos, Text: "no deployed kustomization lists this definition"}}
			w.Hint = "list " + v.Pos.File + " or its directory in a kustomization, or remove the reference"
			return w, true
		}
	}
	if _, ok := r.tree.findNearby(r.tree.root, ref.key); ok {
		return w, false
	}

	others := maps.Clone(r.tree.objects)
	delete(others, r.doc.Object.Key())
	ok := suggestObject(&w, ref.key, others)
	return w, ok
}

// mayExist reports whether an object is deployed to the same cluster, or an operator may
// create it.
func (t *tree) mayExist(key object.Key) bool {
	if _, ok := t.objects[key]; ok || key.Name == bootstrapName || lang.HasUnknown(key.String()) {
		return true
	}
	for _, u := range t.units {
		if u.isFollowed && !u.tree.objects[key].Object.IsZero() && t.isRoot(u) && !t.conflictsWith(u.tree) {
			return true
		}
	}
	if key.Group != "" {
		return false
	}

	// An ExternalSecret or a policy names what it creates. Replicators use annotations.
	quoted := []byte(strconv.Quote(key.Name))
	for other, d := range t.objects {
		mayBeCopied := other.Kind == key.Kind && other.Name == key.Name && len(d.Origin.Value().Get("metadata", "annotations").Fields) > 0
		if mayBeCopied || isForOperator(d) && bytes.Contains(d.Object.JSON(), quoted) {
			return true
		}
	}
	return false
}

func isFluxGroup(group string) bool { return strings.HasSuffix(group, ".toolkit.fluxcd.io") }

// isForOperator reports whether a document is a custom resource other than Flux's.
func isForOperator(d render.Document) bool {
	_, isBuiltIn := schema.Lookup(d.Object.APIVersion(), d.Object.Kind())
	return !isBuiltIn && !isFluxGroup(d.Object.Group())
}

// suggestObject gives a warning the candidate that was most likely meant, if there is one.
func suggestObject(w *diag.Diagnostic, want object.Key, candidates map[object.Key]render.Document) bool {
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(candidates)), func(k object.Key) bool { return k.Group != want.Group })
	slices.SortFunc(keys, func(a, b object.Key) int {
		return cmp.Or(len(b.Name)-len(a.Name), strings.Compare(a.String(), b.String()))
	})

	for _, suggest := range []func(want, have object.Key) string{suggestPlace, suggestName} {
		for _, key := range keys {
			if hint := suggest(want, key); hint != "" {
				w.Hint = hint
				w.Notes = append(w.Notes, diag.Note{Pos: candidates[key].Origin.Pos, Text: key.String()})
				return true
			}
		}
	}
	return false
}

func suggestPlace(want, have object.Key) string {
	switch {
	case have.Name != want.Name:
	case have.Kind == want.Kind && want.Group == "":
		return "it is in the namespace " + have.Namespace + ": deploy it to " + want.Namespace
	case have.Kind == want.Kind:
		return "set namespace: " + have.Namespace
	case have.Namespace == want.Namespace && want.Group != "":
		return "did you mean the " + have.Kind + " of that name?"
	}
	return ""
}

func suggestName(want, have object.Key) string {
	if have.Kind != want.Kind || have.Namespace != want.Namespace {
		return ""
	}

	extends := func(long, short string) bool {
		return strings.HasSuffix(long, "-"+short) || strings.HasPrefix(long, short+"-")
	}
	differsByAffix := isFluxGroup(want.Group) && (extends(have.Name, want.Name) || extends(want.Name, have.Name))
	if differsByAffix || typo.Resembles(want.Name, have.Name) {
		return api.DidYouMean(have.Name)
	}
	return ""
}

// listUndeployed returns the documents that no root reads: those below the tree's
// kustomizations, and Flux's objects in the units that nothing deploys.
func (t *tree) listUndeployed() (documents []lang.Value) {
	if !t.Replace || t.hasGenerators { // something unknown may deploy them
		return nil
	}

	isRead := map[string]bool{}
	var unused []lang.Value
	for _, u := range t.units {
		switch {
		case !u.isFollowed || u.bundle == nil:
		case t.isRoot(u) || t.Declared[u.target.Unit]:
			maps.Copy(isRead, u.tree.covered)
			for _, r := range u.bundle.Reads {
				isRead[r.File] = true
			}
		default:
			for _, d := range u.bundle.Documents {
				if isFluxGroup(d.Object.Group()) {
					unused = append(unused, d.Origin.Value())
				}
			}
		}
	}

	for _, name := range t.listKustomizedFiles() {
		if !isRead[name] {
			data, _ := lang.ReadSource(t.FS, name) // then it defines nothing
			parsed, _ := yaml.Parse(name, data)
			documents = append(documents, parsed...)
		}
	}
	return append(documents, slices.DeleteFunc(unused, func(v lang.Value) bool { return isRead[v.Pos.File] })...)
}

// listKustomizedFiles returns the YAML files beside the tree's kustomization files, and
// one level below.
func (t *tree) listKustomizedFiles() (names []string) {
	for file := range t.covered {
		if !unread.IsKustomizationName(path.Base(file)) {
			continue
		}
		for _, pattern := range []string{"*.y*ml", "*/*.y*ml"} {
			matches, _ := fs.Glob(t.FS, path.Join(path.Dir(file), pattern)) // only for a warning
			names = append(names, matches...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
