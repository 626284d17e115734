// Package builtin holds Kubernetes' own kinds as data: kubernetes.json has, for
// every kind of the release of k8s.io/api in go.mod, its fields in the keywords
// of OpenAPI v3. The program in gen makes it of the Kubernetes Go types and of
// what their sources say in comments, which the running program cannot see:
// enumerations, how lists are merged, what is replaced as a whole.
package builtin

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"slices"
	"strings"
	"sync"
)

//go:generate go run -tags clientset ./gen -out kubernetes.json

//go:embed kubernetes.json
var data []byte

// Kind is one version of a kind that Kubernetes has or had.
type Kind struct {
	APIVersion, Kind string
	Namespaced       bool
	// Deprecated and Removed are the Kubernetes releases that deprecated or
	// removed it, such as "1.25"; Replacement is the apiVersion to use instead,
	// and a kind where it is another one. They are empty otherwise.
	Deprecated, Removed, Replacement string
	// Schema is the name of its type in a [Catalog].
	Schema string
}

// Group returns the API group, which is empty for the core group.
func (k Kind) Group() string { return FindGroup(k.APIVersion) }

// FindGroup returns the API group of an apiVersion, which is empty for the core group.
func FindGroup(apiVersion string) string {
	group, _, ok := strings.Cut(apiVersion, "/")
	if !ok {
		return ""
	}
	return group
}

// Catalog is the content of kubernetes.json, with schemas of type S.
type Catalog[S any] struct {
	Kinds []Kind
	// Types have names such as "core/v1.PodSpec", and refer to one another with "$ref".
	Types map[string]S
}

// Decode returns the catalog. It panics if S cannot hold a schema.
func Decode[S any]() (c Catalog[S]) {
	if err := json.Unmarshal(data, &c); err != nil {
		panic("builtin: kubernetes.json: " + err.Error())
	}
	return c
}

// Kinds returns all kinds, sorted by apiVersion. The caller must not modify them. They come
// first in the document, so the types, which are most of it, are not decoded.
var Kinds = sync.OnceValue(func() (kinds []Kind) {
	dec := json.NewDecoder(bytes.NewReader(data))
	for kinds == nil {
		t, err := dec.Token()
		if err == nil && t == "kinds" {
			err = dec.Decode(&kinds)
		}
		if err != nil {
			panic("builtin: kubernetes.json: " + err.Error())
		}
	}
	return kinds
})

// scopes reports whether each kind is namespaced, by group and kind.
var scopes = sync.OnceValue(func() map[[2]string]bool {
	all := map[[2]string]bool{}
	for _, k := range Kinds() {
		key := [2]string{k.Group(), k.Kind}
		all[key] = all[key] || k.Namespaced // of old versions it is not always known
	}
	return all
})

// Namespaced says whether the objects of a kind live in namespaces; known is false
// for a kind that Kubernetes never had.
func Namespaced(group, kind string) (namespaced, known bool) {
	namespaced, known = scopes()[[2]string{group, kind}]
	return namespaced, known
}

// ListKinds returns the kinds that Kubernetes has or had in an API group, sorted.
func ListKinds(group string) []string {
	var kinds []string
	for key := range scopes() {
		if key[0] == group {
			kinds = append(kinds, key[1])
		}
	}
	slices.Sort(kinds)
	return kinds
}
