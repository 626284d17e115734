package yaml

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// maxAliased bounds the nodes that the aliases of one file expand to.
const maxAliased = 100_000

// converter turns the nodes of one file into values.
type converter struct {
	file  string
	lines []string
	// aliased counts the nodes made while inside is positive, which is how
	// many aliases are being expanded.
	aliased, inside int
	// start is the line on which the present document begins.
	start int
	// open are the values that aliases are being expanded to.
	open map[*yaml.Node]bool
	// later says that the file is of YAML 1.2, to which some scalars mean others.
	later bool
	// manifest says that the file must mean the same to kubectl.
	manifest bool
	// keepsLast lets a repeated key replace the earlier one.
	keepsLast bool
	// last is the place asked for last. The nodes of a long line come in order,
	// and counting from its start each time would take quadratic time.
	last place
}

// place is a character of a line and the byte that it begins with; all count
// from 0, but lines from 1.
type place struct{ line, character, byte int }

func newConverter(file string, data []byte) *converter {
	text, later := asYAML11(data)
	return &converter{file: file, open: map[*yaml.Node]bool{}, lines: strings.Split(string(text), "\n"), later: later}
}

func newDecoder(data []byte) *yaml.Decoder {
	text, _ := asYAML11(data)
	return yaml.NewDecoder(bytes.NewReader(text))
}

// asYAML11 is a file as the parser wants it. It is UTF-8, has no byte-order marks, and no directives
// that it is YAML 1.2, which the parser refuses; later says whether there was any.
// Directives are before a document, where nothing else is. Its last line ends, as kubectl
// sees to: a block of text at the end of a file has the same value with and without.
func asYAML11(data []byte) (_ []byte, later bool) {
	data = lang.DecodeText(data)
	if bytes.Contains(data, []byte("\uFEFF")) {
		data = documentBOM.ReplaceAll(data, []byte("$1$2"))
	}
	if len(data) > 0 && data[len(data)-1] != '\n' {
		data = append(slices.Clip(data), '\n')
	}
	if !bytes.Contains(data, []byte("%YAML")) {
		return data, false
	}
	lines, between := bytes.Split(bytes.Clone(data), []byte("\n")), true
	for _, line := range lines {
		if between && yaml12.Match(line) {
			copy(line, "#")
			later = true
		}
		bare := bytes.TrimSpace(line)
		between = bytes.Equal(bare, []byte("...")) || between && (len(bare) == 0 || bare[0] == '#' || bare[0] == '%')
	}
	return bytes.Join(lines, []byte("\n")), later
}

// documentBOM matches a byte-order mark after or before a document separator, where
// concatenating files leaves it.
var documentBOM = regexp.MustCompile(`(?m)(^---[ \t]*(?:#.*)?\r?\n)\x{FEFF}|^\x{FEFF}(---\s)`)

var yaml12 = regexp.MustCompile(`^%YAML\s+1\.2\s*(#.*)?$`)

func parseYAML(file string, data []byte, manifest bool) ([]lang.Value, error) {
	if err := lang.CheckText(file, data); err != nil {
		return nil, err
	}
	c := newConverter(file, data)
	c.manifest = manifest
	return c.convertDocuments(data)
}

func (c *converter) convertDocuments(data []byte) ([]lang.Value, error) {
	decoder := newDecoder(data)
	var documents []lang.Value
	for {
		var node yaml.Node
		if err := decoder.Decode(&node); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, c.syntax(err)
		}
		v, err := c.value(&node, 0)
		if err != nil {
			return nil, err
		}
		if v.Kind != lang.Null {
			documents = append(documents, v)
		}
	}
}

// position converts the parser's column, which counts characters, to bytes.
func (c *converter) position(n *yaml.Node) diag.Position {
	p := diag.Position{File: c.file, Line: n.Line, Column: n.Column}
	if n.Line < 1 || n.Line > len(c.lines) {
		return p
	}
	if n.Line != c.last.line || n.Column-1 < c.last.character {
		c.last = place{line: n.Line}
	}
	line := c.lines[n.Line-1]
	for ; c.last.character < n.Column-1; c.last.character++ {
		_, size := utf8.DecodeRuneInString(line[c.last.byte:])
		c.last.byte += size
	}
	p.Column = c.last.byte + 1
	return p
}

func (c *converter) fail(n *yaml.Node, code, message, hint string) error {
	return diag.List{{Code: code, Pos: c.position(n), Message: message, Hint: hint}}
}

func (c *converter) value(n *yaml.Node, depth int) (lang.Value, error) {
	if depth > lang.MaxDepth {
		return lang.Value{}, c.fail(n, "YAML004", "lists and mappings nest deeper than "+strconv.Itoa(lang.MaxDepth), "")
	}
	if c.inside > 0 {
		if c.aliased++; c.aliased > maxAliased {
			return lang.Value{}, c.fail(n, "YAML004", "the aliases of this file expand to more than "+strconv.Itoa(maxAliased)+" values", "write the values out, or use CUE or Jsonnet")
		}
	}
	v := lang.Value{Pos: c.position(n)}
	var err error
	switch n.Kind {
	case yaml.DocumentNode:
		c.start = n.Line
		return c.value(n.Content[0], depth)
	case yaml.AliasNode:
		if _, err := c.target(n); err != nil {
			return v, err
		}
		if c.open[n.Alias] {
			return v, c.fail(n, "YAML004", "*"+n.Value+" refers to a value that contains it", "write the value without an alias")
		}
		c.inside++
		c.open[n.Alias] = true
		defer func() { c.inside--; delete(c.open, n.Alias) }()
		return c.value(n.Alias, depth+1)
	case yaml.SequenceNode:
		if err := c.collectionTag(n, "!!seq"); err != nil {
			return v, err
		}
		v.Kind, v.Items = lang.List, make([]lang.Value, 0, len(n.Content))
		for _, child := range n.Content {
			item, err := c.value(child, depth+1)
			if err != nil {
				return v, err
			}
			v.Items = append(v.Items, item)
		}
	case yaml.MappingNode:
		if err := c.collectionTag(n, "!!map"); err != nil {
			return v, err
		}
		v.Kind = lang.Object
		v.Fields, err = c.mapping(n, depth)
	case yaml.ScalarNode:
		v.Kind, v.Text, err = c.scalar(n)
	}
	return v, err
}

func (c *converter) collectionTag(n *yaml.Node, want string) error {
	if n.Style&yaml.TaggedStyle == 0 || n.ShortTag() == want {
		return nil
	}
	return c.fail(n, "YAML006", "unknown tag "+n.ShortTag(), "remove the tag; JSON has no such type")
}

func (c *converter) mapping(n *yaml.Node, depth int) ([]lang.Field, error) {
	fields := []lang.Field{}
	at := map[string]diag.Position{}
	var merges []mergeKey
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if isMerge(key) {
			merges = append(merges, mergeKey{key, value, len(fields)})
			continue
		}
		name, err := c.key(key)
		if err != nil {
			return nil, err
		}
		f := lang.Field{Name: name, Pos: c.position(key)}
		first, isRepeated := at[name]
		if isRepeated && !c.keepsLast {
			return nil, lang.Duplicate(f, first)
		}
		at[name] = f.Pos
		if f.Value, err = c.value(value, depth+1); err != nil {
			if isSecret(n, name) {
				err = withoutValue(err)
			}
			return nil, err
		}
		if isRepeated {
			fields[slices.IndexFunc(fields, func(old lang.Field) bool { return old.Name == name })] = f
			continue
		}
		fields = append(fields, f)
	}
	if len(merges) > 0 {
		var err error
		if fields, err = c.applyMerges(fields, merges, depth); err != nil {
			return nil, err
		}
	}
	lang.SortFields(fields)
	return fields, nil
}

// isSecret reports whether a member of a mapping has the values of a Secret, which
// are not to be in messages.
func isSecret(n *yaml.Node, member string) bool {
	if member != "data" && member != "stringData" {
		return false
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == "kind" && n.Content[i+1].Value == "Secret" {
			return true
		}
	}
	return false
}

// withoutValue is what is wrong with a scalar, without its text.
func withoutValue(err error) error {
	l := diag.From(err)
	for i := range l {
		if l[i].Code == "YAML006" {
			l[i].Message, l[i].Hint = "the value does not match its tag, or has no JSON equivalent", "quote it, and leave out its tag"
		}
	}
	return l
}

func isMerge(key *yaml.Node) bool {
	return key.Kind == yaml.ScalarNode && key.Value == "<<" &&
		(key.ShortTag() == "!!merge" || key.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.TaggedStyle) == 0)
}

// target is the node that an alias stands for, or the node itself. The parser remembers
// the anchors of earlier documents, which YAML and kubectl do not.
func (c *converter) target(n *yaml.Node) (*yaml.Node, error) {
	if n.Kind != yaml.AliasNode {
		return n, nil
	}
	if n.Alias.Line < c.start {
		return nil, c.fail(n, "YAML003", "unknown anchor '"+n.Value+"' referenced", anchorHint(n.Value))
	}
	return n.Alias, nil
}

// merge is the members that a "<<" brings in; of a list the first one wins.
func (c *converter) merge(n *yaml.Node, depth int) ([]lang.Field, error) {
	target, err := c.target(n)
	if err != nil {
		return nil, err
	}
	switch target.Kind {
	case yaml.MappingNode:
		v, err := c.value(n, depth+1)
		return v.Fields, err
	case yaml.SequenceNode:
		var fields []lang.Field
		seen := map[string]bool{}
		for _, child := range target.Content {
			if inner := child; inner.Kind == yaml.SequenceNode || inner.Kind == yaml.AliasNode && inner.Alias.Kind == yaml.SequenceNode {
				return nil, c.fail(child, "YAML005", "\"<<\" requires a list of mappings, not of lists", "list the mappings directly")
			}
			more, err := c.merge(child, depth+1)
			if err != nil {
				return nil, err
			}
			for _, f := range more {
				if !seen[f.Name] {
					seen[f.Name] = true
					fields = append(fields, f)
				}
			}
		}
		return fields, nil
	}
	return nil, c.fail(n, "YAML005", "\"<<\" requires a mapping or a list of mappings", "")
}

// key is a mapping's key as it is written, whatever it would be as a value.
func (c *converter) key(n *yaml.Node) (string, error) {
	n, err := c.target(n)
	if err != nil {
		return "", err
	}
	if n.Kind != yaml.ScalarNode {
		hint := "quote the key"
		if c.isTemplate(n.Line) {
			hint = templateHint
		}
		return "", c.fail(n, "YAML005", "a key must be a string, not a list or a mapping", hint)
	}
	return n.Value, nil
}
