package hook

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Run identifies one execution of the hooks of a phase. The objects of these hooks carry it
// in api.AnnotationHookRun.
type Run struct {
	// Namespace and Release name the release.
	Namespace, Release string
	Revision           int64
	Phase              Phase
	// ShortDigest is the abbreviated digest of the revision's documents.
	ShortDigest string
}

// String returns the value of api.AnnotationHookRun.
func (r Run) String() string {
	return fmt.Sprintf("%s/%s/%d/%s/%s", r.Namespace, r.Release, r.Revision, r.Phase, r.ShortDigest)
}

// HasCreated reports whether a live object, which may be zero, belongs to this run.
func (r Run) HasCreated(live object.Object) bool {
	return !live.IsZero() && live.Meta().Annotations[api.AnnotationHookRun] == r.String()
}

// Annotate marks a hook's object as part of the run.
func (r Run) Annotate(o object.Object) (object.Object, error) {
	return r.annotateAt(o)
}

// AnnotateWithPods is like Annotate, but also marks the pod template of a Job. The pods can
// outlive both the Job and the release's record.
func (r Run) AnnotateWithPods(o object.Object) (_ object.Object, err error) {
	if api.Job.Is(o) {
		if o, err = r.annotateAt(o, "spec", "template"); err != nil {
			return o, err
		}
	}
	return r.Annotate(o)
}

// annotateAt sets api.AnnotationHookRun in the metadata below path.
func (r Run) annotateAt(o object.Object, path ...string) (object.Object, error) {
	tree := o.Tree()
	for _, field := range []string{"metadata", "annotations"} {
		path = append(path, field)
		if value, _, _ := unstructured.NestedFieldNoCopy(tree, path...); value == nil {
			unstructured.RemoveNestedField(tree, path...) // Charts often leave the field null.
		}
	}

	if err := unstructured.SetNestedField(tree, r.String(), append(path, api.AnnotationHookRun)...); err != nil {
		return o, err
	}
	return object.FromTree(tree)
}

// BelongsTo reports whether a release created a live object, which may be zero, as a hook.
func BelongsTo(live object.Object, namespace, release string) bool {
	return hasRunOf(live, namespace, release) && !isJobPod(live)
}

// IsLeftBehind reports whether live is what another tool has left of its last run of the hook doc.
// That tool would delete it before the next run too.
func IsLeftBehind(live, doc object.Object) bool {
	former, _ := Parse(live) // an invalid one is no hook
	next, _ := Parse(doc)
	if !former.Runs() || !next.Runs() || live.Meta().Annotations[api.AnnotationHookRun] != "" {
		return false
	}

	const instance = "app.kubernetes.io/instance"
	if live.Meta().Labels[instance] != doc.Meta().Labels[instance] {
		return false
	}

	status := reference.Node{Value: live.Tree()}.Get("status")
	return !status.Has("active") && status.Text("phase") != string(corev1.PodRunning)
}

// hasRunOf is like BelongsTo, but also holds for the pods of a hook's Job.
func hasRunOf(live object.Object, namespace, release string) bool {
	return !live.IsZero() && strings.HasPrefix(live.Meta().Annotations[api.AnnotationHookRun], namespace+"/"+release+"/")
}

func isJobPod(o object.Object) bool {
	owner := o.Controller()
	return api.Pod.Is(o) && owner != nil && owner.Kind == api.Job.Kind
}

// ReadNamePrefix returns the generateName of a hook, or "". Such a hook gets a new name
// whenever its document changes, so its earlier runs are found by this prefix.
func ReadNamePrefix(o object.Object) string {
	prefix, _, _ := unstructured.NestedString(o.Tree(), "metadata", "generateName")
	return prefix
}

// IsVersionOf reports whether a live object is a hook of the release that has the kind,
// namespace and generateName of doc.
func IsVersionOf(live, doc object.Object, namespace, release string) bool {
	if !BelongsTo(live, namespace, release) {
		return false
	}

	renamed := live.Key()
	renamed.Name = doc.Name()
	prefix := ReadNamePrefix(doc)
	return renamed == doc.Key() && prefix != "" && prefix == ReadNamePrefix(live)
}
