package apply

import (
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/builtin"
	"github.com/writ-dev/writ/cluster/object"
)

// prepareDocument returns a document as it is sent in a server-side apply.
func prepareDocument(k api.Kind, doc object.Object) (object.Object, error) {
	return object.FromTree(prepareTree(k, doc.Key(), doc.Tree()))
}

// prepareTree is prepareDocument for a decoded document, which it may modify.
func prepareTree(k api.Kind, key object.Key, doc map[string]any) map[string]any {
	tree := own(k, doc)
	if _, known := builtin.Namespaced(k.Group, k.Kind); known && k.GVK() != api.Definition.GVK() {
		object.DropNulls(tree) // else Kubernetes would make the release their owner
	}
	object.DropNulls(tree["metadata"])
	if secret.Is(key) {
		tree = secret.Fold(tree)
	}
	if k.GVK() == api.ClusterRole.GVK() && tree["aggregationRule"] != nil {
		delete(tree, "rules") // a controller writes them
	}
	return tree
}

// serverOwned are the metadata fields that the server writes.
var serverOwned = []string{
	"uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp",
	"deletionGracePeriodSeconds", "managedFields", "selfLink",
}

// own returns a copy of a tree without what the server alone writes, and without its mark.
func own(k api.Kind, tree map[string]any) map[string]any {
	out := with(tree, "kind", k.Kind)
	out["apiVersion"] = k.APIVersion()
	if k.Status {
		delete(out, "status")
	}
	if meta, ok := out["metadata"].(map[string]any); ok {
		meta = with(meta, "name", meta["name"])
		for _, name := range serverOwned {
			delete(meta, name)
		}
		dropMark(meta)
		dropEntry(meta, "annotations", api.AnnotationAddress)
		out["metadata"] = meta
	}
	return out
}
