package reference

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ListDataSources returns the references by which a workload's containers get the data
// of a ConfigMap or Secret, as variables or as files. Targets may repeat.
func ListDataSources(workload object.Object) []Reference {
	return slices.DeleteFunc(List(workload, Pod), func(r Reference) bool {
		hasData := r.Target.Group == "" && (r.Target.Kind == api.ConfigMap.Kind || r.Target.Kind == api.Secret.Kind)
		isReadByNode := r.Is(Credential) || strings.Contains(r.Path, ".nodePublishSecretRef")

		return !hasData || isReadByNode
	})
}

// ReadsKey reports whether r reads a key of its ConfigMap or Secret. A reference that
// names no keys reads all of them.
func (r Reference) ReadsKey(key string) bool {
	return len(r.Keys) == 0 || slices.ContainsFunc(r.Keys, func(n Node) bool { return n.Value == key })
}
