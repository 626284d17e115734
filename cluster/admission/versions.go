package admission

import (
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Conversion describes a built-in version that is served but not stored.
type Conversion struct {
	Served, Stored api.Kind
	// ToStored converts a decoded document in place.
	ToStored func(map[string]any)
}

var conversions = []Conversion{
	{AutoscalerV1, api.Autoscaler, ConvertAutoscalerToV2},
	{EventsV1, api.EventKind, ConvertEventToCore},
}

// FindConversion returns the conversion that o needs before it is stored, if any.
func FindConversion(o object.Object) (Conversion, bool) {
	for _, c := range conversions {
		if !o.IsZero() && o.Kind() == c.Served.Kind && o.APIVersion() == c.Served.APIVersion() {
			return c, true
		}
	}
	return Conversion{}, false
}

// ToStorageVersion converts a document of a served built-in version to the
// version that is stored. It returns all other documents unchanged.
func ToStorageVersion(o object.Object) (object.Object, error) {
	c, ok := FindConversion(o)
	if !ok {
		return o, nil
	}
	t := o.Tree()
	c.ToStored(t)
	return object.FromTree(t)
}
