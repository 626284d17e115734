package gitopskind

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/cluster/structural"
)

//go:embed kinds.yaml
var kindsYAML []byte

// table is kinds.yaml, which explains its notation.
type table struct {
	Kinds []struct {
		Kind, Group string
		Versions    []string
		Fields      map[string]any
	}
	Types map[string]any
}

// loadSchemas returns a lazy schema for each "apiVersion kind".
var loadSchemas = sync.OnceValue(func() map[string]func() *structural.Schema {
	var t table
	if err := yaml.Unmarshal(kindsYAML, &t); err != nil {
		panic("kinds.yaml: " + err.Error())
	}
	schemas := map[string]func() *structural.Schema{}
	for _, k := range t.Kinds {
		maps.Copy(k.Fields, map[string]any{"apiVersion": "string", "kind": "string", "metadata": "object", "status": "object"})
		for _, version := range k.Versions {
			schemas[k.Group+"/"+version+" "+k.Kind] = sync.OnceValue(func() *structural.Schema {
				s, problems := structural.Parse(t.expandType(k.Fields, version), "", nil)
				if len(problems) > 0 {
					panic(fmt.Sprintf("kinds.yaml: %s: %v", k.Kind, problems))
				}
				return s
			})
		}
	}
	return schemas
})

// ListSchemas returns the schemas of all versions of a kind.
func ListSchemas(group, kind string) (schemas []*structural.Schema) {
	for _, name := range slices.Sorted(maps.Keys(loadSchemas())) {
		if strings.HasPrefix(name, group+"/") && strings.HasSuffix(name, " "+kind) {
			schemas = append(schemas, loadSchemas()[name]())
		}
	}
	return schemas
}

// expandType returns the OpenAPI schema of a type in an API version.
func (t table) expandType(written any, version string) map[string]any {
	switch v := written.(type) {
	case []any:
		return map[string]any{"type": structural.Array, "items": t.expandType(v[0], version)}
	case map[string]any:
		return t.expandObject(v, version)
	}
	switch name := fmt.Sprint(written); {
	case t.Types[name] != nil:
		return t.expandType(t.Types[name], version)
	case name == "any":
		return map[string]any{"x-kubernetes-preserve-unknown-fields": true}
	case name == structural.Object:
		return map[string]any{"type": name, "x-kubernetes-preserve-unknown-fields": true}
	case name == "duration":
		return map[string]any{"type": structural.String, "pattern": durationPattern}
	case name == "hostname":
		return map[string]any{"type": structural.String, "pattern": hostnamePattern}
	case strings.Contains(name, "|"):
		var values []any
		for value := range strings.SplitSeq(strings.TrimSuffix(name, "|"), "|") {
			values = append(values, value)
		}
		return map[string]any{"type": structural.String, "enum": values}
	default:
		return map[string]any{"type": name}
	}
}

func (t table) expandObject(fields map[string]any, version string) map[string]any {
	if value, ok := fields["*"]; ok {
		return map[string]any{"type": structural.Object, "additionalProperties": t.expandType(value, version)}
	}
	properties, required := map[string]any{}, []any{}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		name, stage, _ := strings.Cut(key, "@")
		if !strings.Contains(version, stage) {
			continue
		}
		name, isRequired := strings.CutSuffix(name, "!")
		if properties[name] = t.expandType(fields[key], version); isRequired {
			required = append(required, name)
		}
	}
	return map[string]any{"type": structural.Object, "properties": properties, "required": required}
}
