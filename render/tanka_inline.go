package render

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/tanka"
)

// CodeChooseEnvironment is the code of a program with several inline Tanka
// environments, none of which is selected.
const CodeChooseEnvironment = "RENDER008"

// tankaState is what a collector knows of a program's Tanka environments.
type tankaState struct {
	reader   *lang.Reader
	entry    string
	names    []string // of the inline environments
	chosen   string   // empty means all
	defaults tanka.Defaults
}

// findInline returns the Environments in v. It does not look into documents.
func findInline(v lang.Value, found []lang.Value) []lang.Value {
	if kind, ok := stringField(v, "kind"); ok {
		if apiVersion, ok := stringField(v, "apiVersion"); isTanka(apiVersion, kind) {
			return append(found, v)
		} else if ok {
			v, _ = v.Field("items")
		}
	}
	for _, item := range v.Items {
		found = findInline(item, found)
	}
	for _, f := range v.Fields {
		found = findInline(f.Value, found)
	}
	return found
}

func readName(v lang.Value) string {
	name, _ := v.At(".metadata.name")
	return name.Text
}

// chooseInline selects the inline environment with the wanted name, or else the
// only one whose name ends in that path element. Environments that name no cluster
// may stay together.
func (c *collector) chooseInline(v lang.Value, want string) error {
	found := findInline(v, nil)
	var probe collector
	var similar []string
	for _, e := range found {
		probe.addTankaPin(e, e.Pos)
		name := readName(e)
		if fs.ValidPath(name) && name != allEnvironments && !slices.Contains(c.env.names, name) {
			c.env.names = append(c.env.names, name)
		}
		if path.Base(name) == want {
			similar = append(similar, name)
		}
	}
	pos, mustChoose := diag.Position{File: c.env.entry}, len(found) > 1 && len(probe.pins) > 0
	switch {
	case mustChoose && len(c.env.names) < len(found):
		return diag.Errorf(pos, "RENDER004", "each Tanka environment needs a unique metadata.name, such as prod or environments/prod")
	case slices.Contains(c.env.names, want):
		c.env.chosen = want
	case len(similar) == 1:
		c.env.chosen = similar[0]
	case mustChoose:
		hint := "select one: --env " + shellword.Quote(c.env.names[0])
		if want != "" {
			hint = "name the environment " + want + " in " + ProjectFile + " after one of them"
		}
		return diag.List{{Code: CodeChooseEnvironment, Pos: own(pos, v.Pos), Message: "the program has several Tanka environments: " + strings.Join(c.env.names, ", "), Hint: hint}}
	}
	return nil
}

// readTankaDefaults makes an Environment's labels and annotations the current defaults.
func (c *collector) readTankaDefaults(v lang.Value, static bool) {
	spec, _ := v.Field("spec")
	_, hasDefaults := spec.Field("resourceDefaults")
	if _, injects := spec.Field("injectLabels"); !injects && !hasDefaults {
		return
	}
	entry := c.env.entry
	if info, err := c.env.reader.Stat(entry); err == nil && info.IsDir() {
		entry = path.Join(entry, JsonnetMain)
	}
	e, err := tanka.Decode(c.env.reader, entry, v, static)
	if err != nil {
		c.errs = append(c.errs, diag.From(err)...)
	} else if c.env.defaults, err = e.ComputeDefaults(); err != nil {
		c.fail(spec.Pos, "", ".spec", err.Error(), "")
	}
}

// addDefaults adds the labels or annotations that metadata lacks.
func addDefaults(meta lang.Value, field string, defaults map[string]string) lang.Value {
	if len(defaults) == 0 {
		return meta
	}
	all, _ := meta.Field(field)
	if all.Kind == lang.Null {
		all.Kind = lang.Object
	}
	for name, text := range defaults {
		if _, set := all.Field(name); !set || name == tanka.Key {
			all = all.With(name, lang.Value{Kind: lang.String, Text: text})
		}
	}
	return meta.With(field, all)
}
