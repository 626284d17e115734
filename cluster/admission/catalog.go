package admission

import (
	"bytes"
	"encoding/json"
	"maps"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/builtin"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
)

// catalog holds the schemas of cluster/builtin, each parsed on first use.
type catalog struct {
	// refs maps apiVersion and kind to a type name.
	refs  map[[2]string]string
	types map[string]json.RawMessage

	mu      sync.Mutex
	schemas map[string]*structural.Schema
}

var loadCatalog = sync.OnceValue(func() *catalog {
	file := builtin.Decode[json.RawMessage]()
	c := &catalog{refs: map[[2]string]string{}, types: file.Types, schemas: map[string]*structural.Schema{}}
	for _, k := range file.Kinds {
		c.refs[[2]string{k.APIVersion, k.Kind}] = k.Schema
	}
	return c
})

// TypeSchema returns the shared, read-only schema of a type in cluster/builtin,
// such as "meta/v1.ObjectMeta", or nil if there is no such type.
func TypeSchema(name string) *structural.Schema {
	c := loadCatalog()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.resolve(name)
}

// validateSchema applies the rules that Kubernetes declares on its types:
// required fields, enumerations, bounds and unique list keys.
func (p *problems) validateSchema(k api.Kind, t map[string]any) {
	s := TypeSchema(loadCatalog().refs[[2]string{k.APIVersion(), k.Kind}])
	if k.Custom {
		s = &structural.Schema{PreserveUnknown: true, Properties: map[string]*structural.Schema{"metadata": TypeSchema("meta/v1.ObjectMeta")}}
	}
	if s == nil {
		return
	}
	// The server writes managedFields, and may hold it in encoded form.
	if meta := tree(t).sub("metadata"); meta.has("managedFields") {
		t, meta = maps.Clone(t), maps.Clone(meta)
		delete(meta, "managedFields")
		t["metadata"] = map[string]any(meta)
	}
	for _, found := range s.Validate(k.Kind, t) {
		if found.Code == structural.CodeRepeated {
			p.warnings = append(p.warnings, found)
		} else {
			p.list = append(p.list, found)
		}
	}
}

func (c *catalog) resolve(name string) *structural.Schema {
	if s, ok := c.schemas[name]; ok {
		return s
	}
	raw, ok := c.types[name]
	if !ok {
		return nil
	}
	s := &structural.Schema{}
	c.schemas[name] = s // first, for types that contain themselves
	tree, err := object.Unmarshal(bytes.TrimSpace(raw))
	if err != nil {
		panic("admission: kubernetes.json: " + name + ": " + err.Error())
	}
	parsed, problems := structural.Parse(tree.(map[string]any), "", c.resolve)
	if len(problems) > 0 {
		panic("admission: kubernetes.json: " + name + ": " + problems[0].String())
	}
	*s = *parsed
	return s
}
