package tool

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// imageEntry is an item of a kustomization's images.
type imageEntry struct {
	name, newName string // newName is name if the entry keeps it
	pos           diag.Position
	isOptional    bool // it is a component's
}

func (s *sources) recordImages(k lang.Value) {
	for _, image := range k.Get("images").Items {
		name := image.Get("name")
		s.images = append(s.images, imageEntry{name.Text, cmp.Or(image.Get("newName").Text, name.Text), cmp.Or(name.Pos, image.Pos), k.Get("kind").Text == "Component"})
	}
	for _, field := range []string{"configurations", "replacements", "vars", "transformers", "generators"} {
		s.hasCustomImages = s.hasCustomImages || len(k.Get(field).Items) > 0
	}
}

// hasImage reports whether one of some images has a name, which is a regular expression.
func hasImage(images []string, name string) bool {
	r, err := regexp.Compile("^" + name + "(:[^/]*)?(@.*)?$")
	return err != nil || slices.ContainsFunc(images, r.MatchString)
}

// listImages returns the texts in documents that kustomize may treat as images.
func (s *sources) listImages(documents []lang.Value) (images []string) {
	for _, d := range documents {
		for _, v := range d.All() {
			for _, f := range v.Fields {
				if f.Value.Kind == lang.String && (s.hasCustomImages || f.Name == "image" || f.Name == "reference") {
					images = append(images, f.Value.Text)
				}
			}
		}
	}
	return images
}

// warnOfUnusedImages reports the entries under images that match no image.
func (b *builder) warnOfUnusedImages(output []lang.Value) {
	if len(b.images) == 0 {
		return
	}
	inputs := slices.Clone(b.resources)
	for _, p := range b.patches {
		inputs = append(inputs, p.content)
	}
	built := b.listImages(output)
	seen := append(b.listImages(inputs), built...)
	for i, e := range b.images {
		isUsed := hasImage(seen, e.name) || b.hasCustomImages && hasImage(built, e.newName)
		hint := "write the image's name as in the resources, with its registry, or remove the entry"
		renamed := slices.IndexFunc(b.images[:i], func(o imageEntry) bool { return o.name == e.name && o.newName != e.name })
		isRenamedLater := slices.ContainsFunc(b.images[i+1:], func(o imageEntry) bool { return hasImage([]string{e.newName}, o.name) })
		if isUsed && renamed >= 0 && !isRenamedLater && !hasImage(built, e.newName) {
			isUsed, hint = false, "use the name that an earlier entry gives it: "+b.images[renamed].newName
		}
		if isUsed {
			seen = append(seen, e.newName)
		} else if !e.isOptional {
			b.reader.Warn(diag.Diagnostic{
				Code: lang.CodeDropped, Cause: diag.NoEffect, Pos: e.pos,
				Message: "the image is not changed: no image is named " + e.name, Hint: hint,
			})
		}
	}
}
