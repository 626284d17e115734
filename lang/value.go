package lang

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
)

// Kind is the JSON type of a Value.
type Kind uint8

// The JSON types.
const (
	Null Kind = iota
	Bool
	Number
	String
	List
	Object
)

// Value is a JSON value with its source position. Numbers keep their exact
// decimal text: no value ever passes through a float64.
type Value struct {
	Kind Kind `json:"k"`
	// IsBytes marks a String whose Text is the base64 encoding of CUE bytes.
	IsBytes bool          `json:"-"`
	Pos     diag.Position `json:"p,omitzero"`
	// Text is the number's canonical decimal text, or the string's content;
	// for a Bool it is "true" or "false".
	Text string `json:"t,omitempty"`
	// Items are a List's elements.
	Items []Value `json:"i,omitempty"`
	// Fields are an Object's members, sorted by name, without duplicates.
	Fields []Field `json:"f,omitempty"`
}

// Field is a member of an Object. Pos is the position of its key.
type Field struct {
	Name  string        `json:"n"`
	Pos   diag.Position `json:"p,omitzero"`
	Value Value         `json:"v"`
}

// Field returns the named member, and whether there is one.
func (v Value) Field(name string) (Value, bool) {
	for _, f := range v.Fields {
		if f.Name == name {
			return f.Value, true
		}
	}
	return Value{}, false
}

// With returns a copy of an object, or of null, with one member set.
func (v Value) With(name string, value Value) Value {
	i, found := slices.BinarySearchFunc(v.Fields, name, func(f Field, name string) int { return strings.Compare(f.Name, name) })
	v.Kind, v.Fields = Object, slices.Clone(v.Fields)
	if !found {
		v.Fields = slices.Insert(v.Fields, i, Field{Name: name})
	}
	v.Fields[i].Value = value
	return v
}

// Without returns a copy of an object without a member.
func (v Value) Without(name string) Value {
	v.Fields = slices.DeleteFunc(slices.Clone(v.Fields), func(f Field) bool { return f.Name == name })
	return v
}

// Get returns the value below nested members, or null.
func (v Value) Get(names ...string) Value {
	for _, name := range names {
		v, _ = v.Field(name)
	}
	return v
}

// HasBytes reports whether IsBytes is set anywhere in v.
func (v Value) HasBytes() bool {
	for i := range v.Fields {
		if v.Fields[i].Value.HasBytes() {
			return true
		}
	}
	return v.IsBytes || slices.ContainsFunc(v.Items, Value.HasBytes)
}

// NewString returns a string without a position.
func NewString(text string) Value { return Value{Kind: String, Text: text} }
