package tool

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	source "github.com/writ-dev/writ/lang/yaml"
)

// HiddenInput is source text whose effect a build does not show in full, because it names
// or may edit a remote resource, the output of a plugin or an included repository.
type HiddenInput struct {
	// File is empty for the overrides.
	File string
	// Text is only fit for comparison. It may contain secrets.
	Text string
}

// ListHiddenInputs returns nothing if the build leaves nothing out. The build must have
// succeeded, and isBuilt reports whether its output has an object. kustomize is not run.
func (k Kustomization) ListHiddenInputs(r *lang.Reader, isBuilt func(kind, name string) bool) []HiddenInput {
	o := k.Overrides
	if o == nil {
		return nil
	}

	s := omissionSearch{builder: k.newBuilder(&workspace{reader: r}), isBuilt: isBuilt, incomplete: map[string]bool{}, added: map[string]bool{}}
	if !s.searchDir(k.Dir) {
		return nil
	}

	text := o.Metadata.AppendJSON([]byte(k.Dir))
	for _, fields := range o.Kustomizations {
		text = s.selectFields(k.Dir, fields).AppendJSON(text)
	}
	if o.Variables != nil {
		text = fmt.Append(text, o.Variables.Values, o.Variables.Missing)
	}
	return append(s.inputs, HiddenInput{Text: string(text)})
}

// omissionSearch ignores read errors, since the build has read the same files.
type omissionSearch struct {
	*builder
	isBuilt func(kind, name string) bool
	// incomplete has the results of searchDir, and added the paths that are among inputs.
	incomplete, added map[string]bool
	inputs            []HiddenInput
}

// searchDir reports whether a kustomization, or one that it includes, leaves something
// out. If so, it adds its inputs.
func (s *omissionSearch) searchDir(dir string) bool {
	if isIncomplete, ok := s.incomplete[dir]; ok {
		return isIncomplete
	}
	s.incomplete[dir] = false

	file, k := s.readKustomization(dir)
	if file == "" {
		return false
	}

	earlier := len(s.omitted)
	k = s.omitUnavailable(file, s.applyOverrides(dir, k))
	isIncomplete := len(s.omitted) > earlier || s.lacksSubdirectory(dir)

	for _, field := range []string{"resources", "bases", "components", "generators", "transformers"} {
		for _, item := range k.Get(field).Items {
			isIncomplete = s.searchDir(path.Join(dir, item.Text)) || isIncomplete
		}
	}

	s.incomplete[dir] = isIncomplete
	if isIncomplete {
		s.addKustomization(dir)
	}
	return isIncomplete
}

func (s *omissionSearch) addKustomization(dir string) {
	file, k := s.readKustomization(dir)
	if file == "" || s.added[dir] {
		return
	}
	s.added[dir] = true

	text := s.selectFields(dir, k).AppendJSON(nil)
	s.inputs = append(s.inputs, HiddenInput{File: file, Text: string(text)})
}

// selectFields returns a kustomization without what affects only local objects, and adds
// the files that the rest names.
func (s *omissionSearch) selectFields(dir string, k lang.Value) (selected lang.Value) {
	for _, f := range k.Without("apiVersion").Without("kind").Fields {
		v := f.Value
		v.Items = slices.DeleteFunc(slices.Clone(v.Items), func(item lang.Value) bool { return s.isLocal(dir, f.Name, item) })
		if v.Kind == lang.List && len(v.Items) == 0 {
			continue
		}
		selected = selected.With(f.Name, v)

		for _, item := range v.Items {
			if f.Name == "components" {
				s.addKustomization(path.Join(dir, item.Text))
			} else if f.Name != "resources" && f.Name != "bases" {
				s.addReference(dir, cmp.Or(item.Text, item.Get("path").Text))
			}
		}
	}
	return selected
}

// isLocal reports whether the output shows the whole effect of an item of a list.
func (s *omissionSearch) isLocal(dir, field string, item lang.Value) bool {
	ref := cmp.Or(item.Text, item.Get("path").Text)
	name := path.Join(dir, ref)
	if remote.MatchString(ref) || s.isUnavailable(name) {
		return false
	}

	switch field {
	case "resources", "bases":
		return !s.incomplete[name]
	case "configMapGenerator", "secretGenerator", "helmCharts":
		return true
	case "patches", "patchesJson6902", "patchesStrategicMerge":
		target, hasTarget := item.Field("target") // without one, a patch must match
		return !hasTarget || s.isBuilt(target.Get("kind").Text, target.Get("name").Text)
	}
	return false
}

// addReference adds a patch or the configuration of a plugin, with the files that it names.
func (s *omissionSearch) addReference(dir, ref string) {
	name := path.Join(dir, ref)
	if ref == "" || s.added[name] {
		return
	}

	data, err := s.reader.ReadFile(name)
	if err != nil { // it may be a directory of transformers
		s.addKustomization(name)
		_, k := s.readKustomization(name)
		for _, item := range k.Get("resources").Items {
			s.addReference(name, item.Text)
		}
		return
	}
	s.added[name] = true
	s.inputs = append(s.inputs, HiddenInput{File: name, Text: string(data)})

	documents, _ := source.Parse(name, data)
	for _, d := range documents {
		s.addReference(dir, d.Get("path").Text)
		for _, item := range slices.Concat(d.Get("files").Items, d.Get("paths").Items) {
			s.addReference(dir, item.Text)
		}
	}
}
