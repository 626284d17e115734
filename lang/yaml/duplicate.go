package yaml

import (
	"bytes"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// FindDuplicates returns a warning for each key that a mapping has twice with different
// values. It is for YAML that another tool reads or writes: Parse rejects such keys.
func FindDuplicates(file string, data []byte) (found diag.List) {
	defer func() { _ = recover() }() // see parseFile; the tool reports invalid YAML
	var visit func(n *yaml.Node, path string)
	visit = func(n *yaml.Node, path string) {
		if n.Kind != yaml.MappingNode {
			for i, item := range n.Content {
				visit(item, lang.JoinIndex(path, i))
			}
			return
		}
		values := map[string]*yaml.Node{}
		for pair := range slices.Chunk(n.Content, 2) {
			key, value := pair[0], pair[1]
			at := lang.JoinField(path, key.Value)
			if first := values[key.Value]; first != nil && key.Tag != "!!merge" && !isSameNode(first, value) {
				found = append(found, diag.Diagnostic{
					Code: lang.CodeDropped, Pos: diag.Position{File: file, Line: key.Line, Column: key.Column}, Path: at,
					Message: "is written twice with different values, and only one is kept", Hint: "keep one of the two",
				})
			}
			values[key.Value] = value
			visit(value, at)
		}
	}
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	for document := new(yaml.Node); decoder.Decode(document) == nil; document = new(yaml.Node) {
		visit(document.Content[0], "")
	}
	return found
}

func isSameNode(a, b *yaml.Node) bool {
	return a.Kind == b.Kind && a.Value == b.Value && slices.EqualFunc(a.Content, b.Content, isSameNode)
}
