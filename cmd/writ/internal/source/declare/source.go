package declare

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cmd/writ/internal/source/outline"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
)

// Source is the text of a file, with its outline.
type Source struct {
	Language outline.Language
	Text     string
	Root     *outline.Node
}

// Scan takes the language from the file's name.
func Scan(file, text string) Source {
	language := outline.Detect(file)
	return Source{language, text, outline.Scan(language, text)}
}

// FindTop returns the mapping of a YAML file with one document, in block or flow style.
func (s Source) FindTop() *outline.Node {
	if len(s.Root.Children) > 0 && s.Root.Children[0].Bracket == '{' {
		return s.Root.Children[0]
	}
	return s.Root
}

// Insertion is text to add at an offset.
type Insertion struct {
	Offset int
	Text   string
	// Replaced is the number of bytes at Offset that Text takes the place of.
	Replaced int
}

// Apply returns the text with the insertion.
func (s Source) Apply(i Insertion) string {
	return s.Text[:i.Offset] + i.Text + s.Text[i.Offset+i.Replaced:]
}

// insert uses the file's line endings.
func (s Source) insert(offset int, text string) Insertion {
	if strings.Contains(s.Text, "\r\n") {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	return Insertion{Offset: offset, Text: text}
}

func (s Source) appendLines(text string) Insertion {
	if s.Text != "" && !strings.HasSuffix(s.Text, "\n") {
		text = "\n" + text
	}
	return s.insert(len(s.Text), text)
}

// AppendDocument returns the ways to add a YAML document to the file's value, the likeliest
// first. In CUE and Jsonnet, it becomes a field with the given label.
func (s Source) AppendDocument(label, document string) []Insertion {
	if s.Language == outline.YAML {
		return []Insertion{s.appendLines(document)}
	}

	data, err := yaml.YAMLToJSON([]byte(document))
	if err != nil {
		return nil
	}
	if s.Language == outline.Jsonnet {
		return []Insertion{
			s.appendLines(fmt.Sprintf("+ { %s: %s }\n", quoteLabel(s.Language, label), data)),
			s.appendLines(fmt.Sprintf("+ [%s]\n", data)),
		}
	}

	value, err := lang.ParseJSON("", data)
	if err != nil {
		return nil
	}
	field, err := cue.Format("declaration.cue", cue.AppendValue([]byte(quoteLabel(s.Language, label)+": "), value))
	if err != nil {
		return nil
	}
	return []Insertion{s.appendLines("\n" + string(field))}
}

// Field is a value, as source text, below a path of names.
type Field struct {
	Path  []string
	Value string
	// Merges uses Jsonnet's +: for the first name, which keeps the fields of an inherited object.
	Merges bool
}

// InsertField adds a field to an object, and creates the part of its path that is missing.
// In the object itself it goes before the field next, or last if that is nil. It returns
// false if the field exists, or if its place is not written as an object.
func (s Source) InsertField(object, next *outline.Node, f Field) (Insertion, bool) {
	have := object.Child(f.Path[0])
	if have != nil && len(f.Path) == 1 {
		return Insertion{}, false
	}

	// CUE unifies repeated fields, so it needs no other place than the one asked for.
	if have == nil || s.Language == outline.CUE && (next != nil || findBracket(have, '{') == nil) {
		return s.addField(object, next, f), true
	}

	rest := Field{Path: f.Path[1:], Value: f.Value}
	switch inner := findBracket(have, '{'); {
	case inner != nil && next != nil && len(inner.Children) > 0:
		return s.InsertField(inner, inner.Children[0], rest)
	case inner != nil:
		return s.InsertField(inner, nil, rest)
	case s.Language == outline.YAML:
		return s.InsertField(have, nil, rest)
	}
	return s.insert(s.trimEnd(have), " + { "+s.formatField(rest)+" }"), true
}

// ReplaceValue gives a field another value.
func (s Source) ReplaceValue(field *outline.Node, value string) Insertion {
	return Insertion{Offset: field.Inner, Text: " " + value, Replaced: s.trimEnd(field) - field.Inner}
}

// RemoveField removes a field of CUE or Jsonnet with its comma, and its lines if it has them to itself.
func (s Source) RemoveField(field *outline.Node) Insertion {
	for field.Parent.IsField() { // as in a: b: 1
		field = field.Parent
	}

	start := field.Start
	if start > 0 && strings.ContainsRune(`"'`, rune(s.Text[start-1])) {
		start--
	}
	rest := strings.TrimLeft(strings.TrimPrefix(s.Text[s.trimEnd(field):], ","), " \t\r")
	if indent, isFirst := s.findIndent(start); isFirst && strings.HasPrefix(rest, "\n") {
		start -= len(indent)
		rest = rest[1:]
	}
	return Insertion{Offset: start, Replaced: len(s.Text) - len(rest) - start}
}

func findBracket(field *outline.Node, bracket byte) *outline.Node {
	if len(field.Children) > 0 && field.Children[0].Bracket == bracket {
		return field.Children[0]
	}
	return nil
}

// formatField returns a field on one line.
func (s Source) formatField(f Field) string {
	label := quoteLabel(s.Language, f.Path[0])
	if f.Merges && s.Language == outline.Jsonnet {
		label += "+"
	}
	if len(f.Path) == 1 {
		return label + ": " + f.Value
	}

	inner := s.formatField(Field{Path: f.Path[1:], Value: f.Value})
	switch s.Language {
	case outline.CUE:
		return label + ": " + inner
	case outline.Jsonnet:
		return label + ": { " + inner + " }"
	}
	return label + ": {" + inner + "}"
}

func (s Source) addField(object, next *outline.Node, f Field) Insertion {
	if s.Language == outline.YAML && object.Bracket == 0 {
		return s.addBlockField(object, f)
	}

	text, comma := s.formatField(f), ","
	if s.Language == outline.CUE {
		comma = ""
	}
	fields := slices.DeleteFunc(slices.Clone(object.Children), func(n *outline.Node) bool { return !n.IsField() })
	if len(fields) == 0 {
		return s.insert(object.Inner, " "+text+" ")
	}

	if next == nil {
		last := fields[len(fields)-1]
		indent, _ := s.findIndent(last.Start)
		closing, isAlone := s.findIndent(object.End)
		if isAlone && strings.HasPrefix(s.Text[last.End:], comma) {
			return s.insert(object.End-len(closing), indent+text+comma+"\n")
		}
		if end := s.trimEnd(last); !strings.Contains(s.Text[last.Start:object.End], "\n") {
			return s.insert(end, ", "+text)
		}
		next = fields[0]
	}

	if indent, isFirst := s.findIndent(next.Start); isFirst {
		return s.insert(next.Start, text+comma+"\n"+indent)
	}
	return s.insert(next.Start, text+", ")
}

// addBlockField adds a field after the others of a YAML mapping in block style.
func (s Source) addBlockField(mapping *outline.Node, f Field) Insertion {
	var indent string
	if len(mapping.Children) > 0 {
		indent, _ = s.findIndent(mapping.Children[0].Start)
	} else if mapping.IsField() {
		indent, _ = s.findIndent(mapping.Start)
		indent += "  "
	}

	var lines []string
	for i, name := range f.Path {
		lines = append(lines, indent+strings.Repeat("  ", i)+QuoteYAML(name)+":")
	}
	text := strings.Join(lines, "\n") + " " + f.Value
	if len(mapping.Children) == 0 && !mapping.IsField() {
		return s.appendLines(text + "\n")
	}
	return s.insert(s.trimEnd(mapping), "\n"+text)
}

// trimEnd returns the end of a node without the blank lines and YAML comments that follow it.
func (s Source) trimEnd(n *outline.Node) int {
	end := n.End
	for {
		end = n.Inner + len(strings.TrimRight(s.Text[n.Inner:end], " \t\r\n"))
		start := strings.LastIndexByte(s.Text[:end], '\n') + 1
		if start <= n.Inner || !strings.HasPrefix(strings.TrimSpace(s.Text[start:end]), "#") {
			return end
		}
		end = start
	}
}

// findIndent returns that of the line with an offset, and whether nothing else precedes the offset.
func (s Source) findIndent(offset int) (indent string, isFirst bool) {
	before := s.Text[strings.LastIndexByte(s.Text[:offset], '\n')+1 : offset]
	indent = before[:len(before)-len(strings.TrimLeft(before, " \t"))]
	return indent, indent == before
}

var blockItem = regexp.MustCompile(`\n( *)- `)

// InsertItem adds a string to the list that is a field's value. It returns false if that
// is not written as a list.
func (s Source) InsertItem(field *outline.Node, item string) (Insertion, bool) {
	item = Quote(s.Language, item)
	list := findBracket(field, '[')
	if list == nil {
		first := blockItem.FindStringSubmatch(s.Text[field.Inner:field.End])
		if first == nil || s.Language != outline.YAML {
			return Insertion{}, false
		}
		return s.insert(s.trimEnd(field), "\n"+first[1]+"- "+item), true
	}

	content := s.Text[list.Inner:list.End]
	start := list.Inner + len(content) - len(strings.TrimLeft(content, " \t\r\n"))
	switch indent, isFirst := s.findIndent(start); {
	case start == list.End:
		return s.insert(list.Inner, item), true
	case isFirst:
		return s.insert(start, item+",\n"+indent), true
	case strings.Contains(content, "\n") || strings.HasSuffix(strings.TrimSpace(content), ","):
		return s.insert(start, item+", "), true
	}
	return s.insert(s.trimEnd(list), ", "+item), true
}
