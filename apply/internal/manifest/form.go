package manifest

import (
	"bytes"
	"encoding/base64"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/builtin"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/annotation"
)

// Prepare returns a document as it is sent in a server-side apply.
func Prepare(k api.Kind, doc object.Object) (object.Object, error) {
	return object.FromTree(PrepareTree(k, doc.Key(), doc.Tree()))
}

// PrepareTree is Prepare for a decoded document, which it may modify.
func PrepareTree(k api.Kind, key object.Key, doc map[string]any) map[string]any {
	tree := Own(k, doc)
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

// Own returns a copy of a tree without what the server alone writes, and without its mark.
func Own(k api.Kind, tree map[string]any) map[string]any {
	out := With(tree, "kind", k.Kind)
	out["apiVersion"] = k.APIVersion()
	if k.Status {
		delete(out, "status")
	}
	if meta, ok := out["metadata"].(map[string]any); ok {
		meta = With(meta, "name", meta["name"])
		for _, name := range serverOwned {
			delete(meta, name)
		}
		dropMark(meta)
		dropEntry(meta, "annotations", api.AnnotationAddress)
		out["metadata"] = meta
	}
	return out
}

// dropMark removes the mark and a canary's heartbeat from metadata.
func dropMark(meta map[string]any) {
	dropEntry(meta, "annotations", api.AnnotationRelease)
	dropEntry(meta, "labels", api.LabelCanaryHeartbeat)
}

// dropEntry removes a label or an annotation, without modifying the map that has it.
func dropEntry(meta map[string]any, field, key string) {
	entries, _ := meta[field].(map[string]any)
	if entries[key] == nil {
		return
	}

	entries = With(entries, key, nil)
	delete(entries, key)
	meta[field] = entries
	if len(entries) == 0 {
		delete(meta, field)
	}
}

// DropBookkeeping removes the annotations that the Deployment controller keeps
// on an object.
func DropBookkeeping(tree map[string]any) map[string]any {
	meta, _ := tree["metadata"].(map[string]any)
	annotations, _ := meta["annotations"].(map[string]any)
	maps.DeleteFunc(annotations, func(name string, _ any) bool { return strings.HasPrefix(name, "deployment.kubernetes.io/") })
	return tree
}

// With returns a copy of m in which name is v.
func With(m map[string]any, name string, v any) map[string]any {
	out := make(map[string]any, len(m)+1)
	maps.Copy(out, m)
	out[name] = v
	return out
}

// TreeOf returns the tree of o, or nil if o is zero.
func TreeOf(o object.Object) map[string]any {
	if o.IsZero() {
		return nil
	}
	return o.Tree()
}

// Equal reports whether two values have the same JSON.
func Equal(a, b any) bool {
	x, err1 := object.Marshal(a)
	y, err2 := object.Marshal(b)
	return err1 == nil && err2 == nil && bytes.Equal(x, y)
}

// DecodeSecretValue makes values comparable: base64 may have line breaks, and null is empty.
func DecodeSecretValue(value any) string {
	text, _ := value.(string)
	decoded, _ := base64.StdEncoding.DecodeString(text) // the plan reports an invalid value
	return string(decoded)
}

// FillSecret gives a Secret from history the values that the live one has.
func FillSecret(doc, live object.Object) (object.Object, error) {
	tree := doc.Tree()
	data, _ := tree["data"].(map[string]any)
	present, _ := TreeOf(live)["data"].(map[string]any)
	for key, v := range data {
		if v == "" && present[key] != nil {
			data[key] = present[key]
		}
	}
	return object.FromTree(tree)
}

// MaskChange hides the secret values in a change.
func MaskChange(m secret.Mask, c diff.Change) diff.Change {
	c.Old, c.New = m.Value(c.Path, c.Old), m.Value(c.Path, c.New)
	return c
}

// replaceValue replaces the value at a path, if there is one. nil removes it.
func replaceValue(k api.Kind, tree map[string]any, path string, v any) {
	old, ok := diff.Get(k, tree, path)
	parent, step := annotation.CutLastStep(path)
	if !ok || step == "" {
		return
	}
	container, _ := diff.Get(k, tree, parent)
	switch c := container.(type) {
	case map[string]any:
		name, _ := annotation.ParseMember(step)
		if c[name] = v; v == nil {
			delete(c, name)
		}
	case []any:
		i, err := strconv.Atoi(strings.Trim(step, "[]"))
		if err != nil {
			i = slices.IndexFunc(c, func(element any) bool { return reflect.DeepEqual(element, old) })
		}
		if i < 0 || i >= len(c) {
			return
		}
		if c[i] = v; v == nil {
			replaceValue(k, tree, parent, slices.Delete(c, i, i+1))
		}
	}
}

// CopyFields returns doc with the values that live has at some paths. Leaving an ignored field out
// would remove it if only the release owns it.
func CopyFields(k api.Kind, doc, live object.Object, paths []string) (object.Object, error) {
	if len(paths) == 0 || doc.IsZero() || live.IsZero() {
		return doc, nil
	}

	sent, present := doc.Tree(), live.Tree()
	for _, path := range paths {
		v, _ := diff.Get(k, present, path)
		replaceValue(k, sent, path, v)
	}
	return object.FromTree(sent)
}
