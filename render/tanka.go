package render

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// An Environment of Tanka is no object of an API: it has documents in its field data, and
// says which namespace those are in that name none. One that has its documents in a
// main.jsonnet instead is the file spec.json beside it.

// tankaSpec is the name of that file.
const tankaSpec = "spec.json"

func isSpec(e fs.DirEntry) bool { return e.Name() == tankaSpec }

// isTanka reports whether a value is an Environment of Tanka.
func isTanka(apiVersion, kind string) bool {
	return kind == "Environment" && strings.HasPrefix(apiVersion, "tanka.dev/")
}

// tanka takes the documents of an Environment.
func (c *collector) tanka(v lang.Value, path string, near diag.Position) {
	if c.env.chosen != "" && readName(v) != c.env.chosen {
		return
	}
	c.addTankaPin(v, near)
	outer, state := c.namespace, c.env
	c.env.chosen = "" // for nested environments
	c.readTankaDefaults(v, false)
	c.namespace = cmp.Or(tankaNamespace(v), outer)
	data, _ := v.Field("data")
	c.walk(data, path+".data", near)
	c.namespace, c.env = outer, state
}

// tankaNamespace is the namespace that an Environment says.
func tankaNamespace(v lang.Value) string {
	spec, _ := v.Field("spec")
	namespace, _ := stringField(spec, "namespace")
	return namespace
}

// addTankaPin records the cluster that an Environment names.
func (c *collector) addTankaPin(v lang.Value, pos diag.Position) {
	spec, _ := v.Field("spec")
	server, _ := spec.Field("apiServer")
	names, _ := spec.Field("contextNames")
	if server.Kind != lang.Null && server.Kind != lang.String {
		c.fail(own(pos, server.Pos), "", ".spec.apiServer", "must be a string", "")
	}
	if names.Kind != lang.Null && names.Kind != lang.List {
		c.fail(own(pos, names.Pos), "", ".spec.contextNames", "must be a list", "")
	}
	pin := ClusterPin{Pos: pos}
	pin.Server, _ = stringField(spec, "apiServer")
	for _, name := range names.Items {
		if _, err := regexp.Compile(name.Text); err != nil || name.Kind != lang.String {
			c.fail(own(pos, name.Pos), "", ".spec.contextNames", "must hold context names or regular expressions", "")
		}
		pin.Contexts = append(pin.Contexts, name.Text)
	}
	if pin.Server != "" || len(pin.Contexts) > 0 {
		c.pins = append(c.pins, pin)
	}
}

// readTankaSpec returns the Environment beside a Jsonnet program, or null, and
// records its pin.
func (c *collector) readTankaSpec(r *lang.Reader, entry string) lang.Value {
	if path.Base(entry) == JsonnetMain {
		entry = path.Dir(entry)
	} else if entries, err := r.ReadDir(entry); err != nil || !slices.ContainsFunc(entries, isSpec) {
		return lang.Value{} // to look for it would be one more thing to look for each time
	}
	file := path.Join(entry, tankaSpec)
	data, err := r.ReadFile(file)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			c.errs = append(c.errs, diag.From(lang.Failure(diag.Position{}, file, err))...)
		}
		return lang.Value{}
	}
	v, err := lang.ParseJSON(file, data)
	// Ignoring a malformed Environment, such as one in UTF-16, would drop its cluster pin.
	if err != nil && bytes.Contains(bytes.ReplaceAll(data, []byte{0}, nil), []byte("tanka.dev")) {
		c.errs = append(c.errs, diag.From(err)...)
	}
	apiVersion, _ := stringField(v, "apiVersion")
	kind, _ := stringField(v, "kind")
	// A missing or misspelled type must not lift the restriction.
	if err == nil && (apiVersion == "" || kind == "Environment" || strings.Contains(apiVersion, "tanka.dev")) {
		c.addTankaPin(v, v.Pos)
	}
	if err != nil || !isTanka(apiVersion, kind) {
		return lang.Value{} // it is somebody else's
	}
	return v
}
