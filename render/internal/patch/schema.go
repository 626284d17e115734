package patch

import (
	"encoding/json"
	"sync"

	"k8s.io/apimachinery/pkg/util/strategicpatch"

	"github.com/writ-dev/writ/cluster/builtin"
)

// schema tells how the lists in a value are merged. The zero schema replaces every list,
// which makes a strategic merge patch a JSON merge patch.
type schema struct {
	Ref        string            `json:"$ref"`
	Properties map[string]schema `json:"properties"`
	Items      *schema           `json:"items"`
	// Keys are the fields that identify an item of a merged list.
	Keys []string `json:"x-kubernetes-list-map-keys"`
	// Default is the value of an absent field.
	Default json.RawMessage `json:"default"`
}

var loadCatalog = sync.OnceValue(builtin.Decode[schema])

// findSchema returns the zero schema for a custom kind.
func findSchema(id identity) schema {
	c := loadCatalog()
	for _, k := range c.Kinds {
		if k.APIVersion == id.apiVersion && k.Kind == id.kind {
			return c.Types[k.Schema]
		}
	}
	return schema{}
}

func (s schema) resolve() schema {
	if s.Ref == "" {
		return s
	}
	return loadCatalog().Types[s.Ref]
}

func (s schema) findField(name string) schema { return s.Properties[name].resolve() }

func (s schema) findItem() schema {
	if s.Items == nil {
		return schema{}
	}
	return s.Items.resolve()
}

// mergesStrings reports whether a field is a list of strings to which a patch adds.
func (s schema) mergesStrings(name string) bool {
	_, isKnown := s.Properties[name]
	return isKnown && name == "finalizers"
}

// LookupPatchMetadataForStruct implements [strategicpatch.LookupPatchMeta].
func (s schema) LookupPatchMetadataForStruct(name string) (strategicpatch.LookupPatchMeta, strategicpatch.PatchMeta, error) {
	return s.findField(name), strategicpatch.PatchMeta{}, nil
}

// LookupPatchMetadataForSlice implements [strategicpatch.LookupPatchMeta].
func (s schema) LookupPatchMetadataForSlice(name string) (strategicpatch.LookupPatchMeta, strategicpatch.PatchMeta, error) {
	list := s.findField(name)

	var meta strategicpatch.PatchMeta
	if len(list.Keys) > 0 {
		meta.SetPatchMergeKey(itemKey)
	}
	if len(list.Keys) > 0 || s.mergesStrings(name) {
		meta.SetPatchStrategies([]string{"merge"})
	}
	return list.findItem(), meta, nil
}

// Name implements [strategicpatch.LookupPatchMeta].
func (s schema) Name() string { return "object" }
