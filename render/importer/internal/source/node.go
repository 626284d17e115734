// Package source builds the CUE files of an imported project.
package source

import (
	"slices"
	"strconv"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
)

// Node is a CUE value whose fields keep their order. A nil Node is an absent value:
// it can be read like an empty struct, and setting it has no effect.
type Node struct {
	Kind   lang.Kind
	Text   string
	Items  []*Node
	Fields []Field
	// reference is printed instead of the value.
	reference string
}

// Field is a member of a struct.
type Field struct {
	Name  string
	Value *Node
}

// NewStruct returns an empty struct.
func NewStruct() *Node { return &Node{Kind: lang.Object} }

// NewString returns a string.
func NewString(s string) *Node { return &Node{Kind: lang.String, Text: s} }

// NewInt returns a number.
func NewInt(n int) *Node { return &Node{Kind: lang.Number, Text: strconv.Itoa(n)} }

// NewBool returns true or false.
func NewBool(b bool) *Node { return &Node{Kind: lang.Bool, Text: strconv.FormatBool(b)} }

// NewStrings returns a list of strings, or nil for a nil slice.
func NewStrings(all []string) *Node {
	if all == nil {
		return nil
	}
	n := &Node{Kind: lang.List}
	for _, s := range all {
		n.Items = append(n.Items, NewString(s))
	}
	return n
}

// NewExpression returns a value that is printed as a CUE expression.
func NewExpression(value *Node, expression string) *Node {
	n := value.Clone()
	n.reference = expression
	return n
}

// leadingFields come first in a struct, as they do in manifests.
var leadingFields = []string{"apiVersion", "kind", "name", "namespace", "image", "metadata", "requests"}

// Parse converts JSON.
func Parse(json []byte) (*Node, error) {
	v, err := lang.ParseJSON("", json)
	return convertValue(v), err
}

func convertValue(v lang.Value) *Node {
	n := &Node{Kind: v.Kind, Text: v.Text}
	for _, item := range v.Items {
		n.Items = append(n.Items, convertValue(item))
	}
	for _, f := range v.Fields {
		n.Fields = append(n.Fields, Field{f.Name, convertValue(f.Value)})
	}
	n.Order(leadingFields...)
	return n
}

// Order moves the named fields to the front.
func (n *Node) Order(names ...string) {
	rank := func(f Field) int {
		if i := slices.Index(names, f.Name); i >= 0 {
			return i
		}
		return len(names)
	}
	slices.SortStableFunc(n.Fields, func(a, b Field) int { return rank(a) - rank(b) })
}

// Get returns a nested field, or nil.
func (n *Node) Get(path ...string) *Node {
	for _, name := range path {
		i := slices.IndexFunc(n.Members(), func(f Field) bool { return f.Name == name })
		if i < 0 {
			return nil
		}
		n = n.Fields[i].Value
	}
	return n
}

// GetText returns the text of a nested scalar, or "".
func (n *Node) GetText(path ...string) string {
	if n = n.Get(path...); n == nil {
		return ""
	}
	return n.Text
}

// Members returns the fields of a struct.
func (n *Node) Members() []Field {
	if n == nil {
		return nil
	}
	return n.Fields
}

// Elements returns the items of a list.
func (n *Node) Elements() []*Node {
	if n == nil {
		return nil
	}
	return n.Items
}

// HasOnly reports whether n is a struct without other fields than these.
func (n *Node) HasOnly(names ...string) bool {
	return n != nil && n.Kind == lang.Object && !slices.ContainsFunc(n.Fields, func(f Field) bool { return !slices.Contains(names, f.Name) })
}

// Set sets a nested field, creating its parents, and returns n.
func (n *Node) Set(value *Node, path ...string) *Node {
	if value == nil {
		return n
	}
	i := slices.IndexFunc(n.Fields, func(f Field) bool { return f.Name == path[0] })
	if i < 0 {
		i, n.Fields = len(n.Fields), append(n.Fields, Field{path[0], NewStruct()})
	}
	if len(path) == 1 {
		n.Fields[i].Value = value
	} else {
		n.Fields[i].Value.Set(value, path[1:]...)
	}
	return n
}

// Append adds an item to a nested list, which it creates if needed.
func (n *Node) Append(item *Node, path ...string) {
	n.Set(&Node{Kind: lang.List, Items: append(n.Get(path...).Elements(), item)}, path...)
}

// Take removes and returns a nested field. It also removes parents that this empties.
func (n *Node) Take(path ...string) *Node {
	value := n.Get(path...)
	if value == nil {
		return nil
	}
	child := n.Get(path[0])
	if len(path) > 1 {
		child.Take(path[1:]...)
	}
	if len(path) == 1 || len(child.Fields) == 0 {
		n.Fields = slices.DeleteFunc(n.Fields, func(f Field) bool { return f.Name == path[0] })
	}
	return value
}

// Clone returns a deep copy.
func (n *Node) Clone() *Node {
	if n == nil {
		return nil
	}
	c := &Node{Kind: n.Kind, Text: n.Text, reference: n.reference}
	for _, item := range n.Items {
		c.Items = append(c.Items, item.Clone())
	}
	for _, f := range n.Fields {
		c.Fields = append(c.Fields, Field{f.Name, f.Value.Clone()})
	}
	return c
}

// Equal reports whether two values are the same, in any order of fields.
func (n *Node) Equal(other *Node) bool {
	if n == nil || other == nil {
		return n == other
	}
	return n.Kind == other.Kind && n.Text == other.Text && len(n.Fields) == len(other.Fields) &&
		slices.EqualFunc(n.Items, other.Items, (*Node).Equal) &&
		!slices.ContainsFunc(n.Fields, func(f Field) bool { return !f.Value.Equal(other.Get(f.Name)) })
}

func (n *Node) formatScalar() string {
	if n.reference != "" {
		return n.reference
	}
	return string(cue.AppendValue(nil, lang.Value{Kind: n.Kind, Text: n.Text}))
}

func (n *Node) isScalar() bool { return n.reference != "" || len(n.Items)+len(n.Fields) == 0 }
