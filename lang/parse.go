package lang

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
)

// MaxDepth bounds how deep lists and objects nest in a Value.
const MaxDepth = 500

const codeJSON = "JSON001"

// ParseJSON reads exactly one JSON value (RFC 8259) whose positions are in
// file. It is strict: duplicate members, invalid UTF-8, unpaired surrogates,
// nesting deeper than MaxDepth and text after the value are errors. Numbers
// stay exact.
func ParseJSON(file string, data []byte) (Value, error) {
	values, err := ParseJSONStream(file, data)
	if err != nil {
		return Value{}, err
	}
	if len(values) != 1 {
		pos := diag.Position{File: file, Line: 1, Column: 1}
		if len(values) > 1 {
			pos = values[1].Pos
		}
		return Value{}, diag.Errorf(pos, codeJSON, "found %d JSON values, expected one", len(values))
	}
	return values[0], nil
}

// ParseJSONStream reads any number of JSON values one after the other, as
// ParseJSON reads one.
func ParseJSONStream(file string, data []byte) (values []Value, _ error) {
	data = DecodeText(data)
	if err := CheckText(file, data); err != nil {
		return nil, err
	}

	// Sorting finds the duplicates, with both positions.
	decoder := jsontext.NewDecoder(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true))
	p := &jsonParser{decoder: decoder, src: data, pos: diag.Position{File: file, Line: 1}}

	for {
		v, err := p.readValue()
		if err == io.EOF {
			return values, nil
		}
		if err != nil {
			return nil, p.describeError(err)
		}
		values = append(values, v)
	}
}

// jsonParser gives the tokens of src their positions.
type jsonParser struct {
	decoder *jsontext.Decoder
	src     []byte
	// pos has the line of the offset counted, and lineStart is where that line starts.
	pos                diag.Position
	counted, lineStart int
}

// locate returns the position of an offset, which must not precede the last one.
func (p *jsonParser) locate(offset int) diag.Position {
	for ; p.counted < offset; p.counted++ {
		if p.src[p.counted] == '\n' {
			p.pos.Line++
			p.lineStart = p.counted + 1
		}
	}

	pos := p.pos
	pos.Column = offset - p.lineStart + 1
	return pos
}

// locateNext returns the position of the next token.
func (p *jsonParser) locateNext() diag.Position {
	offset := int(p.decoder.InputOffset())
	for offset < len(p.src) && strings.IndexByte(" \t\r\n,:", p.src[offset]) >= 0 {
		offset++
	}
	return p.locate(offset)
}

func (p *jsonParser) readValue() (v Value, _ error) {
	v.Pos = p.locateNext()
	if p.decoder.StackDepth() > MaxDepth {
		return v, diag.Errorf(v.Pos, codeJSON, "lists and objects nest deeper than %d", MaxDepth)
	}

	token, err := p.decoder.ReadToken()
	if err != nil {
		return v, err
	}

	switch token.Kind() {
	case '{':
		v.Kind = Object
		v.Fields, err = p.readFields()
	case '[':
		v.Kind = List
		v.Items, err = p.readItems()
	case '"':
		v.Kind, v.Text = String, token.String()
	case 't', 'f':
		v.Kind, v.Text = Bool, token.String()
	case '0':
		v.Kind = Number
		if v.Text, err = CanonicalNumber(token.String()); err != nil {
			err = diag.Errorf(v.Pos, codeJSON, "%v", err)
		}
	}
	return v, err
}

func (p *jsonParser) readFields() ([]Field, error) {
	fields := []Field{}
	for p.decoder.PeekKind() != '}' {
		name, err := p.readValue()
		if err != nil {
			return nil, err
		}
		v, err := p.readValue()
		if err != nil {
			return nil, err
		}
		fields = append(fields, Field{Name: name.Text, Pos: name.Pos, Value: v})
	}

	SortFields(fields)
	for i := 1; i < len(fields); i++ {
		if fields[i].Name == fields[i-1].Name {
			return nil, Duplicate(fields[i], fields[i-1].Pos)
		}
	}

	_, err := p.decoder.ReadToken()
	return fields, err
}

func (p *jsonParser) readItems() ([]Value, error) {
	items := []Value{}
	for p.decoder.PeekKind() != ']' {
		v, err := p.readValue()
		if err != nil {
			return nil, err
		}
		items = append(items, v)
	}

	_, err := p.decoder.ReadToken()
	return items, err
}

// describeError converts an error of the decoder to a diag.List.
func (p *jsonParser) describeError(err error) error {
	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	if !ok {
		return err
	}

	offset := min(int(syntax.ByteOffset), len(p.src))
	message := syntax.Err.Error()
	rest, isComma := bytes.CutPrefix(p.src[offset:], []byte(","))
	switch next := bytes.TrimSpace(rest); {
	case errors.Is(err, io.ErrUnexpectedEOF):
		message, offset = "unexpected end of JSON", len(p.src)
	case isComma && bytes.IndexAny(next, "]}") == 0:
		message = "trailing comma"
	}

	start := jsonParser{src: p.src, pos: diag.Position{File: p.pos.File, Line: 1}}
	return diag.Errorf(start.locate(offset), codeJSON, "%s", message)
}

// Duplicate is the diagnostic of a key that an object has twice.
func Duplicate(f Field, first diag.Position) diag.List {
	return diag.List{{
		Code: "LANG003", Pos: f.Pos,
		Message: "duplicate key " + strconv.Quote(f.Name),
		Notes:   []diag.Note{{Pos: first, Text: "first written here"}},
		Hint:    "keep one of the two",
	}}
}

// SortFields sorts members by name. Those of one name keep their order.
func SortFields(fields []Field) {
	slices.SortStableFunc(fields, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
}
