package object

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

// Every object is decoded and encoded several times on its way, so both have a
// quick way for what documents usually hold. Whatever is unusual, or wrong, goes
// through encoding/json, and so has its results and its errors.

// Unmarshal decodes one JSON value, with numbers as [json.Number]. Data after the
// value is an error.
func Unmarshal(b []byte) (any, error) {
	v, _, err := UnmarshalUnique(b)
	return v, err
}

// UnmarshalUnique is like [Unmarshal], and also reports whether b is known to have no
// duplicate keys. unique may be false even if it has none. For a duplicate key, the
// last value wins.
func UnmarshalUnique(b []byte) (v any, unique bool, err error) {
	return unmarshalText(b, string(b))
}

// unmarshalText decodes b. The strings of the result point into text, which equals b.
func unmarshalText(b []byte, text string) (v any, unique bool, err error) {
	d := decoder{text: text}
	if v, ok := d.value(0); ok && d.ended() {
		return v, !d.repeated, nil
	}
	v, err = readAny(b)
	return v, false, err
}

func readAny(b []byte) (any, error) {
	slow := json.NewDecoder(bytes.NewReader(b))
	slow.UseNumber()
	var v any
	if err := slow.Decode(&v); err != nil {
		return nil, err
	}
	if _, err := slow.Token(); err != io.EOF {
		return nil, errors.New("unexpected data after the JSON value")
	}
	return v, nil
}

// Marshal encodes v as compact JSON, with sorted map keys and without HTML escaping. A
// [json.RawMessage] in v must already be in that form.
func Marshal(v any) ([]byte, error) {
	e := encoders.Get().(*encoder)
	defer encoders.Put(e)
	e.b, e.members = e.b[:0], e.members[:0]
	if e.value(v, 0) {
		b := bytes.Clone(e.b) // not a byte too large: it may be kept for long
		if cap(e.b) > maxRoom {
			e.b = nil
		}
		return b, nil
	}
	return marshalAny(v)
}

func marshalAny(v any) ([]byte, error) {
	var buf bytes.Buffer
	e := json.NewEncoder(&buf)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(buf.Bytes(), []byte("\n")), nil
}

// encoder writes what Unmarshal makes as JSON.
type encoder struct {
	b []byte
	// members are those of the objects that are being written, to be sorted.
	members []pair
}

type pair struct {
	name  string
	value any
}

// encoders are kept, since how long a document will be is known at its end.
var encoders = sync.Pool{New: func() any { return new(encoder) }}

// maxRoom bounds what is kept for the next document, in bytes.
const maxRoom = 64 << 10

// quickDepth is how deep values may nest for the quick way.
const quickDepth = 100

// decoder takes values off the front of the rest of a text. Strings without
// escapes share its memory.
type decoder struct {
	text string
	at   int
	// repeated says that a member occurred twice.
	repeated bool
}

// space skips white space and returns the byte after it, without taking it, or
// 0 at the end, which is nothing that JSON may go on with.
func (d *decoder) space() byte {
	for ; d.at < len(d.text); d.at++ {
		switch c := d.text[d.at]; c {
		case ' ', '\t', '\n', '\r':
		default:
			return c
		}
	}
	return 0
}

func (d *decoder) ended() bool { return d.space() == 0 && d.at == len(d.text) }

func (d *decoder) take(word string) bool {
	if !strings.HasPrefix(d.text[d.at:], word) {
		return false
	}
	d.at += len(word)
	return true
}

// value decodes the next value; not ok when it is anything but plain.
func (d *decoder) value(depth int) (any, bool) {
	if depth > quickDepth {
		return nil, false
	}
	switch c := d.space(); c {
	case '{':
		return d.object(depth)
	case '[':
		return d.array(depth)
	case '"':
		return d.string()
	case 't':
		return true, d.take("true")
	case 'f':
		return false, d.take("false")
	case 'n':
		return nil, d.take("null")
	default:
		return d.number()
	}
}

func (d *decoder) object(depth int) (any, bool) {
	m := map[string]any{}
	d.at++
	if d.space() == '}' {
		d.at++
		return m, true
	}
	for {
		if d.space() != '"' {
			return nil, false
		}
		key, ok := d.string()
		if !ok || d.space() != ':' {
			return nil, false
		}
		d.at++
		v, ok := d.value(depth + 1)
		if !ok {
			return nil, false
		}
		before := len(m)
		m[key] = v
		d.repeated = d.repeated || len(m) == before
		switch d.space() {
		case ',':
			d.at++
		case '}':
			d.at++
			return m, true
		default:
			return nil, false
		}
	}
}

func (d *decoder) array(depth int) (any, bool) {
	items := []any{}
	d.at++
	if d.space() == ']' {
		d.at++
		return items, true
	}
	for {
		v, ok := d.value(depth + 1)
		if !ok {
			return nil, false
		}
		items = append(items, v)
		switch d.space() {
		case ',':
			d.at++
		case ']':
			d.at++
			return items, true
		default:
			return nil, false
		}
	}
}

func (d *decoder) string() (string, bool) {
	begin := d.at + 1
	escaped, ascii := false, true
	for i := begin; i < len(d.text); i++ {
		if i += ordinary(d.text, i); i == len(d.text) {
			break
		}
		switch c := d.text[i]; {
		case c == '"':
			s := d.text[begin:i]
			d.at = i + 1
			if escaped {
				var unescaped string // not s, which would move to the heap for every string
				err := json.Unmarshal([]byte(d.text[begin-1:i+1]), &unescaped)
				return unescaped, err == nil
			}
			return s, ascii || utf8.ValidString(s)
		case c == '\\':
			escaped = true
			i++
		case c < 0x20:
			return "", false
		default:
			ascii = false
		}
	}
	return "", false
}

func (d *decoder) number() (any, bool) {
	begin := d.at
	for d.at < len(d.text) && strings.IndexByte("+-.0123456789eE", d.text[d.at]) >= 0 {
		d.at++
	}
	text := d.text[begin:d.at]
	return json.Number(text), isNumber(text)
}

// isNumber reports whether a text is a JSON number (RFC 8259, section 6).
func isNumber(s string) bool {
	s = strings.TrimPrefix(s, "-")
	rest := digits(s)
	if rest == s || s[0] == '0' && len(s)-len(rest) > 1 {
		return false
	}
	if fraction, ok := strings.CutPrefix(rest, "."); ok {
		if rest = digits(fraction); rest == fraction {
			return false
		}
	}
	if rest != "" && (rest[0] == 'e' || rest[0] == 'E') {
		exponent := rest[1:]
		if exponent != "" && (exponent[0] == '+' || exponent[0] == '-') {
			exponent = exponent[1:]
		}
		if rest = digits(exponent); rest == exponent {
			return false
		}
	}
	return rest == ""
}

// digits is what follows the digits that s begins with.
func digits(s string) string { return strings.TrimLeft(s, "0123456789") }

// value appends a decoded value; not ok when it holds anything but what Unmarshal
// makes.
func (e *encoder) value(v any, depth int) bool {
	if depth > quickDepth {
		return false
	}
	switch x := v.(type) {
	case nil:
		e.b = append(e.b, "null"...)
	case bool:
		e.b = strconv.AppendBool(e.b, x)
	case string:
		return e.string(x)
	case json.Number:
		e.b = append(e.b, x...)
		return isNumber(string(x))
	case json.RawMessage: // which Marshal has made, so it is as it should be
		e.b = append(e.b, x...)
		return len(x) > 0
	case []any:
		return x != nil && e.list(x, depth)
	case map[string]any:
		return x != nil && e.object(x, depth)
	default:
		return false
	}
	return true
}

func (e *encoder) list(items []any, depth int) bool {
	e.b = append(e.b, '[')
	for i, item := range items {
		if i > 0 {
			e.b = append(e.b, ',')
		}
		if !e.value(item, depth+1) {
			return false
		}
	}
	e.b = append(e.b, ']')
	return true
}

func (e *encoder) object(m map[string]any, depth int) bool {
	begin := len(e.members)
	for name, v := range m {
		e.members = append(e.members, pair{name, v})
	}
	slices.SortFunc(e.members[begin:], func(a, b pair) int { return strings.Compare(a.name, b.name) })
	e.b = append(e.b, '{')
	for i := range len(m) {
		if i > 0 {
			e.b = append(e.b, ',')
		}
		at := e.members[begin+i]
		if !e.string(at.name) {
			return false
		}
		if e.b = append(e.b, ':'); !e.value(at.value, depth+1) {
			return false
		}
	}
	e.b = append(e.b, '}')
	clear(e.members[begin:]) // what is kept for the next document holds nothing of this one
	e.members = e.members[:begin]
	return true
}

// string appends a string; not ok when that needs more than quotes and the
// commonest escapes.
func (e *encoder) string(s string) bool {
	b := append(e.b, '"')
	plain := 0 // from where on nothing is appended yet
	for i := 0; i < len(s); i++ {
		if i += ordinary(s, i); i == len(s) {
			break
		}
		var escape string
		switch c := s[i]; {
		case c == '"':
			escape = `\"`
		case c == '\\':
			escape = `\\`
		case c == '\n':
			escape = `\n`
		case c == '\t':
			escape = `\t`
		case c >= utf8.RuneSelf:
			r, size := utf8.DecodeRuneInString(s[i:])
			if r == utf8.RuneError || r == '\u2028' || r == '\u2029' {
				return false
			}
			i += size - 1
			continue
		default:
			return false
		}
		b = append(append(b, s[plain:i]...), escape...)
		plain = i + 1
	}
	e.b = append(append(b, s[plain:]...), '"')
	return true
}
