package render

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// dataSource is a ConfigMap or Secret of a release.
type dataSource struct {
	// values are the entries by key. A Secret's values are empty: they may still be
	// encrypted, and a digest would let others guess them. The planner tracks them.
	values map[string]string
	// isLive reports whether running pods reload the mounted files.
	isLive bool
}

type dataSources map[object.Key]dataSource

func indexDataSources(documents []Document) dataSources {
	sources := dataSources{}
	for _, d := range documents {
		if api.ConfigMap.Is(d.Object) || api.Secret.Is(d.Object) {
			sources[d.Object.Key()] = readDataSource(d.Object)
		}
	}
	return sources
}

func readDataSource(o object.Object) dataSource {
	source := dataSource{
		values: map[string]string{},
		isLive: o.Meta().Annotations[api.AnnotationConfigUpdate] == api.ConfigUpdateLive,
	}

	tree := o.Tree()
	for _, field := range []string{"data", "binaryData", "stringData"} {
		entries, _, _ := unstructured.NestedStringMap(tree, field) // the checks report other types
		for key, value := range entries {
			if api.Secret.Is(o) {
				value = ""
			}
			source.values[key] = value
		}
	}
	return source
}

// addValuesDigest sets api.AnnotationValuesDigest in a workload's decoded template, if it reads
// any of the sources.
func (s dataSources) addValuesDigest(workload object.Object, template reference.Node) {
	var entries []string
	for _, r := range reference.ListDataSources(workload) {
		source := s[r.Target]
		if source.isLive && !r.Is(reference.Environment) {
			continue
		}

		for key, value := range source.values {
			if r.ReadsKey(key) {
				entries = append(entries, fmt.Sprintf("%s %q %q %q", r.Target.Kind, r.Target.Name, key, value))
			}
		}
	}
	if len(entries) == 0 {
		return
	}

	slices.Sort(entries)
	sum := sha256.Sum256([]byte(strings.Join(slices.Compact(entries), "\n")))

	template.EnsureMap("metadata").EnsureMap("annotations").SetText(api.AnnotationValuesDigest, fmt.Sprintf("%.8x", sum))
}

// removeValuesDigest undoes addValuesDigest. written is the template before that.
func removeValuesDigest(template, written reference.Node) {
	annotations := template.Get("metadata.annotations")
	annotations.Remove(api.AnnotationValuesDigest)
	if len(annotations.Keys()) == 0 && !written.Has("metadata.annotations") {
		template.Get("metadata").Remove("annotations")
	}
}
