package admission

import (
	"encoding/base64"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Normal puts a decoded document of a built-in kind into the one form in which it
// is stored: that in which its Go type writes it, without nulls. It does so for
// documents in which Strict finds nothing and everything is written as usual,
// which are nearly all. For the rest it is false, and the tree is spoiled: let
// Strict say what is wrong, and decode and encode.
func Normal(k api.Kind, tree map[string]any) bool {
	_, ok := schemaOf(reflect.TypeOf(k.New())).normal(tree)
	return ok
}

// member is how a record writes one of its fields.
type member struct {
	name string
	*schema
	// absent fields stay so, or are written as null; others get their zero value.
	absent bool
	// empty says that false, 0, "" and what has no elements is left out.
	empty bool
	// unsure fields are left out when all that is in them is zero.
	unsure bool
}

// normal returns v as it is stored; not ok when that takes more than a look.
func (s *schema) normal(v any) (any, bool) {
	switch s.shape {
	case anything:
		object.DropNulls(v)
		return v, v != nil
	case record:
		m, ok := v.(map[string]any)
		return v, ok && s.normalRecord(m)
	case dict:
		m, ok := v.(map[string]any)
		for key, e := range m {
			if m[key], ok = s.elem.normal(e); !ok {
				return nil, false
			}
		}
		return v, ok
	case list:
		items, ok := v.([]any)
		for i, e := range items {
			if items[i], ok = s.elem.normal(e); !ok {
				return nil, false
			}
		}
		return v, ok
	case boolean:
		_, ok := v.(bool)
		return v, ok
	case integer, unsigned:
		n, ok := v.(json.Number)
		return v, ok && s.plainNumber(string(n))
	case intOrText:
		if n, ok := v.(json.Number); ok {
			return v, (&schema{shape: integer, bits: 32}).plainNumber(string(n))
		}
	case quantity:
		if n, ok := v.(json.Number); ok {
			v = string(n)
		}
	case number:
		return nil, false
	}
	text, ok := v.(string)
	return v, ok && s.plainText(text)
}

func (s *schema) normalRecord(m map[string]any) bool {
	if s.marshals {
		return false
	}
	left := len(m)
	for _, f := range s.members {
		v, has := m[f.name]
		if has {
			left--
		}
		ok := true
		switch {
		case v == nil && f.absent:
			delete(m, f.name)
			continue
		case v == nil:
			if v, ok = f.zero(); ok {
				v, ok = f.normal(v)
			}
		default:
			v, ok = f.normal(v)
			ok = ok && !(f.unsure && harmless(v))
		}
		if !ok {
			return false
		}
		if f.empty && empty(v) {
			delete(m, f.name)
		} else {
			m[f.name] = v
		}
	}
	return left == 0 // else there are fields that it does not have
}

// zero is what an absent field is written as.
func (s *schema) zero() (any, bool) {
	switch s.shape {
	case record:
		return map[string]any{}, true
	case text, portName:
		return "", true
	case boolean:
		return false, true
	case integer, unsigned, intOrText:
		return json.Number("0"), true
	case quantity:
		return "0", true
	case duration:
		return "0s", true
	}
	return nil, false
}

func empty(v any) bool {
	switch x := v.(type) {
	case string:
		return x == ""
	case bool:
		return !x
	case json.Number:
		return x == "0"
	case []any:
		return len(x) == 0
	case map[string]any:
		return len(x) == 0
	}
	return false
}

// plainNumber says whether a whole number fits and is written as Go does.
func (s *schema) plainNumber(n string) bool {
	if n == "-0" {
		return false
	}
	var err error
	if s.shape == unsigned {
		_, err = strconv.ParseUint(n, 10, s.bits)
	} else {
		_, err = strconv.ParseInt(n, 10, s.bits)
	}
	return err == nil
}

// plainText says whether a text is right and written as its type would.
func (s *schema) plainText(v string) bool {
	switch s.shape {
	case text:
		allowed := enums[s.typ]
		return !s.marshals && (allowed == nil || v == "" || slices.Contains(allowed, v))
	case portName, intOrText:
		return true
	case base64Text:
		_, err := base64.StdEncoding.Strict().DecodeString(v)
		return err == nil && !strings.ContainsAny(v, "\r\n")
	case quantity:
		q, err := resource.ParseQuantity(v)
		return err == nil && q.String() == v
	case timestamp:
		t, err := time.Parse(time.RFC3339, v)
		return err == nil && !t.IsZero() && t.UTC().Format(time.RFC3339) == v
	case microTimestamp:
		t, err := time.Parse(metav1.RFC3339Micro, v)
		return err == nil && !t.IsZero() && t.UTC().Format(metav1.RFC3339Micro) == v
	case duration:
		d, err := time.ParseDuration(v)
		return err == nil && d.String() == v
	}
	return false
}
