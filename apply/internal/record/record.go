// Package record stores releases: their records, revisions and documents, and the marks
// and witnesses that back a record where it cannot be trusted. It plans nothing.
package record

import (
	"path"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// The name prefixes. Releases and revisions are ConfigMaps only on Kubernetes;
// the chunks of a large release's documents are on both targets.
const (
	ReleasePrefix  = "writ-release-"
	RevisionPrefix = "writ-revision-"
	ChunkPrefix    = "writ-documents-"
	WitnessPrefix  = "writ-witness-"
)

// AnnotationDamaged on a listed Release without a spec says why its ConfigMap cannot be read.
const AnnotationDamaged = "writ.dev/damaged"

// AnnotationApplier on a Release that is read from Kubernetes names the user whose commit is under way.
const AnnotationApplier = "writ.dev/applier"

// IsChunk reports whether a key is that of a chunk.
func IsChunk(k object.Key) bool {
	return k == api.ConfigMap.Key(k.Namespace, k.Name) && strings.HasPrefix(k.Name, ChunkPrefix)
}

// IsReserved reports whether a key can be that of a record on Kubernetes.
func IsReserved(k object.Key) bool {
	has := func(prefix string) bool { return strings.HasPrefix(k.Name, prefix) }
	return k == api.ConfigMap.Key(k.Namespace, k.Name) &&
		(has(ReleasePrefix) || has(RevisionPrefix) || has(ChunkPrefix) || has(WitnessPrefix) && k.Namespace == metav1.NamespaceSystem)
}

// FindRelease returns the name of the release whose history o is part of, or "".
func FindRelease(o object.Object) string {
	name := o.Name()
	switch {
	case api.ReleaseKind.Is(o):
		return name
	case api.RevisionKind.Is(o):
		return strings.TrimSuffix(name, path.Ext(name))
	case !api.ConfigMap.Is(o):
	case strings.HasPrefix(name, ReleasePrefix):
		return name[len(ReleasePrefix):]
	case strings.HasPrefix(name, RevisionPrefix):
		return strings.TrimSuffix(name[len(RevisionPrefix):], path.Ext(name))
	case IsChunk(o.Key()):
		release, _, _ := unstructured.NestedString(o.Tree(), "data", "release")
		return release
	}
	return ""
}
