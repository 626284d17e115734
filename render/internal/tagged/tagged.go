// Package tagged derives the reader, the JSON Schema and the reference of a YAML file from
// one set of tagged structs. A scalar is read as it is written, so 1.30 stays "1.30".
//
// The tag yaml has a field's name, and then any of these options:
//
//	required  the field must be present
//	empty     its text may be empty
//	null      a mapping in it may be null
//	inline    the field is a struct whose fields belong to its parent
//	short     it takes its parent's whole node, unless that is a mapping of other fields
//	key       it takes the parent's key; a slice of such structs is a mapping, in the file's order
//	pos       it gets the position of its parent
//	positions it gets the position of each of its parent's fields
//	path      it gets the path of its parent
//
// The tags is and keys name the [Format] of the field's scalars and of its keys. The tag enum
// lists the values of a scalar, separated by spaces, and doc describes the field. A
// [yaml.Node] takes any value. Fields without the tag yaml are skipped.
package tagged

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// A Definition holds what the tags of a file's structs refer to.
type Definition struct {
	// File and Code are those of the diagnostics.
	File, Code  string
	Formats     map[string]Format
	Conversions []Conversion
}

// A Format validates a scalar, and returns the value of its field.
type Format func(text string) (any, error)

// A Conversion says that one type is written as another.
type Conversion struct {
	from, to reflect.Type
	convert  func(from reflect.Value) (any, error)
}

// Convert makes the reader fill a To by reading a From without errors, and calling convert.
// The types may be equal, to check a value as a whole.
func Convert[From, To any](convert func(From) (To, error)) Conversion {
	return Conversion{reflect.TypeFor[From](), reflect.TypeFor[To](), func(from reflect.Value) (any, error) {
		return convert(from.Interface().(From))
	}}
}

// A Problem is the error of a Format or a Conversion, with its remedy.
type Problem struct {
	// Field names the field of a struct that is wrong. It is empty for the value as a whole.
	Field         string
	Message, Hint string
}

func (p Problem) Error() string { return p.Message }

// Errorf returns a Problem without a hint.
func Errorf(format string, args ...any) Problem {
	return Problem{Message: fmt.Sprintf(format, args...)}
}

// WithHint returns the problem with a remedy.
func (p Problem) WithHint(hint string) Problem {
	p.Hint = hint
	return p
}

// In returns the problem for one field.
func (p Problem) In(field string) Problem {
	p.Field = field
	return p
}

// field is a tagged field. It also describes the items of the field's slice or map.
type field struct {
	reflect.StructField
	name    string
	options []string
}

func (f field) has(option string) bool { return slices.Contains(f.options, option) }

func (f field) listValues() []string { return strings.Fields(f.Tag.Get("enum")) }

// listFields returns the tagged fields of a struct, with those of its inline fields.
func listFields(t reflect.Type) (fields []field) {
	for structField := range t.Fields() {
		tag, isTagged := structField.Tag.Lookup("yaml")
		parts := strings.Split(tag, ",")
		f := field{structField, parts[0], parts[1:]}

		if f.has("inline") {
			for _, inner := range listFields(f.Type) {
				inner.Index = slices.Concat(f.Index, inner.Index)
				fields = append(fields, inner)
			}
		} else if isTagged {
			fields = append(fields, f)
		}
	}
	return fields
}

// listNamed returns the fields that are keys in the file.
func listNamed(t reflect.Type) []field {
	return slices.DeleteFunc(listFields(t), func(f field) bool { return f.name == "" })
}

func findOption(t reflect.Type, option string) (field, bool) {
	for _, f := range listFields(t) {
		if f.has(option) {
			return f, true
		}
	}
	return field{}, false
}

// findConversion returns the conversion to a type. Without one, from is the type itself.
func (d Definition) findConversion(to reflect.Type) Conversion {
	for _, c := range d.Conversions {
		if c.to == to {
			return c
		}
	}
	return Conversion{from: to}
}

// A shape is the kind of node that a type is written as.
type shape int

const (
	anything shape = iota
	scalar
	list
	dictionary // a mapping whose keys the user chooses
	record     // a mapping of fields
)

func (d Definition) findShape(t reflect.Type, f field) shape {
	switch {
	case t == reflect.TypeFor[yaml.Node]():
		return anything
	case t.Kind() == reflect.Map:
		return dictionary
	case t.Kind() == reflect.Slice:
		if item := d.findConversion(t.Elem()).from; item.Kind() == reflect.Struct {
			if _, hasKey := findOption(item, "key"); hasKey {
				return dictionary
			}
		}
		return list
	case t.Kind() == reflect.Struct && f.Tag.Get("is") == "":
		return record
	}
	return scalar
}
