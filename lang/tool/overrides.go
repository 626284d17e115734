package tool

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	source "github.com/writ-dev/writ/lang/yaml"
)

// isOverridden reports whether a directory is the one that the overrides apply to.
func (b *builder) isOverridden(dir string) bool {
	return b.request.Overrides != nil && dir == b.request.Dir
}

// findFile returns the kustomization file of a directory, which may be a generated one.
func (b *builder) findFile(dir string) (string, error) {
	if b.isGenerated(dir) {
		return path.Join(dir, kustomizationNames[0]), nil
	}
	return findKustomization(b.reader, dir)
}

func (b *builder) isGenerated(dir string) bool {
	return b.isOverridden(dir) && b.request.Overrides.Generate
}

// locateFile returns the position of a kustomization as a whole.
func (b *builder) locateFile(file string) diag.Position {
	if b.isGenerated(path.Dir(file)) {
		return b.request.Overrides.Pos
	}
	return diag.Position{File: file}
}

// copyKustomization copies a kustomization file with the overrides applied. It returns
// the text of the copy, and its content with positions.
func (b *builder) copyKustomization(ctx context.Context, file string) (text []byte, v lang.Value, err error) {
	o, dir := b.request.Overrides, path.Dir(file)
	if b.isGenerated(dir) {
		v = b.generateKustomization(dir)
	} else {
		if text, err = b.copyFile("", file); err != nil {
			return nil, v, err
		}
		documents, err := source.Parse(file, text)
		if len(documents) > 0 {
			v = documents[0]
		}
		if o == nil { // kustomize decides what is valid
			return text, v, nil
		} else if err != nil {
			return nil, v, err
		}
	}
	omitted := len(b.omitted)
	v = b.applyOverrides(dir, v)
	if v = b.omitUnavailable(file, v); !b.isOverridden(dir) && len(b.omitted) == omitted && v.Get("helmCharts").Kind == lang.Null {
		return text, v, nil
	}
	// This always sets resources, without which kustomize may find the file empty.
	if v, err = b.inflateCharts(ctx, file, v); err != nil {
		return nil, v, err
	}
	text = v.AppendJSON(nil)
	return text, v, b.writeFile(path.Join(moduleDir, file), text)
}

// readKustomization returns null if the file is unusable, which the build reports.
func (b *builder) readKustomization(dir string) (file string, k lang.Value) {
	file, err := b.findFile(dir)
	if err != nil {
		return "", k
	}
	if b.isGenerated(dir) {
		return file, b.generateKustomization(dir)
	}

	data, _ := b.reader.ReadFile(file)
	if documents, _ := source.Parse(file, data); len(documents) > 0 {
		k = documents[0]
	}
	return file, k
}

// generateKustomization lists Overrides.Files as resources.
func (b *builder) generateKustomization(dir string) lang.Value {
	o := b.request.Overrides
	resources := lang.Value{Kind: lang.List}
	for _, name := range o.Files {
		below, _ := filepath.Rel(dir, name) // both are relative to the module
		resources.Items = append(resources.Items, lang.Value{Kind: lang.String, Text: "./" + filepath.ToSlash(below), Pos: o.Pos})
	}
	return lang.Value{}.With("resources", resources)
}

// applyOverrides merges Overrides.Kustomizations into the kustomization that they are for.
func (b *builder) applyOverrides(dir string, v lang.Value) lang.Value {
	if b.isOverridden(dir) {
		for _, fields := range b.request.Overrides.Kustomizations {
			if _, ok := fields.Field("buildMetadata"); ok {
				v = v.Without("buildMetadata")
			}
			v = mergeKustomization(v, fields)
		}
	}
	return v
}

// mergeKustomization appends to lists, merges maps and replaces other fields. Images
// and replicas replace those of the same name.
func mergeKustomization(base, fields lang.Value) lang.Value {
	for _, f := range fields.Fields {
		v := base.Get(f.Name)
		switch f.Value.Kind {
		case lang.Null:
			continue
		case lang.Object:
			v = mergeKustomization(v, f.Value)
		case lang.List:
			v.Kind, v.Items = lang.List, slices.Clone(v.Items)
			for _, item := range f.Value.Items {
				at := slices.IndexFunc(v.Items, func(old lang.Value) bool { return old.Get("name").Text == item.Get("name").Text })
				if f.Name != "images" && f.Name != "replicas" {
					v.Items = append(v.Items, item)
				} else if at < 0 {
					v.Items = append(v.Items, keepStarred(item, lang.Value{}))
				} else {
					v.Items[at] = keepStarred(item, v.Items[at])
				}
			}
		default:
			v = f.Value
		}
		base = base.With(f.Name, v)
	}
	base.Kind = lang.Object
	return base
}

// keepStarred replaces the fields of an image that are "*" by those of old.
func keepStarred(image, old lang.Value) lang.Value {
	for _, f := range image.Fields {
		if kept, ok := old.Field(f.Name); f.Value.Text == "*" && ok {
			image = image.With(f.Name, kept)
		} else if f.Value.Text == "*" {
			image = image.Without(f.Name)
		}
	}
	return image
}

// omitUnavailable removes what kustomize would download or run a plugin for, and warns of it.
func (b *builder) omitUnavailable(file string, k lang.Value) lang.Value {
	for _, name := range []string{"resources", "bases", "components", "patches", "patchesStrategicMerge", "generators", "transformers", "validators"} {
		list, ok := k.Field(name)
		if !ok {
			continue
		}
		list.Items = slices.DeleteFunc(slices.Clone(list.Items), func(item lang.Value) bool {
			ref := cmp.Or(item.Text, item.Get("path").Text)
			d := diag.Diagnostic{Code: lang.CodeNotFollowed, Pos: item.Pos}
			if remote.MatchString(ref) {
				d.Message, d.Hint = fmt.Sprintf("the remote resource %q is not checked", ref), "to check it, vendor it with 'kustomize localize'"
			} else if ref != "" && b.isUnavailable(path.Join(path.Dir(file), ref)) {
				d = describeUnavailable(item.Pos, ref)
			} else if plugin := b.findPlugin(name, path.Join(path.Dir(file), ref)); plugin != "" {
				d.Message = "the kustomize plugin " + plugin + " is not run"
			} else {
				return false
			}
			b.omitted = append(b.omitted, d)
			b.reader.Warn(d)
			return true
		})
		k = k.With(name, list)
	}
	return k
}

// isUnavailable reports whether the controller takes a path from another repository.
func (b *builder) isUnavailable(name string) bool {
	o := b.request.Overrides
	return o != nil && slices.ContainsFunc(o.Unavailable, func(dir string) bool { return strings.HasPrefix(name+"/", dir+"/") })
}

// lacksSubdirectory reports whether the controller would list such a path in a generated
// kustomization.
func (b *builder) lacksSubdirectory(dir string) bool {
	isBelow := func(name string) bool { return lang.IsWithin(dir, name) }
	return b.isGenerated(dir) && slices.ContainsFunc(b.request.Overrides.Unavailable, isBelow)
}

func describeUnavailable(pos diag.Position, ref string) diag.Diagnostic {
	return diag.Diagnostic{Code: lang.CodeNotFollowed, Pos: pos, Message: fmt.Sprintf("%q is not checked: the source includes it from another repository", ref)}
}

// findPlugin returns the kind of the plugin that a file under a field configures, unless
// it is built in. Flux refuses plugins, so for Flux they stay errors.
func (b *builder) findPlugin(field, name string) string {
	if b.request.Overrides.IsFlux || !slices.Contains([]string{"generators", "transformers", "validators"}, field) {
		return ""
	}
	data, _ := b.reader.ReadFile(name) // the copy reports these errors
	documents, _ := source.Parse(name, data)
	for _, d := range documents {
		if version := d.Get("apiVersion").Text; version != "builtin" && version != "" {
			return d.Get("kind").Text
		}
	}
	return ""
}

// addMetadata sets labels and annotations on the documents, but not on their pods.
func addMetadata(documents []lang.Value, metadata lang.Value) []lang.Value {
	for i, d := range documents {
		if own := d.Get("metadata"); own.Kind == lang.Object && len(metadata.Fields) > 0 {
			documents[i] = d.With("metadata", mergeKustomization(own, metadata))
		}
	}
	return documents
}

// postRender applies the inline patches and the images of a kustomization to a chart's
// documents. Its other fields are ignored, so it refers to no file.
func postRender(r *lang.Reader, documents []lang.Value, fields lang.Value, pos diag.Position) ([]lang.Value, error) {
	b := Kustomization{}.newBuilder(newMemoryWorkspace(r))
	patches := lang.Value{Kind: lang.List}
	for _, p := range fields.Get("patches").Items {
		patches.Items = append(patches.Items, p.Without("path"))
	}
	const resources = "chart.yaml"
	k := lang.Value{}.With("resources", lang.Value{Kind: lang.List, Items: []lang.Value{lang.NewString(resources)}})
	k = mergeKustomization(k, lang.Value{}.With("patches", patches).With("images", fields.Get("images")))
	b.memory.add(path.Join(moduleDir, kustomizationNames[0]), k.AppendJSON(nil))
	b.memory.add(path.Join(moduleDir, resources), joinDocuments(documents))

	b.addResources(documents)
	b.recordKustomization(kustomizationNames[0], k)
	output, err := b.runBuild(moduleDir, pos)
	if err != nil {
		return nil, err
	}
	documents = b.locateOutput(output)
	b.warnOfUnusedPatches(documents)
	return documents, nil
}

// joinDocuments returns a YAML stream.
func joinDocuments(documents []lang.Value) (text []byte) {
	for _, d := range documents {
		text = append(d.AppendJSON(append(text, "---\n"...)), '\n')
	}
	return text
}
