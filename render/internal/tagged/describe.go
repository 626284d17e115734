package tagged

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
)

// unwrap returns the type that t is written as, and the field that describes it.
func (d Definition) unwrap(t reflect.Type, f field) (reflect.Type, field) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}

	t = d.findConversion(t).from
	if d.findShape(t, f) == record && len(listNamed(t)) == 0 {
		short, _ := findOption(t, "short")
		return d.unwrap(short.Type, short)
	}
	return t, f
}

// BuildSchema returns the JSON Schema of a file that is read into a t.
func (d Definition) BuildSchema(t reflect.Type) map[string]any {
	schema := d.describe(t, field{options: []string{"null"}})
	schema["$schema"] = "http://json-schema.org/draft-07/schema#"
	schema["title"] = d.File
	return schema
}

func (d Definition) describe(t reflect.Type, f field) map[string]any {
	t, f = d.unwrap(t, f)

	switch shape := d.findShape(t, f); {
	case shape == anything:
		return map[string]any{}
	case shape == list:
		return map[string]any{"type": "array", "items": d.describe(t.Elem(), f)}
	case shape == dictionary:
		return map[string]any{"type": "object", "additionalProperties": d.describe(t.Elem(), f)}
	case shape == record:
		return d.describeRecord(t, f)
	case len(f.listValues()) > 0:
		return map[string]any{"enum": f.listValues()}
	case t.Kind() == reflect.Bool && f.Tag.Get("is") == "":
		return map[string]any{"type": "boolean"}
	}
	return map[string]any{"type": scalarTypes}
}

var scalarTypes = []string{"string", "number", "boolean"}

func (d Definition) describeRecord(t reflect.Type, f field) map[string]any {
	types := []string{"object"}
	if f.has("null") {
		types = append(types, "null")
	}
	if _, ok := findOption(t, "short"); ok {
		types = append(types, scalarTypes...)
	}

	properties := map[string]any{}
	schema := map[string]any{"type": types, "properties": properties, "additionalProperties": false}

	var required []string
	for _, f := range listNamed(t) {
		property := d.describe(f.Type, f)
		property["description"] = f.Tag.Get("doc")
		properties[f.name] = property

		if f.has("required") {
			required = append(required, f.name)
			schema["required"] = required
		}
	}
	return schema
}

// A Row is one field in the reference of a file.
type Row struct {
	// Syntax is the indented name of the field, with a sketch of its value.
	Syntax string
	Doc    string
}

// ListRows returns the reference of a file that is read into a t. It lists the fields of each
// struct once, where the struct first appears.
func (d Definition) ListRows(t reflect.Type) []Row {
	t, _ = d.unwrap(t, field{})
	return d.appendRows(nil, t, "", map[reflect.Type]bool{})
}

func (d Definition) appendRows(rows []Row, t reflect.Type, indent string, isListed map[reflect.Type]bool) []Row {
	for _, f := range listNamed(t) {
		text, inner := d.sketch(f.Type, f)
		rows = append(rows, Row{fmt.Sprintf("%s%s: %s", indent, f.name, text), f.Tag.Get("doc")})

		if inner != nil && !isListed[inner] {
			isListed[inner] = true
			rows = d.appendRows(rows, inner, indent+"  ", isListed)
		}
	}
	return rows
}

// sketch returns the form of a value, and the struct inside it, if there is one.
func (d Definition) sketch(t reflect.Type, f field) (string, reflect.Type) {
	t, f = d.unwrap(t, f)

	switch shape := d.findShape(t, f); {
	case shape == anything:
		return "VALUE", nil
	case shape == list:
		text, inner := d.sketch(t.Elem(), f)
		return "[" + text + "]", inner
	case shape == dictionary:
		text, inner := d.sketch(t.Elem(), f)
		return "{NAME: " + text + "}", inner
	case shape == record:
		return "{...}", t
	case len(f.listValues()) > 0:
		return strings.Join(f.listValues(), "|"), nil
	case t.Kind() == reflect.Bool && f.Tag.Get("is") == "":
		return "true|false", nil
	}
	return strings.ToUpper(cmp.Or(f.Tag.Get("is"), "text")), nil
}
