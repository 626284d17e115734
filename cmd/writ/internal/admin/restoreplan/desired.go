package restoreplan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// serverFields are the metadata that identify one incarnation of an object.
var serverFields = []string{"uid", "resourceVersion", "generation", "creationTimestamp"}

// currentKeys are the labels and annotations that request an action or record progress. An
// old value would repeat the action.
var currentKeys = []string{
	api.AnnotationRun, api.AnnotationRotate, api.AnnotationSync, api.AnnotationApprove, api.AnnotationHeld, api.AnnotationRestarted,
	api.AnnotationOrigin, api.AnnotationRetryCertificate, "deployment.kubernetes.io/revision", batchv1.ControllerUidLabel, "controller-uid",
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
	case api.Namespace.Is(o):
		if origin := FindOrigin(o); live.IsZero() || FindOrigin(live) != origin {
			annotate(meta, api.AnnotationOrigin, origin)
		}
	case api.RevisionKind.Is(o) && o.Meta().Annotations[api.AnnotationAuthor] != "":
		annotate(meta, api.AnnotationAuthor, o.Meta().Annotations[api.AnnotationAuthor])
	case api.StatefulSet.Is(o) && !live.IsZero():
		copyMember(spec, getMap(current, "spec"), "volumeClaimTemplates") // volumes cannot shrink
	case isKind(o, api.RoleBinding, api.ClusterRoleBinding):
		root := reference.Node{Value: tree}
		note = "gives the role " + root.Text("roleRef.name") + " to " + strings.Join(root.Texts("subjects.name"), ", ")
	case item.Kind.Custom && item.Kind.Status && o.Tree()["status"] != nil:
		note = "without its status, which its controller has to report again"
	case api.Pod.Is(o):
		delete(spec, "nodeName")
	case api.Job.Is(o) && spec["manualSelector"] != true:
		delete(spec, "selector")
	case api.SourceKind.Is(o) && spec["suspend"] != true && live.IsZero():
		spec["suspend"] = true
		note = "suspended, so that it repeats no hook; continue with 'writ sync resume " + o.Name() + " -n " + o.Namespace() + "'"
	}

	if runsOnce(item.Saved) {
		annotate(meta, api.AnnotationHeld, "restore")
		note = "held; 'writ status' says how to start it"
	}
	return tree, note
}

// FindOrigin returns the UID from which the generated values of a namespace derive.
func FindOrigin(namespace object.Object) string {
	return cmp.Or(namespace.Meta().Annotations[api.AnnotationOrigin], namespace.Meta().UID)
}

func annotate(meta map[string]any, key, value string) {
	annotations := map[string]any{}
	maps.Copy(annotations, getMap(meta, "annotations"))
	annotations[key] = value
	meta["annotations"] = annotations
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
