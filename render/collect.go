package render

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/patch"
)

// defaultNamespace is where documents go that nobody says a namespace for.
const defaultNamespace = "default"

// collector finds the documents of a value.
type collector struct {
	namespace string // of documents that name none; empty means the default one
	docs      []Document
	pins      []ClusterPin
	errs      diag.List
	warnings  diag.List
	paths     []string // of the documents and lists of them, including duplicates
	env       tankaState
	cache     *DocumentCache // may be nil

	chartObjects []lang.ChartObject

	patches *patch.Set // nil if the unit has none
	// unpatched has the origins of the documents that patches have changed or deleted.
	unpatched []Document
	deleted   []DeletedObject
	// history, if it is not nil, receives the patched documents instead of docs.
	history map[string]history
}

// collect finds, identifies and orders the documents in v, the value of a program
// in a language: those that are right, whatever is wrong with others.
func (c *collector) collect(v lang.Value, language Language, o Options) ([]Document, error) {
	if language == Jsonnet {
		if err := c.chooseInline(v, o.Settings.Environment); err != nil {
			return nil, err
		}
	}
	if language == YAML || language.isTool() {
		c.stream(v)
	} else {
		c.walk(v, "", diag.Position{})
	}
	if len(c.docs) == 0 && len(c.errs) == 0 && !o.Optional && len(c.unpatched) == 0 {
		if v.Kind == lang.List && len(v.Items) == 1 { // the one thing in a file
			v = v.Items[0]
		}
		hint := "a document is an object with apiVersion and kind; it may be nested in other objects and lists; use 'writ eval' to print other values"
		switch {
		case language == YAML && isDir(o.FS, o.Entry):
			hint = "a document is an object with apiVersion and kind; to include subdirectories, append /... to the directory"
		case holdsText(v):
			hint = "documents must be objects, not strings: remove std.manifestYamlDoc, yaml.Marshal or similar calls"
		case language == CUE && v.Kind == lang.Object && len(v.Fields) == 0 && path.Ext(o.Entry) == ".cue":
			hint = "definitions and hidden fields are not exported; if packages in subdirectories share this file, use an entry such as DIR/..., not DIR/*"
		case language == CUE && v.Kind == lang.Object && len(v.Fields) == 0:
			hint = "definitions and hidden fields are not exported: assign one to a regular field, as in documents: #List"
		}
		c.errs = diag.List{{
			Code: codeNothing, Pos: cmp.Or(v.Pos, diag.Position{File: o.Entry}),
			Message: "the program produces no documents: its result is " + describe(v), Hint: hint,
		}}
	}
	if (language == CUE || language == Jsonnet) && len(c.errs) == 0 {
		c.warnings = append(c.warnings, findUnused(v, slices.Concat(c.docs, c.unpatched), c.paths, o.FS)...)
	}
	c.reportPatches()
	c.unplace(nil)
	c.unite()
	return c.docs, c.errs.Err()
}

// holdsText reports whether a value has the text of a document.
func holdsText(v lang.Value) bool {
	for _, part := range v.All() {
		if part.Kind == lang.String && strings.Contains(part.Text, "apiVersion") {
			return true
		}
	}
	return false
}

func isDir(fsys fs.FS, name string) bool {
	info, err := fs.Stat(fsys, name)
	return err == nil && info.IsDir()
}

// stream takes the documents of YAML files. One in which there is none of an API is
// a mistake, which would be missed in the cluster only; in other languages there are
// values that others are made of. The project's policies may lie beside documents.
func (c *collector) stream(v lang.Value) {
	near := own(diag.Position{}, v.Pos)
	var strange diag.List
	for i, item := range v.Items {
		if command := madeBy(item); command != "" { // what is beside it may be no documents, or parts of some
			c.docs, c.errs = nil, nil
			c.unmade(command, "", own(near, item.Pos))
			return
		}
		_, policies := item.Field("policies")
		if !c.walk(item, api.IndexPath("", i), near) && item.Kind != lang.Null && !policies {
			strange = append(strange, diag.Diagnostic{
				Code: "RENDER004", Pos: own(near, item.Pos), Message: "the file contains no documents: it is " + describe(item),
				Hint: "add apiVersion and kind, or move it out of the directory",
			})
		}
	}
	if len(c.docs) > 0 {
		c.errs = append(c.errs, strange...)
	}
}

// unmade refuses what a command makes documents of.
func (c *collector) unmade(command, path string, pos diag.Position) {
	tool, _, _ := strings.Cut(command, " ")
	c.fail(pos, path, "", "this is a "+tool+" configuration file, not a manifest", "pipe the output of '"+command+"' to 'writ render -', render the directory of the YAML file, or move the file elsewhere")
}

// madeBy is the command that makes documents of the files in a directory, when v is
// what a file there says about that, or empty. A file of kustomize need not say that it
// is one but by its name.
func madeBy(v lang.Value) string {
	apiVersion, typed := stringField(v, "apiVersion")
	switch name := path.Base(v.Pos.File); {
	case v.Kind != lang.Object:
	case strings.HasPrefix(apiVersion, "kustomize.config.k8s.io/"), !typed && isKustomization(name):
		return "kustomize build"
	case name == chartFile && v.Pos.Line > 0: // helm's output has no lines
		return "helm template"
	}
	return ""
}

// chartFile is in the directory of a chart of Helm.
const chartFile = "Chart.yaml"

func isKustomization(name string) bool {
	return name == "kustomization.yaml" || name == "kustomization.yml"
}

// walk looks for documents in v, which is at path, and tells whether there is any.
// near is the position, in the user's own files, of the field that v is in.
func (c *collector) walk(v lang.Value, path string, near diag.Position) (found bool) {
	near = own(near, v.Pos)
	switch v.Kind {
	case lang.List:
		for i, item := range v.Items {
			found = c.walk(item, api.IndexPath(path, i), near) || found
		}
	case lang.Object:
		if c.document(v, path, near) {
			c.paths = append(c.paths, path)
			return true
		}
		for _, f := range v.Fields {
			if len(f.Value.Fields)+len(f.Value.Items) == 0 {
				continue
			}
			found = c.walk(f.Value, api.FieldPath(path, f.Name), own(near, f.Pos)) || found
		}
	}
	return found
}

// document takes v when it is a document, or a mistaken one.
func (c *collector) document(v lang.Value, path string, near diag.Position) bool {
	near = own(near, v.Pos)
	apiVersion, hasVersion := stringField(v, "apiVersion")
	kind, hasKind := stringField(v, "kind")
	metadata, hasMetadata := v.Field("metadata")
	switch {
	case hasVersion && hasKind:
	case hasMetadata && (hasVersion || hasKind):
		missing := "kind"
		if hasKind {
			missing = "apiVersion"
		}
		c.fail(near, path, "", "document has no "+missing, "add "+missing+" next to metadata")
		return true
	default:
		return false
	}
	if isTanka(apiVersion, kind) {
		c.tanka(v, path, near)
		return true
	}
	if command := madeBy(v); command != "" {
		c.unmade(command, path, near)
		return true
	}
	items, hasItems := v.Field("items")
	_, hasName := metadata.Field("name")
	// For kubectl every object with items is a list, whatever its kind is.
	if kind == "List" || hasItems && (strings.HasSuffix(kind, "List") || !hasName && items.Kind == lang.List) {
		c.list(items, path+".items", apiVersion, kind, near)
		return true
	}
	c.addPatched(v, path, near, apiVersion, kind)
	return true
}

// list takes the items of a List, which must all be documents. Those of a list of
// one kind need not name it.
func (c *collector) list(items lang.Value, path, apiVersion, kind string, near diag.Position) {
	near = own(near, items.Pos)
	if items.Kind != lang.List && items.Kind != lang.Null {
		c.fail(near, path, "", "must be a list", "")
		return
	}
	for i, item := range items.Items {
		p := api.IndexPath(path, i)
		if one, ok := strings.CutSuffix(kind, "List"); ok && one != "" && item.Kind == lang.Object {
			for name, text := range map[string]string{"apiVersion": apiVersion, "kind": one} {
				if _, ok := item.Field(name); !ok {
					item = item.With(name, lang.Value{Kind: lang.String, Text: text})
				}
			}
		}
		if item.Kind != lang.Object || !c.document(item, p, near) {
			c.fail(own(near, item.Pos), p, "", "an item of a "+kind+" must be a document", "add apiVersion and kind")
		}
	}
}

// add makes a document of v.
func (c *collector) add(v lang.Value, path string, near diag.Position, apiVersion, kind string) {
	origin := NewOrigin(near, path, v)
	group := splitGroup(apiVersion)
	if isCustom(group) {
		v = withItsNulls(v)
	} else {
		v = withoutNulls(v)
	}
	v, ok := c.replaceCiphertext(v, origin, apiVersion, kind)
	if !ok {
		return
	}
	meta, _ := v.Field("metadata")
	if meta.Kind != lang.Object {
		c.fail(near, path, "", kind+" has no metadata", "add metadata.name, or move the file elsewhere if it is not an API object")
		c.errs[len(c.errs)-1].Cause = diag.NoMetadata
		return
	}
	name, ok := stringField(meta, "name")
	if !ok {
		if name, ok = nameHook(v, kind); ok {
			meta = meta.With("name", lang.Value{Kind: lang.String, Text: name})
		}
	}
	if given, _ := meta.Field("name"); !ok {
		if d := notString(given, "names"); d.Hint != "" {
			d.Object, d.Path, d.Pos = kind, ".metadata.name", origin.Field(".metadata.name")
			c.errs = append(c.errs, d)
			name, meta = given.Text, meta.With("name", lang.Value{Kind: lang.String, Text: given.Text})
		} else {
			message, hint := kind+" has no name", "add metadata.name"
			if _, ok := meta.Field("generateName"); ok {
				hint = "replace metadata.generateName with metadata.name: only a hook can have a generated name"
			}
			c.fail(origin.Field(".metadata"), path, ".metadata", message, hint)
			return
		}
	}
	meta = c.strings(meta, origin, kind+" "+name)
	meta = addDefaults(addDefaults(meta, "labels", c.env.defaults.Labels), "annotations", c.env.defaults.Annotations)
	namesNamespace := meta.Get("namespace").Text != ""
	meta, unplaced := c.place(meta, group, kind)
	v = v.With("metadata", meta)
	text := encode(v)
	if c.rejectCiphertext(v, text, origin, kind) {
		return
	}
	o, err := object.ParseHead(text, encode(lang.Value{Kind: lang.Object, Fields: []lang.Field{
		{Name: "apiVersion", Value: lang.Value{Kind: lang.String, Text: apiVersion}},
		{Name: "kind", Value: lang.Value{Kind: lang.String, Text: kind}},
		{Name: "metadata", Value: meta},
	}}))
	if err != nil {
		p, message := splitPath(err.Error())
		message, hint, _ := strings.Cut(message, "; ")
		c.errs = append(c.errs, diag.Diagnostic{
			Code: "RENDER004", Pos: origin.Field(p), Object: kind + " " + name, Path: p, Message: message, Hint: hint,
		})
		return
	}
	c.docs = append(c.docs, Document{Object: o, Origin: origin, Unplaced: unplaced})
	c.warnOfDropped(o, origin, isCustom(group))
	if !namesNamespace {
		c.warnOfChartNamespace(o, origin)
	}
}

// splitGroup returns the group of an apiVersion, which is empty for the core group.
func splitGroup(apiVersion string) string {
	group, _, ok := strings.Cut(apiVersion, "/")
	if !ok {
		return ""
	}
	return group
}

// warnOfDropped reports the values of a document that never reach the cluster.
func (c *collector) warnOfDropped(o object.Object, origin Origin, keepsNulls bool) {
	written := origin.Value()
	found := slices.DeleteFunc(lang.FindNullEntries(written), func(d diag.Diagnostic) bool {
		return keepsNulls && !strings.HasPrefix(d.Path, ".metadata.")
	})
	found = append(found, findMisspeltNulls(written)...)

	data, _ := written.Field("data")
	stringData, _ := written.Field("stringData")
	for _, f := range stringData.Fields {
		if v, _ := data.Field(f.Name); api.Secret.Is(o) && v.Text != "" && f.Value.Kind != lang.Null && decodeBase64(v.Text) != f.Value.Text {
			found = append(found, diag.Diagnostic{
				Code: lang.CodeDropped, Path: lang.JoinField(".data", f.Name),
				Message: "is overwritten by the same key in stringData", Hint: "keep one of the two",
			})
		}
	}
	for _, d := range found {
		d.Pos, d.Object = origin.Field(d.Path), o.Key().String()
		c.warnings = append(c.warnings, d)
	}
}

// warnOfChartNamespace reports an object that gets the program's namespace, although its chart
// was rendered for another. Helm would install it in the chart's, but Tanka does not.
func (c *collector) warnOfChartNamespace(o object.Object, origin Origin) {
	isObject := func(x lang.ChartObject) bool { return x.Kind == o.Kind() && x.Name == o.Name() }
	i := slices.IndexFunc(c.chartObjects, isObject)
	if i < 0 || o.Namespace() == "" {
		return
	}
	if slices.Contains(c.chartObjects, lang.ChartObject{Kind: o.Kind(), Name: o.Name(), Namespace: o.Namespace()}) {
		return
	}

	intended := c.chartObjects[i].Namespace
	c.warnings = append(c.warnings, diag.Diagnostic{
		Code:    lang.CodeDropped,
		Pos:     origin.Pos,
		Object:  o.Key().String(),
		Message: fmt.Sprintf("helmTemplate rendered it for the namespace %s, but the chart does not set metadata.namespace, so it goes to %s", intended, o.Namespace()),
		Hint:    fmt.Sprintf("set metadata.namespace to %s on the chart's objects, or pass the program's namespace to helmTemplate", intended),
	})
}

// place makes metadata name the namespace that an object of its kind is in: one
// that it names itself goes first. Custom resources get the program's, too, as
// most have one; see unplace.
func (c *collector) place(meta lang.Value, group, kind string) (_ lang.Value, unplaced bool) {
	given, _ := meta.Field("namespace")
	none := given.Kind == lang.Null || given.Kind == lang.String && given.Text == ""
	namespaced, known := scope(group, kind)
	switch {
	case known && !namespaced && given.Kind == lang.String:
		return meta.Without("namespace"), false // Kubernetes takes no notice of it
	case none && namespaced && c.namespace == "":
		return meta.With("namespace", lang.Value{Kind: lang.String, Text: defaultNamespace}), true
	case none && (namespaced || !known) && c.namespace != "":
		return meta.With("namespace", lang.Value{Kind: lang.String, Text: c.namespace}), false
	}
	return meta, false
}

// strings reports all labels and annotations that are no strings: people write
// `release: false`. It makes them strings, so that the rest of the document can be
// looked at, too.
func (c *collector) strings(meta lang.Value, origin Origin, object string) lang.Value {
	for _, name := range []string{"labels", "annotations"} {
		all, _ := meta.Field(name)
		for _, f := range all.Fields {
			if d := notString(f.Value, name); d.Message != "" {
				d.Object, d.Path = object, api.FieldPath(".metadata."+name, f.Name)
				d.Pos = origin.Field(d.Path)
				c.errs = append(c.errs, d)
				all = all.With(f.Name, lang.Value{Kind: lang.String, Text: f.Value.Text})
				meta = meta.With(name, all)
			}
		}
	}
	return meta
}

// notString is what is wrong with a value that is to be a string, as all of them
// are. Null is absent.
func notString(v lang.Value, all string) diag.Diagnostic {
	d := diag.Diagnostic{Code: "RENDER004"}
	switch v.Kind {
	case lang.Bool:
		d.Message, d.Hint = v.Text+" is a boolean, and "+all+" are strings", api.QuoteIt(v.Text)
	case lang.Number:
		d.Message, d.Hint = v.Text+" is a number, and "+all+" are strings", api.QuoteIt(v.Text)
	case lang.List, lang.Object:
		d.Message = "must be a string: " + all + " are strings"
	}
	return d
}

// encode makes canonical JSON, byte for byte what object.Marshal makes of the
// same document.
func encode(v lang.Value) []byte {
	b := v.AppendJSON(nil)
	for _, separator := range []string{"\u2028", "\u2029"} {
		if bytes.Contains(b, []byte(separator)) {
			b = bytes.ReplaceAll(b, []byte(separator), fmt.Appendf(nil, `\u%x`, []rune(separator)[0]))
		}
	}
	return b
}

// isCustom says whether the kinds of a group are surely custom resources, by whose
// schemas null may be a value.
func isCustom(group string) bool {
	return strings.Contains(group, ".") && !strings.HasSuffix(group, ".k8s.io") && group != api.Group
}

// withItsNulls is a custom resource without the nulls that mean absent whatever its
// schema is.
func withItsNulls(v lang.Value) lang.Value {
	var fields []lang.Field
	for _, f := range v.Fields {
		if f.Name == "metadata" {
			f.Value = withoutNulls(f.Value)
		}
		if f.Value.Kind != lang.Null {
			fields = append(fields, f)
		}
	}
	v.Fields = fields
	return v
}

// withoutNulls is v without the null members of its objects: null means
// absent, in every later step alike. A value that has none is not copied.
func withoutNulls(v lang.Value) lang.Value {
	v, _ = dropNulls(v)
	return v
}

func dropNulls(v lang.Value) (_ lang.Value, changed bool) {
	switch v.Kind {
	case lang.List:
		var items []lang.Value
		for i, item := range v.Items {
			item, other := dropNulls(item)
			if other && items == nil {
				items = slices.Clone(v.Items)
			}
			if other {
				items[i] = item
			}
		}
		if items == nil {
			return v, false
		}
		v.Items = items
	case lang.Object:
		var fields []lang.Field // when it is not nil, the first i fields of v as they are to be
		for i, f := range v.Fields {
			value, other := dropNulls(f.Value)
			if (other || value.Kind == lang.Null) && !changed {
				fields, changed = append(make([]lang.Field, 0, len(v.Fields)), v.Fields[:i]...), true
			}
			if changed && value.Kind != lang.Null {
				fields = append(fields, lang.Field{Name: f.Name, Pos: f.Pos, Value: value})
			}
		}
		if !changed {
			return v, false
		}
		v.Fields = fields
	default:
		return v, false
	}
	return v, true
}

func (c *collector) fail(pos diag.Position, path, sub, message, hint string) {
	c.errs = append(c.errs, diag.Diagnostic{Code: "RENDER004", Pos: pos, Path: path + sub, Message: message, Hint: hint})
}

func stringField(v lang.Value, name string) (string, bool) {
	f, ok := v.Field(name)
	return f.Text, ok && f.Kind == lang.String && f.Text != ""
}

func describe(v lang.Value) string {
	switch v.Kind {
	case lang.Null:
		return "null"
	case lang.Bool, lang.Number:
		return v.Text
	case lang.String:
		return "a string"
	case lang.List:
		return fmt.Sprintf("a list of %d", len(v.Items))
	}
	if len(v.Fields) == 0 {
		return "an empty object"
	}
	names := make([]string, 0, 5)
	for i, f := range v.Fields {
		if i == 4 {
			names = append(names, "...")
			break
		}
		names = append(names, f.Name)
	}
	return "an object with the fields " + strings.Join(names, ", ")
}
