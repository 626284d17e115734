package tool

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// valueIndex has the fields of the user's values, by name and by the text of a scalar.
type valueIndex struct {
	byName, byText map[string][]lang.Field
	feeds          map[string][]string // see valueUsage
}

// minDistinctive is the length from which a scalar is unlikely to recur by chance.
const minDistinctive = 4

// locateFields gives a field of a chart's output the position of the value that it
// repeats, or else that of the only line of its template that has its key, or its parent's.
func (f *chartFiles) locateFields(documents []lang.Value) {
	index := valueIndex{map[string][]lang.Field{}, map[string][]lang.Field{}, f.usage.feeds}
	for _, all := range f.listUserValues() {
		for _, v := range all.All() {
			for _, field := range v.Fields {
				index.byName[field.Name] = append(index.byName[field.Name], field)
				if field.Value.Kind != lang.Bool && len(field.Value.Text) >= minDistinctive {
					index.byText[field.Value.Text] = append(index.byText[field.Value.Text], field)
				}
			}
		}
	}
	templates := map[string]map[string]diag.Position{}
	for i, d := range documents {
		if _, ok := templates[d.Pos.File]; !ok && f.copied[d.Pos.File] && path.Ext(d.Pos.File) != ".tgz" {
			text, _ := f.reader.ReadFile(d.Pos.File) // it was read for the copy
			templates[d.Pos.File] = indexKeys(d.Pos.File, string(text))
		}
		if d.Get("kind").Text != "CustomResourceDefinition" {
			index.locateFields(&documents[i], templates[d.Pos.File])
		}
	}
}

var templateKey = regexp.MustCompile(`^[ -]*([\w./-]+):(\s|$)`)

// indexKeys returns the position of each key that only one line of a template has.
func indexKeys(file, text string) map[string]diag.Position {
	keys := map[string]diag.Position{}
	for i, line := range strings.Split(text, "\n") {
		if m := templateKey.FindStringSubmatchIndex(line); m != nil {
			key, pos := line[m[2]:m[3]], diag.Position{File: file, Line: i + 1}
			if _, repeated := keys[key]; repeated {
				pos = diag.Position{}
			}
			keys[key] = pos
		}
	}
	return keys
}

func (x valueIndex) locateFields(v *lang.Value, keys map[string]diag.Position) {
	for i := range v.Items {
		v.Items[i].Pos = v.Pos
		x.locateFields(&v.Items[i], keys)
	}
	for i := range v.Fields {
		f := &v.Fields[i]
		if from, ok := x.findSource(*f); ok {
			f.Pos = copyPositions(&f.Value, []lang.Field{from}, v.Pos, nil)
			if isScalar(f.Value) && from.Name != f.Name { // the template has the name
				if name := cmp.Or(keys[f.Name], v.Pos); name.Column == 0 {
					f.Pos = name
				}
			}
			continue
		}
		f.Pos = cmp.Or(keys[f.Name], v.Pos)
		f.Value.Pos = f.Pos
		x.locateFields(&f.Value, keys)
	}
}

// findSource returns the last value with the content of a field and with its name, or a
// name that a template writes after its key, or else the only value with its text.
func (x valueIndex) findSource(f lang.Field) (lang.Field, bool) {
	names := []string{f.Name}
	if isScalar(f.Value) {
		names = append(names, x.feeds[f.Name]...)
	}
	for _, name := range names {
		for _, v := range slices.Backward(x.byName[name]) {
			if isScalar(f.Value) && isScalar(v.Value) && f.Value.Text == v.Value.Text || !differs(f.Value, v.Value) {
				return v, v.Value.Pos.IsValid()
			}
		}
	}
	if same := x.byText[f.Value.Text]; len(same) == 1 {
		return same[0], same[0].Value.Pos.IsValid()
	}
	return lang.Field{}, false
}
