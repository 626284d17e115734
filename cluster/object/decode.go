package object

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
)

// decodeOptions accept what Kubernetes accepts. Names are case-sensitive, as they are there.
var decodeOptions = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true), jsonv1.ParseBytesWithLooseRFC4648(true))

// Decode decodes JSON into v, which must point to a zero value.
func Decode(b []byte, v any) error { return json.Unmarshal(b, v, decodeOptions) }

// Decode decodes o's document into v, which must point to a zero value.
func (o Object) Decode(v any) error { return Decode(o.d.json, v) }
