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

// JSON is the document: {"kinds": [...], "types": {name: schema}}. A kind names
// its type in "schema"; types refer to one another with "$ref". It must not be
// changed.
func JSON() []byte { return data }

// scopes are those of the kinds, by group and kind. The list of kinds comes first in
// the document: the types, which are most of it, are not decoded.
var scopes = sync.OnceValue(func() map[[2]string]bool {
	var kinds []struct {
		APIVersion string `json:"apiVersion"`
		Kind       string `json:"kind"`
		Namespaced bool   `json:"namespaced"`
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	for {
		t, err := dec.Token()
		if err == nil && t == "kinds" {
			err = dec.Decode(&kinds)
		}
		if err != nil {
			panic("builtin: kubernetes.json: " + err.Error())
		}
		if kinds != nil {
			break
		}
	}
	all := make(map[[2]string]bool, len(kinds))
	for _, k := range kinds {
		group, _, ok := strings.Cut(k.APIVersion, "/")
		if !ok {
			group = ""
		}
		key := [2]string{group, k.Kind}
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
