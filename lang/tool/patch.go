package tool

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// patchTarget selects the resources of a patch.
type patchTarget struct{ lang.Value }

// targetFields are regular expressions, and then selectors.
var targetFields = []string{"group", "version", "kind", "name", "namespace", "labelSelector", "annotationSelector"}

// recordPatches keeps the patches of a kustomization as sources of fields, and their
// targets for warnOfUnusedPatches. That skips components, which may offer patches that
// only some users need.
func (b *builder) recordPatches(file string, kustomization lang.Value) {
	for _, p := range kustomization.Get("patchesStrategicMerge").Items {
		if name := path.Join(path.Dir(file), p.Text); b.copied[name] {
			p = b.readText(name)
		}
		b.addPatch(p, nil)
	}
	for _, p := range slices.Concat(kustomization.Get("patches").Items, kustomization.Get("patchesJson6902").Items) {
		text := p.Get("patch")
		if name := path.Join(path.Dir(file), p.Get("path").Text); b.copied[name] {
			text = b.readText(name)
		}
		v, hasTarget := p.Field("target")
		if !hasTarget || v.Kind != lang.Object {
			b.addPatch(text, nil)
			continue
		}
		target := patchTarget{v}
		b.addPatch(text, &target)
		if kustomization.Get("kind").Text != "Component" {
			b.targets = append(b.targets, target)
		}
	}
}

// warnOfUnusedPatches reports the targets and images that select nothing at any stage of the build.
func (b *builder) warnOfUnusedPatches(output []lang.Value) {
	if b.hasPlaceholder || len(b.omitted) > 0 || b.lacksSubdirectory(b.request.Dir) {
		return
	}
	b.warnOfUnusedImages(output)
	for _, t := range b.targets {
		selects := func(v lang.Value) bool { return b.maySelect(t, v) }
		if !slices.ContainsFunc(output, selects) && !slices.ContainsFunc(b.resources, selects) && !slices.ContainsFunc(b.generated, selects) {
			b.reader.Warn(diag.Diagnostic{
				Code: lang.CodeDropped, Cause: diag.NoEffect, Pos: t.Pos,
				Message: "the patch is not applied: no resource matches " + t.String(),
				Hint:    "correct the target, or remove the patch",
			})
		}
	}
}

// maySelect reports whether a target selects a resource, as it is or with the names,
// namespaces and labels that the kustomizations set.
func (s *sources) maySelect(t patchTarget, resource lang.Value) bool {
	matches := func(field string, texts ...string) bool {
		pattern := t.Get(field).Text
		if pattern == "" {
			return true
		}
		r, err := regexp.Compile("^(?:" + pattern + ")$")
		return err != nil || slices.ContainsFunc(texts, r.MatchString)
	}
	group, version := path.Split(cmp.Or(resource.Get("apiVersion").Text, "v1"))
	if !matches("kind", resource.Get("kind").Text) || !matches("group", strings.TrimSuffix(group, "/")) || !matches("version", version) {
		return false
	}
	metadata := resource.Get("metadata")
	namespaces := []string{cmp.Or(metadata.Get("namespace").Text, "default")}
	for _, x := range s.settings {
		if x.field == "namespace" {
			namespaces = append(namespaces, x.value.Text)
		}
	}
	return s.hasTransformers || matches("name", s.listNames(getName(resource))...) && matches("namespace", namespaces...) &&
		s.mayMatchSelector(t.Get("labelSelector").Text, metadata.Get("labels")) &&
		s.mayMatchSelector(t.Get("annotationSelector").Text, metadata.Get("annotations"))
}

// maxNames bounds the combinations of prefixes and suffixes that are tried.
const maxNames = 256

// listNames returns the names that a resource may get from the kustomizations.
func (s *sources) listNames(name string) []string {
	names := []string{name}
	for _, affix := range s.affixes {
		for _, name := range names[:min(len(names), maxNames)] {
			names = append(names, affix[0]+name+affix[1])
		}
	}
	return names
}

func (s *sources) mayMatchSelector(text string, own lang.Value) bool {
	selector, err := labels.Parse(text)
	if err != nil { // kustomize reports it
		return true
	}
	set := labels.Set{}
	for _, f := range own.Fields {
		set[f.Name] = f.Value.Text
	}
	isSelected := selector.Matches(set)
	for _, x := range s.settings {
		set[x.field] = x.value.Text
		isSelected = isSelected || selector.Matches(set)
	}
	return isSelected
}

func (t patchTarget) String() string {
	var parts []string
	for _, name := range targetFields {
		if text := t.Get(name).Text; text != "" {
			parts = append(parts, name+" "+text)
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "its target")
}
