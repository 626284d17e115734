package yaml

import (
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Embedded is a string that holds YAML, such as an inline patch. It maps positions
// in the string to those in its file.
type Embedded struct {
	value        lang.Value
	inner, outer []string // lines
}

// NewEmbedded takes a string and the content of the file that it is written in. A
// string whose position has no line is a whole file.
func NewEmbedded(value lang.Value, file []byte) Embedded {
	split := func(text string) []string { return strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n") }
	return Embedded{value, split(value.Text), split(string(lang.DecodeText(file)))}
}

// Locate returns the position of a line and column of the string. Unless that line is
// in the file as it is, as in a literal block, it returns the position of the string.
func (e Embedded) Locate(line, column int) diag.Position {
	pos := e.value.Pos
	at := pos.Line + line
	if line < 1 || line > len(e.inner) || at > len(e.outer) {
		return pos
	}
	indent, ok := strings.CutSuffix(e.outer[at-1], e.inner[line-1])
	if !ok || strings.TrimSpace(indent) != "" {
		return pos
	}
	return diag.Position{File: pos.File, Line: at, Column: len(indent) + column}
}

// Parse reads the documents of the string, with positions in the file.
func (e Embedded) Parse() ([]lang.Value, error) {
	return e.relocateResult(Parse("embedded.yaml", []byte(e.value.Text)))
}

// ParseValues is like the function ParseValues, with positions in the file.
func (e Embedded) ParseValues() (documents []lang.Value, warnings diag.List, err error) {
	documents, warnings, err = ParseValues("embedded.yaml", []byte(e.value.Text))
	for i, d := range warnings {
		warnings[i].Pos = e.Locate(d.Pos.Line, d.Pos.Column)
	}

	documents, err = e.relocateResult(documents, err)
	return documents, warnings, err
}

func (e Embedded) relocateResult(documents []lang.Value, err error) ([]lang.Value, error) {
	if err != nil {
		problems := diag.From(err)
		for i, d := range problems {
			problems[i].Pos = e.Locate(d.Pos.Line, d.Pos.Column)
			for j, n := range d.Notes {
				d.Notes[j].Pos = e.Locate(n.Pos.Line, n.Pos.Column)
			}
		}
		return nil, problems
	}
	for i := range documents {
		documents[i] = e.relocate(documents[i])
	}
	return documents, nil
}

// relocate returns a copy, since aliases share their parts.
func (e Embedded) relocate(v lang.Value) lang.Value {
	out := lang.Value{Kind: v.Kind, Text: v.Text, Pos: e.Locate(v.Pos.Line, v.Pos.Column)}
	for _, item := range v.Items {
		out.Items = append(out.Items, e.relocate(item))
	}
	for _, f := range v.Fields {
		out.Fields = append(out.Fields, lang.Field{Name: f.Name, Pos: e.Locate(f.Pos.Line, f.Pos.Column), Value: e.relocate(f.Value)})
	}
	return out
}
