package workspace

import (
	"encoding/json"
	"reflect"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/builtin"
)

// openAPI is the part of an OpenAPI schema that completion uses.
type openAPI struct {
	Type, Description string
	Default           json.RawMessage
	Enum              []json.RawMessage
	Properties        map[string]openAPI
	Items             *openAPI
	// AdditionalProperties is a schema or a Boolean.
	AdditionalProperties json.RawMessage
}

// listValues returns the strings of the enumeration.
func (o openAPI) listValues(documentation string) (values []Completion) {
	for _, raw := range o.Enum {
		var text string
		if json.Unmarshal(raw, &text) == nil && text != "" {
			values = append(values, Completion{Label: text, Documentation: documentation})
		}
	}
	return values
}

// loadBuiltinTypes returns schemas by names such as "core/v1.PodSpec". They have the
// enumerations that the Go types lack.
var loadBuiltinTypes = sync.OnceValue(func() map[string]openAPI { return builtin.Decode[openAPI]().Types })

// newKubernetesSchema returns the schema of the Go type of a kind or of a part of one.
func newKubernetesSchema(t reflect.Type) schema {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}

	s := schema{typeName: t.Name()}
	switch {
	case t == reflect.TypeFor[corev1.ResourceList]():
		s.fields = listResourceNames
	case reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()): // such as a quantity
	case t.Kind() == reflect.Struct:
		s.fields = func() []schema { return listStructFields(t) }
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Map:
		element := newKubernetesSchema(t.Elem())
		s.element = func(string) schema { return element }
		s.typeName = "[..." + element.typeName + "]"
		if t.Kind() == reflect.Map {
			s.typeName = "{[string]: " + element.typeName + "}"
		}
	default:
		s.typeName = t.Kind().String()
	}
	return s
}

func listStructFields(t reflect.Type) (fields []schema) {
	descriptions := api.FindDocs(t)
	properties := loadBuiltinTypes()[strings.TrimPrefix(t.PkgPath(), "k8s.io/api/")+"."+t.Name()].Properties

	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		field := newKubernetesSchema(f.Type)
		if f.Anonymous && name == "" {
			fields = append(fields, field.listFields()...)
		}
		if name == "" || name == "-" {
			continue
		}

		field.name = name
		field.documentation = descriptions[name]
		field.values = properties[name].listValues(field.documentation)
		if items := properties[name].Items; items != nil && len(items.Enum) > 0 {
			field.element = func(string) schema { return schema{values: items.listValues(descriptions[name])} }
		}
		if t == reflect.TypeFor[corev1.VolumeResourceRequirements]() {
			field.fields = listVolumeResourceNames
		}
		fields = append(fields, field)
	}
	return fields
}

func listResourceNames() []schema {
	return []schema{
		{name: "cpu", typeName: "Quantity", documentation: `CPU in cores, such as 2 or "500m".`},
		{name: "memory", typeName: "Quantity", documentation: `Memory in bytes, such as "256Mi".`},
		{name: "ephemeral-storage", typeName: "Quantity", documentation: `Local disk space in bytes, such as "1Gi".`},
	}
}

func listVolumeResourceNames() []schema {
	return []schema{{name: "storage", typeName: "Quantity", documentation: `The size of the volume, such as "10Gi".`}}
}
