// Package schemadir validates custom resources against a directory of JSON Schemas in
// one of kubeconform's layouts. It reads only the schemas that are asked for, and
// nothing outside of the directory.
package schemadir

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/schema"
)

// baseURL is the directory's address for resolving $ref.
const baseURL = "file:///writ-schemas/"

var schemaName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-z0-9.-]+[_-]v[0-9][a-z0-9]*\.json$`) })

// Dir is a directory of schemas. It needs no closing and is safe for concurrent use.
type Dir struct {
	name     string
	reader   *lang.Reader
	mu       sync.Mutex
	compiler *jsonschema.Compiler
	schemas  map[string]*jsonschema.Schema // by "apiVersion kind"; nil if there is none
}

// rootFS is a directory that symlinks cannot leave.
type rootFS string

func (dir rootFS) Open(name string) (fs.File, error) {
	root, err := os.OpenRoot(string(dir))
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return root.Open(name)
}

func (dir rootFS) Stat(name string) (fs.FileInfo, error) {
	root, err := os.OpenRoot(string(dir))
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return root.Stat(name)
}

// Open returns nil unless dir is a directory with schemas. Errors and reads call the
// directory name.
func Open(dir, name string) *Dir {
	d := &Dir{name: name, reader: lang.NewReader(lang.Program{FS: rootFS(dir)}), compiler: jsonschema.NewCompiler(), schemas: map[string]*jsonschema.Schema{}}
	if !d.holdsSchemas(".") {
		return nil
	}
	// Schemas made from CRDs name no draft, and mean a duration as Go writes it.
	d.compiler.DefaultDraft(jsonschema.Draft4)
	d.compiler.RegisterFormat(&jsonschema.Format{Name: "duration", Validate: func(any) error { return nil }})
	d.compiler.UseLoader(loader{d})
	return d
}

// holdsSchemas reports whether a directory, or at the top one of its groups, has a schema.
func (d *Dir) holdsSchemas(dir string) bool {
	entries, _ := d.reader.ReadDir(dir) // the caller reads it for CRDs next, and reports the error
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		name := path.Join(dir, e.Name())
		if !schemaName().MatchString(e.Name()) {
			return dir == "." && !e.Type().IsRegular() && !strings.HasPrefix(name, ".") && d.holdsSchemas(name)
		}
		data, _ := d.reader.ReadFile(name)
		return !isManifest(name, data)
	})
}

func isManifest(name string, data []byte) bool {
	v, err := lang.ParseJSON(name, data)
	return err == nil && v.Get("kind").Kind == lang.String
}

// ListCRDFiles returns the files at the top of the directory that may hold CRDs.
func (d *Dir) ListCRDFiles() (names []string) {
	entries, _ := d.reader.ReadDir(".") // Open has read it
	for _, e := range entries {
		if name := e.Name(); slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name)) && !schemaName().MatchString(name) {
			if data, err := d.reader.ReadFile(name); err != nil || bytes.Contains(data, []byte("CustomResourceDefinition")) && bytes.Contains(data, []byte("apiextensions.k8s.io/")) {
				names = append(names, name)
			}
		}
	}
	return names
}

// Reads lists what the results so far depend on.
func (d *Dir) Reads() []lang.Read {
	reads := d.reader.Reads()
	for i := range reads {
		reads[i].File = d.name + "/" + reads[i].File
		if reads[i].File == d.name+"/./" {
			reads[i].File = d.name + "/"
		}
	}
	return reads
}

// Check validates an object, or returns nil if the directory has no schema for it.
// A broken schema is a diag.List.
func (d *Dir) Check(o object.Object) (*schema.Result, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	key := o.APIVersion() + " " + o.Kind()
	s, ok := d.schemas[key]
	if !ok {
		var err error
		if s, err = d.findSchema(o); err != nil {
			return nil, err
		}
		d.schemas[key] = s
	}
	if s == nil {
		return nil, nil
	}
	found := schema.CheckMeta(o.Kind(), o.Namespace() != "", o)
	tree := object.DropNulls(o.Tree()) // as the API server does
	if invalid, ok := errors.AsType[*jsonschema.ValidationError](s.Validate(tree)); ok {
		found.Problems = append(found.Problems, translator{d.compiler, o.Kind(), tree}.listProblems(invalid)...)
	}
	return &found, nil
}

// findSchema compiles the first file that exists, from the most specific name to the least.
func (d *Dir) findSchema(o object.Object) (*jsonschema.Schema, error) {
	kind, group, version := o.Kind(), o.Group(), path.Base(o.APIVersion())
	label, _, _ := strings.Cut(group, ".")
	for _, name := range []string{group + "/" + kind + "_" + version, kind + "-" + group + "-" + version, kind + "-" + label + "-" + version, kind + "_" + version} {
		name = strings.ToLower(name) + ".json"
		if !fs.ValidPath(name) || !schemaName().MatchString(path.Base(name)) {
			continue
		}
		data, err := d.reader.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			continue
		} else if isManifest(name, data) {
			return nil, d.describeBroken(name, errors.New("it is a manifest"))
		}
		s, err := d.compiler.Compile(baseURL + name)
		if err != nil {
			return nil, d.describeBroken(name, err)
		}
		return s, nil
	}
	return nil, nil
}

func (d *Dir) describeBroken(name string, err error) diag.List {
	if load, ok := errors.AsType[*jsonschema.LoadURLError](err); ok {
		if list, ok := errors.AsType[diag.List](load.Err); ok {
			return list
		}
		err = load.Err
	}
	message := strings.Join(strings.Fields(strings.ReplaceAll(err.Error(), baseURL, "")), " ")
	return diag.List{{Code: "SCHEMA", Pos: diag.Position{File: path.Join(d.name, name)}, Message: "invalid JSON Schema: " + message, Hint: "fix or remove the file, or supply the kind's CRD"}}
}

// loader resolves the URLs of schemas and of their references.
type loader struct{ *Dir }

func (l loader) Load(address string) (any, error) {
	name, ok := strings.CutPrefix(address, baseURL)
	name, err := url.PathUnescape(name)
	if !ok || err != nil {
		return nil, fmt.Errorf("it refers to %s, which is outside of the schema directory", address)
	}
	data, err := l.reader.ReadFile(name)
	if err != nil {
		return nil, err
	}
	v, err := lang.ParseJSON(path.Join(l.name, name), data)
	if err != nil {
		return nil, err
	}
	return object.Unmarshal(v.AppendJSON(nil))
}
