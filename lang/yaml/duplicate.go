package yaml

import (
	"bytes"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// codeDuplicate is the code of lang.Duplicate.
const codeDuplicate = "LANG003"

// ParseValues is Parse for chart values. As in Helm, the last of a repeated key counts.
// The warnings are those of FindDuplicates.
func ParseValues(file string, data []byte) (documents []lang.Value, warnings diag.List, err error) {
	documents, err = Parse(file, data)
	if !isDuplicate(err) {
		return documents, nil, err
	}

	defer func() { _ = recover() }() // see parseFile; the first error is returned
	c := newConverter(file, data)
	c.keepsLast = true
	documents, err = c.convertDocuments(data)
	return documents, FindDuplicates(file, data), err
}

func isDuplicate(err error) bool {
	problems := diag.From(err)
	return len(problems) > 0 && problems[0].Code == codeDuplicate
}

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
