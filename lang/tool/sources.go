package tool

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
)

// sources are the texts that a kustomization's output is made of. kustomize reports no
// positions, so each field of the output gets that of the last source with its value.
type sources struct {
	// resources are the documents of the files listed under resources, and generated
	// has an outline of each generated ConfigMap and Secret.
	resources, generated []lang.Value
	patches              []patch // in the order of application
	// settings are the values that kustomizations set everywhere, such as an image tag.
	settings []setting
	// affixes are the name prefixes and suffixes, in the order of application.
	affixes [][2]string
	// hasTransformers means that names and labels may also change in other ways.
	hasTransformers bool
	images          []imageEntry // in the order of application
	// hasCustomImages means that any field may hold an image, or be copied to one.
	hasCustomImages bool
}

// patch is a strategic merge patch, or the effect of one operation of a JSON patch.
type patch struct {
	content lang.Value
	target  *patchTarget // nil if content names its resource
}

// setting is a value for the fields of one name.
type setting struct {
	field string
	value lang.Value
}

func (s *sources) addResources(documents []lang.Value) {
	for _, d := range documents {
		if items := d.Get("items").Items; strings.HasSuffix(d.Get("kind").Text, "List") && len(items) > 0 {
			s.addResources(items)
		} else {
			s.resources = append(s.resources, d)
		}
	}
}

// readText returns a copied file as a string.
func (b *builder) readText(name string) lang.Value {
	data, _ := b.reader.ReadFile(name) // it was read for the copy
	return lang.Value{Kind: lang.String, Text: string(data), Pos: diag.Position{File: name}}
}

// recordKustomization adds the patches, generators and settings of a kustomization.
func (b *builder) recordKustomization(file string, k lang.Value) {
	if b.isListing() {
		return
	}
	b.recordPatches(file, k)
	b.recordImages(k)
	for field, kind := range map[string]string{"configMapGenerator": "ConfigMap", "secretGenerator": "Secret"} {
		for _, g := range k.Get(field).Items {
			b.generated = append(b.generated, b.outlineGenerated(path.Dir(file), kind, g))
		}
	}
	add := func(v lang.Value, field string) {
		if v.Text != "" {
			b.settings = append(b.settings, setting{field, v})
		}
	}
	if affix := [2]string{k.Get("namePrefix").Text, k.Get("nameSuffix").Text}; affix != [2]string{} {
		b.affixes = append(b.affixes, affix)
	}
	b.hasTransformers = b.hasTransformers || len(k.Get("transformers").Items)+len(k.Get("generators").Items) > 0
	add(k.Get("namespace"), "namespace")
	for _, image := range k.Get("images").Items {
		for _, name := range []string{"newName", "newTag", "digest"} {
			add(image.Get(name), "image")
		}
	}
	for _, r := range k.Get("replicas").Items {
		add(r.Get("count"), "replicas")
	}
	pairs := slices.Concat(k.Get("commonLabels").Fields, k.Get("commonAnnotations").Fields)
	for _, l := range k.Get("labels").Items {
		pairs = append(pairs, l.Get("pairs").Fields...)
	}
	for _, f := range pairs {
		add(f.Value, f.Name)
	}
}

// outlineGenerated returns the kind, the name and the data of what a generator makes.
func (b *builder) outlineGenerated(dir, kind string, generator lang.Value) lang.Value {
	data := lang.Value{Pos: generator.Pos}
	for _, ref := range generator.Get("files").Items {
		key, name, named := strings.Cut(ref.Text, "=")
		if !named {
			key, name = path.Base(ref.Text), ref.Text
		}
		if name = path.Join(dir, name); b.copied[name] {
			data = data.With(key, b.readText(name))
		}
	}
	for _, literal := range generator.Get("literals").Items {
		key, value, _ := strings.Cut(literal.Text, "=")
		if n := len(value); n > 1 && value[0] == value[n-1] && strings.ContainsAny(value[:1], `"'`) {
			value = value[1 : n-1] // as kustomize does
		}
		data = data.With(key, lang.Value{Kind: lang.String, Text: value, Pos: literal.Pos})
	}
	metadata := lang.Value{Pos: generator.Pos}.With("name", generator.Get("name"))
	return lang.Value{Pos: generator.Pos}.With("kind", lang.NewString(kind)).With("metadata", metadata).With("data", data)
}

// addPatch adds a patch of either type.
func (b *builder) addPatch(text lang.Value, target *patchTarget) {
	if text.Text == "" || !text.Pos.IsValid() {
		return
	}
	file, _ := b.reader.ReadFile(text.Pos.File)            // without it, positions are those of the string
	documents, _ := source.NewEmbedded(text, file).Parse() // kustomize reports an invalid patch
	for _, d := range documents {
		if d.Kind == lang.Object {
			b.patches = append(b.patches, patch{d, target})
		}
		for _, operation := range d.Items {
			v, ok := operation.Field("value")
			pointer := operation.Get("path")
			if !ok || target == nil || operation.Get("op").Text == "test" {
				continue
			}
			// An index becomes the name of a field; see findItem.
			for _, name := range slices.Backward(strings.Split(pointer.Text, "/")[1:]) {
				name = strings.NewReplacer("~1", "/", "~0", "~").Replace(name)
				v = lang.Value{Kind: lang.Object, Pos: pointer.Pos, Fields: []lang.Field{{Name: name, Pos: pointer.Pos, Value: v}}}
			}
			b.patches = append(b.patches, patch{v, target})
		}
	}
}

// locateOutput gives the fields of the output the positions of their sources.
func (s *sources) locateOutput(output []printed) []lang.Value {
	byKind := map[string][]lang.Value{}
	for _, r := range slices.Concat(s.resources, s.generated) {
		byKind[r.Get("kind").Text] = append(byKind[r.Get("kind").Text], r)
	}
	for i, d := range output {
		var layers []lang.Field
		resource, found := findResource(d.Value, byKind[d.Get("kind").Text])
		if found {
			layers = append(layers, lang.Field{Value: resource})
		}
		for _, g := range s.generated { // an overlay may merge into what its base generates
			if found && g.Pos != resource.Pos && g.Get("kind").Text == d.Get("kind").Text && getName(g) == getName(resource) {
				layers = append(layers, lang.Field{Value: g})
			}
		}
		for _, p := range s.patches {
			if found && s.mayApply(p, resource, d.Value) {
				layers = append(layers, lang.Field{Value: p.content})
			}
		}
		copyPositions(&output[i].Value, layers, d.Pos, s.findSetting)
	}
	return listValues(output)
}

func getName(document lang.Value) string { return document.Get("metadata", "name").Text }

func (s *sources) mayApply(p patch, resource, built lang.Value) bool {
	if p.target != nil {
		return s.maySelect(*p.target, resource) || s.maySelect(*p.target, built)
	}
	name := getName(p.content)
	return p.content.Get("kind").Text == built.Get("kind").Text && strings.Contains(name, getName(resource)) && strings.Contains(getName(built), name)
}

// findResource returns the resource that a document was built from. Its name may have
// gained a prefix and a suffix. Of several, it is the one with the most equal fields.
func findResource(built lang.Value, resources []lang.Value) (best lang.Value, found bool) {
	candidates := slices.DeleteFunc(slices.Clone(resources), func(r lang.Value) bool { return !strings.Contains(getName(built), getName(r)) })
	if len(candidates) == 0 && len(resources) == 1 { // a replacement has renamed it
		candidates = resources
	}
	if len(candidates) == 1 {
		return candidates[0], true
	}
	most := [2]int{-1}
	for _, r := range candidates {
		if score := [2]int{countEqual(built, r), len(getName(r))}; slices.Compare(score[:], most[:]) > 0 {
			best, most, found = r, score, true
		}
	}
	return best, found
}

// countEqual counts the scalars that two values have in common.
func countEqual(a, b lang.Value) (n int) {
	if isScalar(a) && a.Kind == b.Kind && a.Text == b.Text {
		return 1
	}
	for i := range min(len(a.Items), len(b.Items)) {
		n += countEqual(a.Items[i], b.Items[i])
	}
	for _, f := range a.Fields {
		if other, ok := b.Field(f.Name); ok {
			n += countEqual(f.Value, other)
		}
	}
	return n
}

func isScalar(v lang.Value) bool { return v.Kind != lang.List && v.Kind != lang.Object }

// findSetting returns the position of the last setting that explains a field.
func (s *sources) findSetting(name string, v lang.Value) diag.Position {
	for _, x := range slices.Backward(s.settings) {
		if x.field == name && (v.Text == x.value.Text || name == "image" && strings.Contains(v.Text, x.value.Text)) {
			return x.value.Pos
		}
	}
	return diag.Position{}
}

// copyPositions gives v and its parts the positions of layers, which are the values
// that it may come from, each with its key. It returns the position for v's key. A
// scalar comes from the last layer that equals it, or else from findSetting, which may
// be nil, or else from the first layer. near is for what no layer has.
func copyPositions(v *lang.Value, layers []lang.Field, near diag.Position, findSetting func(name string, v lang.Value) diag.Position) diag.Position {
	var copyField func(name string, v *lang.Value, layers []lang.Field, near diag.Position) diag.Position
	copyField = func(name string, v *lang.Value, layers []lang.Field, near diag.Position) diag.Position {
		var from lang.Field
		if len(layers) > 0 {
			from = layers[0]
		}
		if isScalar(*v) {
			isEqual := false
			for _, l := range layers {
				if l.Value.Kind == v.Kind && l.Value.Text == v.Text && (!isEqual || name != "name" && name != "kind" && name != "apiVersion") {
					from, isEqual = l, true
				}
			}
			if !isEqual && findSetting != nil {
				if pos := findSetting(name, *v); pos.IsValid() {
					from = lang.Field{Value: lang.Value{Pos: pos}}
				}
			}
		}
		v.Pos = cmp.Or(from.Value.Pos, near)
		for i := range v.Fields {
			f := &v.Fields[i]
			var inner []lang.Field
			for _, l := range layers {
				if at := slices.IndexFunc(l.Value.Fields, func(other lang.Field) bool { return other.Name == f.Name }); at >= 0 {
					inner = append(inner, l.Value.Fields[at])
				}
			}
			f.Pos = copyField(f.Name, &f.Value, inner, cmp.Or(from.Pos, v.Pos))
		}
		for i := range v.Items {
			var inner []lang.Field
			for _, l := range layers {
				if item, ok := findItem(l.Value, v.Items[i], i); ok {
					inner = append(inner, lang.Field{Value: item})
				}
			}
			copyField("", &v.Items[i], inner, cmp.Or(from.Pos, v.Pos))
		}
		return cmp.Or(from.Pos, v.Pos)
	}
	return copyField("", v, layers, near)
}

// findItem returns the item of a source list that corresponds to item i of the output:
// by name, by value or by position. In a JSON patch the list is an object.
func findItem(list, item lang.Value, i int) (lang.Value, bool) {
	items := list.Items
	if v, ok := list.Field(strconv.Itoa(i)); ok {
		return v, true
	} else if appended, ok := list.Field("-"); ok {
		items, i = []lang.Value{appended}, 1
	}
	name := item.Get("name").Text
	isSame := func(other lang.Value) bool {
		if name != "" {
			return other.Get("name").Text == name
		}
		return !differs(item, other)
	}
	if i < len(items) && isSame(items[i]) {
		return items[i], true
	}
	if at := slices.IndexFunc(items, isSame); at >= 0 {
		return items[at], true
	}
	if i < len(items) && (name == "" || strings.Contains(items[i].Get("name").Text, "$") || strings.Contains(name, items[i].Get("name").Text)) {
		return items[i], true
	}
	return lang.Value{}, false
}

func differs(a, b lang.Value) bool {
	return a.Kind != b.Kind || a.Text != b.Text ||
		!slices.EqualFunc(a.Items, b.Items, func(a, b lang.Value) bool { return !differs(a, b) }) ||
		!slices.EqualFunc(a.Fields, b.Fields, func(a, b lang.Field) bool { return a.Name == b.Name && !differs(a.Value, b.Value) })
}
