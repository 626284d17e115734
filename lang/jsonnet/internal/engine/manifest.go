package engine

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// export converts a value to data. A field that the library names has the position of its
// value. Any other part without a position gets the one around it.
func (m *Machine) export(v value, around diag.Position, nesting int) lang.Value {
	if nesting > lang.MaxDepth {
		failAtLimit("arrays and objects are nested too deeply")
	}
	m.enter()
	out := lang.Value{Pos: v.from.positionOr(around)}
	switch x := v.data.(type) {
	case boolean:
		out.Kind, out.Text = lang.Bool, strconv.FormatBool(v.num != 0)
	case number:
		out.Kind, out.Text = lang.Number, formatResult(v.num)
	case *text:
		out.Kind, out.Text = lang.String, x.String()
	case *array:
		if out.Kind = lang.List; len(x.items) > 0 {
			out.Items = make([]lang.Value, len(x.items))
		}
		for i, t := range x.items {
			m.path = append(m.path[:nesting], lang.Element{Index: i})
			out.Items[i] = m.export(m.force(t), out.Pos, nesting+1)
		}
	case *object:
		m.checkAsserts(x)
		fields := x.listFields(false)
		if out.Kind = lang.Object; len(fields) > 0 {
			out.Fields = make([]lang.Field, len(fields))
		}
		for i, r := range fields {
			m.path = append(m.path[:nesting], lang.Element{Name: r.name(), Index: -1})
			field := m.readField(x, r)
			pos := cmp.Or(r.member().key, field.from).positionOr(out.Pos)
			out.Fields[i] = lang.Field{Name: r.name(), Pos: pos, Value: m.export(field, pos, nesting+1)}
		}
	case *function:
		raise("couldn't manifest function as JSON")
	}
	m.depth--
	return out
}

func (o *origin) positionOr(fallback diag.Position) diag.Position {
	if o == nil {
		return fallback
	}
	return o.pos
}

func formatResult(x float64) string {
	switch x {
	case 0:
		return "0" // without a sign
	case math.Trunc(x):
		return string(appendNumber(nil, x))
	}
	return strconv.FormatFloat(x, 'f', -1, 64)
}

// appendNumber formats a number as std.toString does.
func appendNumber(b []byte, x float64) []byte {
	switch {
	case x != math.Trunc(x):
		return strconv.AppendFloat(b, x, 'g', 17, 64)
	case x != 0 && math.Abs(x) < 1<<53:
		return strconv.AppendInt(b, int64(x), 10)
	}
	return strconv.AppendFloat(b, x, 'f', 0, 64)
}

// toText is std.toString.
func (m *Machine) toText(v value) *text {
	if t, ok := v.data.(*text); ok {
		return t
	}
	return &text{flat: string(m.appendJSON(nil, v))}
}

// appendJSON appends a value on one line.
func (m *Machine) appendJSON(b []byte, v value) []byte {
	m.enter()
	switch x := v.data.(type) {
	case number:
		b = appendNumber(b, v.num)
	case *text:
		b = appendQuoted(b, x.String())
	case *array:
		b = append(b, '[')
		for i, t := range x.items {
			b = m.appendJSON(appendIf(b, i > 0, ", "), m.force(t))
		}
		b = append(appendIf(b, len(x.items) == 0, " "), ']')
	case *object:
		m.checkAsserts(x)
		fields := x.listFields(false)
		b = append(b, '{')
		for i, r := range fields {
			b = append(appendQuoted(appendIf(b, i > 0, ", "), r.name()), ": "...)
			b = m.appendJSON(b, m.readField(x, r))
		}
		b = append(appendIf(b, len(fields) == 0, " "), '}')
	default:
		b = appendScalar(b, v)
	}
	m.depth--
	return b
}

func appendIf(b []byte, condition bool, s string) []byte {
	if condition {
		return append(b, s...)
	}
	return b
}

// appendScalar appends null, a boolean, or the shortest text of a number.
func appendScalar(b []byte, v value) []byte {
	switch v.data.(type) {
	case boolean:
		return strconv.AppendBool(b, v.num != 0)
	case number:
		return strconv.AppendFloat(b, v.num, 'f', -1, 64)
	case *function:
		raise("couldn't manifest function as JSON")
	}
	return append(b, "null"...)
}

// appendQuoted is std.escapeStringJson.
func appendQuoted(b []byte, s string) []byte {
	const special, letters = "\"\\\b\f\n\r\t", `"\bfnrt`
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r >= ' ' && r < 0x7f && r != '"' && r != '\\':
			b = append(b, byte(r))
		case r > 0x9f:
			b = utf8.AppendRune(b, r)
		case strings.ContainsRune(special, r):
			b = append(b, '\\', letters[strings.IndexRune(special, r)])
		default:
			b = fmt.Appendf(b, `\u%04x`, r)
		}
	}
	return append(b, '"')
}

// checkNesting applies the stack limit to the nesting of a document, as go-jsonnet does.
func (m *Machine) checkNesting(nesting int) {
	if nesting >= m.maxDepth {
		failAtLimit("arrays and objects are nested too deeply")
	}
}

// jsonWriter is std.manifestJsonEx.
type jsonWriter struct {
	m                      *Machine
	indent, newline, colon string
	out                    bytes.Buffer
	strings                *json.Encoder
}

func (m *Machine) manifestJSON(a []value, _ *callSite) value {
	w := &jsonWriter{m: m, indent: a[1].asString(), newline: cmp.Or(a[2], newString("\n")).asString(), colon: cmp.Or(a[3], newString(": ")).asString()}
	w.strings = json.NewEncoder(&w.out)
	w.strings.SetEscapeHTML(false)
	w.write(a[0], 0)
	return newString(w.out.String())
}

func (w *jsonWriter) write(v value, nesting int) {
	w.m.checkNesting(nesting)
	switch x := v.data.(type) {
	case *text:
		w.writeString(x.String())
	case *array:
		w.writeBlock("[]", len(x.items), nesting, func(i int) { w.write(w.m.force(x.items[i]), nesting+1) })
	case *object:
		fields := x.listFields(false)
		w.writeBlock("{}", len(fields), nesting, func(i int) {
			w.writeString(fields[i].name())
			w.out.WriteString(w.colon)
			w.write(w.m.readChecked(x, fields[i]), nesting+1)
		})
	default:
		w.out.Write(appendScalar(w.out.AvailableBuffer(), v))
	}
}

func (w *jsonWriter) writeString(s string) {
	_ = w.strings.Encode(s)         // a string always encodes
	w.out.Truncate(w.out.Len() - 1) // the encoder's newline
}

func (w *jsonWriter) writeBlock(brackets string, n, nesting int, writeItem func(i int)) {
	w.out.WriteByte(brackets[0])
	w.out.WriteString(w.newline)
	for i := range n {
		if i > 0 {
			w.out.WriteByte(',')
			w.out.WriteString(w.newline)
		}
		w.writeIndent(nesting + 1)
		writeItem(i)
	}
	w.out.WriteString(w.newline)
	w.writeIndent(nesting)
	w.out.WriteByte(brackets[1])
}

func (w *jsonWriter) writeIndent(nesting int) {
	for range nesting {
		w.out.WriteString(w.indent)
	}
}

// yamlWriter is std.manifestYamlDoc.
type yamlWriter struct {
	m                      *Machine
	indentArrays, quoteAll bool
	out                    []byte
}

func (m *Machine) manifestYAML(a []value, _ *callSite) value {
	w := &yamlWriter{m: m, indentArrays: cmp.Or(a[1], newBoolean(false)).asBoolean(), quoteAll: cmp.Or(a[2], newBoolean(true)).asBoolean()}
	w.write(a[0], "\n", 0)
	return newString(string(w.out))
}

// write appends v. newline is a line break with the current indentation.
func (w *yamlWriter) write(v value, newline string, nesting int) {
	w.m.checkNesting(nesting)
	switch x := v.data.(type) {
	case *text:
		if lines, ok := strings.CutSuffix(x.String(), "\n"); ok {
			w.out = append(w.out, strings.ReplaceAll("|\n"+lines, "\n", newline+"  ")...)
		} else {
			w.out = appendQuoted(w.out, lines)
		}
	case *array:
		w.out = appendIf(w.out, len(x.items) == 0, "[]")
		for i, t := range x.items {
			w.out = append(appendIf(w.out, i > 0, newline), '-')
			item, inner := w.m.force(t), newline
			if is[*array](item) || is[*object](item) {
				inner += "  "
			}
			w.writeNested(item, is[*array](item), inner, nesting)
		}
	case *object:
		fields := x.listFields(false)
		w.out = appendIf(w.out, len(fields) == 0, "{}")
		for i, r := range fields {
			w.writeKey(r.name(), i > 0, newline)
			field, inner := w.m.readChecked(x, r), newline
			if is[*object](field) || is[*array](field) && w.indentArrays {
				inner += "  "
			}
			w.writeNested(field, is[*array](field) || is[*object](field), inner, nesting)
		}
	case *function:
		// go-jsonnet writes nothing.
	default:
		w.out = appendScalar(w.out, v)
	}
}

// writeNested appends an element or a field's value. A block starts on a new line unless it is empty.
func (w *yamlWriter) writeNested(v value, isBlock bool, newline string, nesting int) {
	if isBlock && measure(v) > 0 {
		w.out = append(w.out, newline...)
	} else {
		w.out = append(w.out, ' ')
	}
	w.write(v, newline, nesting+1)
}

func (w *yamlWriter) writeKey(key string, onNewLine bool, newline string) {
	w.out = appendIf(w.out, onNewLine, newline)
	if !w.quoteAll && w.m.isBareKey(key) {
		w.out = append(w.out, key...)
	} else {
		w.out = appendQuoted(w.out, key)
	}
	w.out = append(w.out, ':')
}

// isBareKey asks go-jsonnet, once for each key, whether YAML needs no quotes for it.
func (m *Machine) isBareKey(key string) bool {
	isBare, ok := m.bareKeys[key]
	if !ok {
		sample := value{data: newObject([]member{{name: key, hide: ast.ObjectFieldInherit, ready: &thunk{value: newInteger(0)}}})}
		isBare = m.delegate("manifestYamlDoc", []value{sample, newBoolean(false), newBoolean(false)}).asString()[0] != '"'
		m.bareKeys[key] = isBare
	}
	return isBare
}
