package follow

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/appset"
)

const secretTypeLabel = "argocd.argoproj.io/secret-type"

// findClusterSecret returns the cluster Secret that a document is, or has a template for.
func findClusterSecret(d render.Document) (secret lang.Value, ok bool) {
	switch d.Object.Kind() {
	case "Secret":
		secret = d.Origin.Value()
	case "SealedSecret":
		secret = d.Origin.Value().Get("spec", "template")
	case "ExternalSecret":
		secret = d.Origin.Value().Get("spec", "target", "template")
		if secret.Kind == lang.Null { // the Secret gets its metadata
			secret = d.Origin.Value()
		}
	}
	return secret, secret.Get("metadata", "labels", secretTypeLabel).Text == "cluster"
}

func listClusterKeys(objects map[object.Key]render.Document) (keys []object.Key) {
	for key, d := range objects {
		if _, ok := findClusterSecret(d); ok {
			keys = append(keys, key)
		}
	}
	return keys
}

// listClusters returns the clusters that are known so far; see requestClusters.
func (r *resolution) listClusters() (clusters []appset.Cluster) {
	r.usesClusters = true
	byName := map[string]appset.Cluster{}
	for _, objects := range []map[object.Key]render.Document{r.tree.root.fallback, r.tree.objects} {
		for _, key := range listClusterKeys(objects) {
			if r.doc.Unplaced || slices.Contains(r.listControlNamespaces(), key.Namespace) {
				byName[key.String()] = readCluster(objects[key])
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(byName)) {
		clusters = append(clusters, byName[name])
	}
	return clusters
}

// readCluster never reads the credentials.
func readCluster(d render.Document) appset.Cluster {
	secret, _ := findClusterSecret(d)
	data := decodeData(secret, d.Object.Kind())
	read := func(key string) string {
		if text := data.Get(key).Text; !strings.Contains(text, "{{") {
			return text
		}
		return lang.NewUnknown(key)
	}
	return appset.Cluster{
		Object:   d.Object.Key().String(),
		Name:     cmp.Or(read("name"), lang.NewUnknown("name")),
		Server:   cmp.Or(read("server"), lang.NewUnknown("server")),
		Project:  read("project"),
		Metadata: secret.Get("metadata"),
	}
}

// requestClusters marks cluster Secrets as missed by the trees with a clusters generator,
// which are then built again with all of them. A tree that has Secrets takes none from
// another root, which may be another installation of Argo CD.
func (f *follower) requestClusters() {
	for _, u := range f.units {
		if !u.isFollowed || !u.tree.usesClusters {
			continue
		}

		keys := listClusterKeys(u.tree.objects)
		hasOwn := len(keys) > 0
		for _, other := range f.units {
			if other.isFollowed && (!hasOwn || !other.tree.namesPaths()) {
				keys = append(keys, listClusterKeys(other.tree.objects)...)
			}
		}

		for _, key := range keys {
			if _, ok := u.fallback[key]; !ok {
				u.tree.missed[key] = true
			}
		}
	}
}
