package object

import (
	"encoding"
	"encoding/base64"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
	"sync"
)

// Decode is a faster equivalent of [json.Unmarshal]. v must be a non-nil pointer to a
// zero value. For Kubernetes types, it takes about a third of the time.
func Decode(b []byte, v any) error { return decodeText(b, string(b), v) }

// Decode is like the function [Decode] for o's document. The strings in v share the
// document's memory, so keeping both costs no second copy.
func (o Object) Decode(v any) error { return decodeText(o.d.json, o.d.viewText(), v) }

// decodeText decodes b. The strings in v point into text, which equals b.
func decodeText(b []byte, text string, v any) error {
	target := reflect.ValueOf(v).Elem()
	d := typedDecoder{decoder{text: text}, b}
	if d.into(typeOf(target.Type()), target, 0) && d.ended() {
		return nil
	}
	target.SetZero()
	return json.Unmarshal(b, v)
}

// typedDecoder decodes into Go types.
type typedDecoder struct {
	decoder
	// data holds the bytes of the text.
	data []byte
}

// skip validates and takes the next value. It allocates only for unusual JSON.
func (d *typedDecoder) skip(depth int) bool {
	if end, ok := skim(d.data, d.at, depth); ok {
		d.at = end
		return true
	}

	_, ok := d.value(depth)
	return ok
}

// goType says how a Go type is decoded.
type goType struct {
	form form
	// elem is that of a pointer, list or map.
	elem *goType
	// fields are by their names in JSON; folded has the same in lower case, for
	// encoding/json takes other spellings too.
	fields map[string]goField
	folded map[string]bool
}

type goField struct {
	index []int
	*goType
}

type form uint8

const (
	unusual form = iota // left to encoding/json
	custom              // has UnmarshalJSON
	aString
	aBool
	anInt
	aUint
	aFloat
	someBytes
	aPointer
	aSlice
	aMap
	aStruct
)

// goTypes remembers what typeOf worked out: bounded by the number of Go types.
var goTypes sync.Map // reflect.Type → *goType

func typeOf(t reflect.Type) *goType {
	if known, ok := goTypes.Load(t); ok {
		return known.(*goType)
	}
	known, _ := goTypes.LoadOrStore(t, describe(t, map[reflect.Type]*goType{}))
	return known.(*goType)
}

// describe works a type out; open has those that it is part of.
func describe(t reflect.Type, open map[reflect.Type]*goType) *goType {
	if g := open[t]; g != nil {
		return g
	}
	g := &goType{}
	open[t] = g
	switch pointer := reflect.PointerTo(t); {
	case t.Kind() == reflect.Pointer:
	case pointer.Implements(reflect.TypeFor[json.Unmarshaler]()):
		g.form = custom
		return g
	case pointer.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) || t == reflect.TypeFor[json.Number]():
		return g
	}
	switch t.Kind() {
	case reflect.String:
		g.form = aString
	case reflect.Bool:
		g.form = aBool
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		g.form = anInt
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		g.form = aUint
	case reflect.Float32, reflect.Float64:
		g.form = aFloat
	case reflect.Pointer:
		g.form, g.elem = aPointer, describe(t.Elem(), open)
	case reflect.Slice:
		g.form, g.elem = aSlice, describe(t.Elem(), open)
		if t.Elem().Kind() == reflect.Uint8 {
			g.form = someBytes
		}
	case reflect.Map:
		if key := describe(t.Key(), open); key.form == aString {
			g.form, g.elem = aMap, describe(t.Elem(), open)
		}
	case reflect.Struct:
		g.form, g.fields, g.folded = aStruct, map[string]goField{}, map[string]bool{}
		if !g.addFields(t, nil, open) {
			g.form = unusual
		}
	}
	return g
}

// addFields adds the fields of a struct, which is at index in the one described,
// and of those embedded in it; not ok when there is anything unusual.
func (g *goType) addFields(t reflect.Type, index []int, open map[reflect.Type]*goType) bool {
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		at := append(index[:len(index):len(index)], f.Index...)
		switch {
		case name == "-" && options == "" || !f.IsExported() && !f.Anonymous:
			continue
		case f.Anonymous && name == "":
			if f.Type.Kind() != reflect.Struct || !g.addFields(f.Type, at, open) {
				return false
			}
			continue
		case name == "":
			name = f.Name
		}
		folded := strings.ToLower(name)
		if g.folded[folded] || strings.Contains(options, "string") {
			return false
		}
		g.fields[name], g.folded[folded] = goField{at, describe(f.Type, open)}, true
	}
	return true
}

// into decodes the next value into v, which is zero; not ok when anything is
// unusual or wrong.
func (d *typedDecoder) into(g *goType, v reflect.Value, depth int) bool {
	c := d.space()
	if depth > quickDepth || c == 'n' {
		return false // what null does depends on the type
	}
	switch g.form {
	case custom:
		begin := d.at
		if !d.skip(depth) {
			return false
		}
		return v.Addr().Interface().(json.Unmarshaler).UnmarshalJSON([]byte(d.text[begin:d.at])) == nil
	case aPointer:
		v.Set(reflect.New(v.Type().Elem()))
		return d.into(g.elem, v.Elem(), depth+1)
	case aSlice:
		return c == '[' && d.slice(g, v, depth)
	case aMap:
		return c == '{' && d.mapping(g, v, depth)
	case aStruct:
		return c == '{' && d.record(g, v, depth)
	case aString, someBytes:
		if c != '"' {
			return false
		}
		s, ok := d.string()
		if !ok {
			return false
		}
		if g.form == aString {
			v.SetString(s)
			return true
		}
		b, err := base64.StdEncoding.DecodeString(s)
		v.SetBytes(b)
		return err == nil
	}
	return d.scalar(g, v, c)
}

func (d *decoder) scalar(g *goType, v reflect.Value, c byte) bool {
	if g.form == aBool {
		v.SetBool(c == 't')
		return d.take("true") || d.take("false")
	}
	number, ok := d.number()
	if !ok {
		return false
	}
	text := string(number.(json.Number))
	var err error
	switch g.form {
	case anInt:
		var n int64
		n, err = strconv.ParseInt(text, 10, v.Type().Bits())
		v.SetInt(n)
	case aUint:
		var n uint64
		n, err = strconv.ParseUint(text, 10, v.Type().Bits())
		v.SetUint(n)
	case aFloat:
		var n float64
		n, err = strconv.ParseFloat(text, v.Type().Bits())
		v.SetFloat(n)
	default:
		return false
	}
	return err == nil
}

// more takes what is between two members, or the end of them.
func (d *decoder) more(end byte) (more, ok bool) {
	c := d.space()
	if c != ',' && c != end {
		return false, false
	}
	d.at++
	return c == ',', true
}

func (d *typedDecoder) slice(g *goType, v reflect.Value, depth int) bool {
	d.at++
	v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	if d.space() == ']' {
		d.at++
		return true
	}
	for i := 0; ; i++ {
		if i == v.Cap() {
			v.Grow(1)
		}
		v.SetLen(i + 1)
		if !d.into(g.elem, v.Index(i), depth+1) {
			return false
		}
		if more, ok := d.more(']'); !more {
			return ok
		}
	}
}

// member takes the name of the next member.
func (d *decoder) member() (string, bool) {
	if d.space() != '"' {
		return "", false
	}
	name, ok := d.string()
	if !ok || d.space() != ':' {
		return "", false
	}
	d.at++
	return name, true
}

func (d *typedDecoder) mapping(g *goType, v reflect.Value, depth int) bool {
	d.at++
	t := v.Type()
	v.Set(reflect.MakeMap(t))
	if d.space() == '}' {
		d.at++
		return true
	}
	for {
		name, ok := d.member()
		elem := reflect.New(t.Elem()).Elem()
		if !ok || !d.into(g.elem, elem, depth+1) {
			return false
		}
		v.SetMapIndex(reflect.ValueOf(name).Convert(t.Key()), elem)
		if more, ok := d.more('}'); !more {
			return ok
		}
	}
}

func (d *typedDecoder) record(g *goType, v reflect.Value, depth int) bool {
	d.at++
	if d.space() == '}' {
		d.at++
		return true
	}
	for {
		name, ok := d.member()
		if !ok {
			return false
		}
		if f, known := g.fields[name]; known {
			field := v.FieldByIndex(f.index)
			if !field.IsZero() || !d.into(f.goType, field, depth+1) {
				return false // what is there twice is merged in strange ways
			}
		} else if !d.skip(depth+1) || g.folded[strings.ToLower(name)] {
			return false
		}
		if more, ok := d.more('}'); !more {
			return ok
		}
	}
}
