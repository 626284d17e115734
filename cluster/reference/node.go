package reference

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
)

// Node is a part of a decoded document. Its methods treat a value of the wrong type
// as absent, so they are safe on documents that have not been validated.
type Node struct {
	// Value is JSON as Object.Tree returns it.
	Value any
	// Path is the position in the document, such as .spec.rules[0].
	Path string
}

// Find returns the values at a dotted path. A list on the way or at the end stands
// for its items, and the step * for all members of a map.
func (n Node) Find(path string) []Node { return n.appendMatches(nil, path) }

func (n Node) appendMatches(found []Node, path string) []Node {
	if items, isList := n.Value.([]any); isList {
		for i, item := range items {
			found = Node{item, api.IndexPath(n.Path, i)}.appendMatches(found, path)
		}
		return found
	}

	name, rest, _ := strings.Cut(path, ".")
	switch {
	case n.Value == nil:
		return found
	case path == "":
		return append(found, n)
	case name != "*":
		return n.Member(name).appendMatches(found, rest)
	}

	for _, key := range n.Keys() {
		found = n.Member(key).appendMatches(found, rest)
	}
	return found
}

// Member returns a member of a map, or the zero Node.
func (n Node) Member(name string) Node {
	members, _ := n.Value.(map[string]any)
	if value := members[name]; value != nil {
		return Node{value, api.FieldPath(n.Path, name)}
	}
	return Node{}
}

// Get returns the value at a dotted path through maps, or the zero Node.
func (n Node) Get(path string) Node {
	if path == "" {
		return n
	}
	if value := n.lookUp(path); value != nil {
		return Node{value, n.Path + "." + path}
	}
	return Node{}
}

func (n Node) lookUp(path string) any {
	value := n.Value
	for path != "" && value != nil {
		var name string
		name, path, _ = strings.Cut(path, ".")
		members, _ := value.(map[string]any)
		value = members[name]
	}
	return value
}

// Has reports whether there is a value at a dotted path through maps.
func (n Node) Has(path string) bool { return n.lookUp(path) != nil }

// IsTrue reports whether the value at a dotted path through maps is true.
func (n Node) IsTrue(path string) bool { return n.lookUp(path) == true }

// Text returns the string or number at a dotted path through maps, or "".
func (n Node) Text(path string) string {
	switch value := n.lookUp(path).(type) {
	case string:
		return value
	case json.Number:
		return string(value)
	}
	return ""
}

// Texts returns the strings and numbers among the results of Find.
func (n Node) Texts(path string) (texts []string) {
	for _, found := range n.Find(path) {
		if text := found.Text(""); text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

// Keys returns the sorted keys of a map.
func (n Node) Keys() []string {
	members, _ := n.Value.(map[string]any)
	return slices.Sorted(maps.Keys(members))
}

// TextMap returns the members of a map as strings, such as labels.
func (n Node) TextMap() map[string]string {
	texts := map[string]string{}
	for _, name := range n.Keys() {
		texts[name] = n.Member(name).Text("")
	}
	return texts
}
