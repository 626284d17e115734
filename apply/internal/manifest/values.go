package manifest

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// A copy of a ConfigMap or Secret has the values of one version of a workload, and never changes.

const suffixPattern = `-writ-[0-9a-f]{8}`

var copySuffix, quotedSuffix = regexp.MustCompile(suffixPattern + `$`), regexp.MustCompile(suffixPattern + `"`)

// NameValuesCopy returns the name of one of an object's copies. It reveals nothing about the values.
func NameValuesCopy(source, version string) string {
	return fmt.Sprintf("%s-writ-%.4x", source, sha256.Sum256([]byte(source+" "+version)))
}

// FindCopiedName returns the name of the object that a copy was made from. It returns any other name as it is.
func FindCopiedName(name string) string { return copySuffix.ReplaceAllString(name, "") }

// IsCopyOf reports whether k has the name of a copy of source.
func IsCopyOf(k, source object.Key) bool {
	isCopy := k.Name != source.Name
	k.Name = FindCopiedName(k.Name)
	return isCopy && k == source
}

// DiffersOnlyInCopies reports whether two JSON values would be equal if they named no copies.
func DiffersOnlyInCopies(a, b any) bool {
	first, _ := json.Marshal(a) // they were decoded from JSON
	second, _ := json.Marshal(b)
	return !bytes.Equal(first, second) && bytes.Equal(quotedSuffix.ReplaceAll(first, []byte(`"`)), quotedSuffix.ReplaceAll(second, []byte(`"`)))
}

// IsValuesCopy reports whether o, which may be zero, is such a copy.
func IsValuesCopy(o object.Object) bool {
	return !o.IsZero() && o.Meta().Annotations[api.AnnotationImplied] == api.ImpliedByValues
}

// Values are the entries of a ConfigMap or Secret, as the server stores them.
type Values map[ValueKey]string

// ValueKey is a key, and the field that has it.
type ValueKey struct{ Field, Key string }

// ReadValues takes a ConfigMap, a Secret or the zero Object.
func ReadValues(o object.Object) Values {
	tree := TreeOf(o)
	if !o.IsZero() && secret.Is(o.Key()) {
		tree = secret.Fold(tree)
	}

	values := Values{}
	for _, field := range []string{"data", "binaryData"} {
		for key, value := range (reference.Node{Value: tree}).Get(field).TextMap() {
			if api.Secret.Is(o) && !strings.HasPrefix(value, "ENC[") {
				value = base64.StdEncoding.EncodeToString([]byte(DecodeSecretValue(value))) // it may have line breaks
			}
			values[ValueKey{field, key}] = value
		}
	}
	return values
}

// Select returns the values that any of the references read.
func (v Values) Select(references []reference.Reference) Values {
	selected := maps.Clone(v)
	maps.DeleteFunc(selected, func(k ValueKey, _ string) bool {
		return !slices.ContainsFunc(references, func(r reference.Reference) bool { return r.ReadsKey(k.Key) })
	})
	return selected
}

// ListValueReferences returns, by their targets, the references of a workload that need a new pod for a new
// value. find returns the document of a ConfigMap or Secret, or the zero Object.
func ListValueReferences(workload object.Object, find func(object.Key) object.Object) map[object.Key][]reference.Reference {
	references := map[object.Key][]reference.Reference{}
	for _, r := range reference.ListDataSources(workload) {
		if source := find(r.Target); !source.IsZero() && (!IsLiveConfig(source) || r.Is(reference.Environment)) {
			references[r.Target] = append(references[r.Target], r)
		}
	}
	return references
}
