package admission

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
)

// Strict reports fields that k does not have (with the field probably meant)
// and values of the wrong JSON type, for the whole document.
func Strict(k api.Kind, o object.Object) []Problem { return StrictTree(k, o.Tree()) }

// StrictTree is Strict for a decoded document whose numbers are json.Number
// (see object.Unmarshal). Use it before object.Parse, which stops at the first
// label that is not a string.
func StrictTree(k api.Kind, tree map[string]any) []Problem {
	return schemaOf(reflect.TypeOf(k.New())).validator.ValidateDecodable(k.Kind, tree)
}

// maxProblems bounds what is reported of one document.
const maxProblems = 100

func literal(v any) string {
	s := fmt.Sprint(v)
	if len(s) > 40 {
		return s[:40] + "…"
	}
	return s
}

// duplicateKeys reports members that occur twice in one object. b is valid JSON.
func duplicateKeys(b []byte) []Problem {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()

	var p problems
	if err := p.findDuplicateKeys(d, ""); err != nil && !errors.Is(err, io.EOF) {
		p.invalid("", "not JSON: %v", err)
	}
	return p.list
}

func (p *problems) findDuplicateKeys(d *json.Decoder, path string) error {
	t, err := d.Token()
	if err != nil {
		return err
	}
	switch t {
	case json.Delim('{'):
		seen := map[string]bool{}
		for d.More() {
			t, err := d.Token()
			if err != nil {
				return err
			}
			key := t.(string) // the decoder allows nothing else here
			at := api.FieldPath(path, key)
			if seen[key] {
				p.add(api.CodeDuplicate, at, "remove one", "duplicate key")
			}
			seen[key] = true
			if err := p.findDuplicateKeys(d, at); err != nil {
				return err
			}
		}
		_, err = d.Token()
	case json.Delim('['):
		for i := 0; d.More(); i++ {
			if err := p.findDuplicateKeys(d, api.IndexPath(path, i)); err != nil {
				return err
			}
		}
		_, err = d.Token()
	}
	return err
}

// scalarSchemas are the schemas of the shapes that need no more information.
var scalarSchemas = map[shape]structural.Schema{
	boolean:        {Type: structural.Boolean},
	number:         {Type: structural.Number},
	base64Text:     {Type: structural.String, Format: "byte"},
	quantity:       {Type: structural.String, Format: "quantity"},
	timestamp:      {Type: structural.String, Format: "date-time"},
	microTimestamp: {Type: structural.String, Format: "micro-time"},
	duration:       {Type: structural.String, Format: structural.FormatGoDuration},
	intOrText:      {IntOrString: true},
	portName:       {IntOrString: true, Format: structural.FormatPort},
}

// fillValidator derives s.validator from the other fields.
func (s *schema) fillValidator() {
	v := &s.validator
	switch s.shape {
	case text:
		v.Type = structural.String
		for _, value := range enums[s.typ] {
			v.Enum = append(v.Enum, value)
		}
		if v.Enum != nil {
			v.Enum = append(v.Enum, "") // the same as absent
		}
	case integer:
		v.Type = structural.Integer
		v.Format = fmt.Sprint("int", s.bits)
	case unsigned:
		v.Type = structural.Integer
		v.Format = fmt.Sprint("uint", s.bits)
	case list:
		v.Type = structural.Array
		v.Items = &s.elem.validator
	case dict:
		v.Type = structural.Object
		v.Values = &s.elem.validator
	case record:
		v.Type = structural.Object
		v.Properties = map[string]*structural.Schema{}
		for name, field := range s.fields {
			v.Properties[name] = &field.validator
		}
	default:
		*v = scalarSchemas[s.shape]
	}
}
