package objectplan

import (
	"maps"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// serverFields are the metadata that identify one incarnation of an object.
var serverFields = []string{"uid", "resourceVersion", "generation", "creationTimestamp"}

// currentKeys are the labels and annotations that request an action or record progress. An
// old value would repeat the action.
var currentKeys = []string{
	api.AnnotationRun, api.AnnotationRotate, api.AnnotationSync, api.AnnotationApprove, api.AnnotationHeld, api.AnnotationRestarted,
	api.AnnotationRetryCertificate, "deployment.kubernetes.io/revision", batchv1.ControllerUidLabel, "controller-uid",
}

// buildDesired returns a saved object as it is to be written, and what that changes about it.
// live may be zero.
func buildDesired(item Item, live object.Object) (tree map[string]any, note string) {
	tree = item.Saved.Tree()
	var current map[string]any
	if !live.IsZero() {
		current = live.Tree()
	}

	dropServerFields(item.Kind, tree)
	meta := getMap(tree, "metadata")
	copyMember(meta, getMap(current, "metadata"), "ownerReferences")
	copyMember(meta, getMap(current, "metadata"), "finalizers")
	for _, path := range [][]string{{"metadata"}, {"spec", "template", "metadata"}} {
		keepCurrentKeys(getMap(tree, path...), getMap(current, path...))
	}

	spec := getMap(tree, "spec")
	switch o := item.Saved; {
	case api.Service.Is(o) && spec["clusterIP"] != corev1.ClusterIPNone:
		delete(spec, "clusterIP")
		delete(spec, "clusterIPs")
	case api.Pod.Is(o):
		delete(spec, "nodeName")
	case api.Job.Is(o) && spec["manualSelector"] != true:
		delete(spec, "selector")
	case api.SourceKind.Is(o) && spec["suspend"] != true && live.IsZero():
		spec["suspend"] = true
		note = "suspended, so that it repeats no hook; continue with 'writ sync resume " + o.Name() + " -n " + o.Namespace() + "'"
	}

	if runsOnce(item.Saved) {
		annotations := map[string]any{api.AnnotationHeld: "restore"}
		maps.Copy(annotations, getMap(meta, "annotations"))
		meta["annotations"] = annotations
		note = "held; 'writ status' says how to start it"
	}
	return tree, note
}

func dropServerFields(kind api.Kind, tree map[string]any) {
	if kind.Status {
		delete(tree, "status")
	}
	for _, name := range serverFields {
		delete(getMap(tree, "metadata"), name)
	}
}

// keepCurrentKeys takes the cluster's own labels and annotations from the live metadata.
func keepCurrentKeys(meta, live map[string]any) {
	isCurrent := func(key string) bool { return admission.IsReservedKey(key) || slices.Contains(currentKeys, key) }
	for _, name := range []string{"labels", "annotations"} {
		merged := map[string]any{}
		for key, value := range getMap(meta, name) {
			if !isCurrent(key) {
				merged[key] = value
			}
		}
		for key, value := range getMap(live, name) {
			if isCurrent(key) {
				merged[key] = value
			}
		}

		delete(meta, name)
		if len(merged) > 0 && meta != nil {
			meta[name] = merged
		}
	}
}

// getMap returns the map at a path, or nil.
func getMap(tree map[string]any, path ...string) map[string]any {
	for _, name := range path {
		tree, _ = tree[name].(map[string]any)
	}
	return tree
}

func copyMember(to, from map[string]any, name string) {
	delete(to, name)
	if value, ok := from[name]; ok {
		to[name] = value
	}
}
