// Package manifest has the small questions about single objects that all stages of an apply ask,
// and the form in which a document is sent and compared. It is pure.
package manifest

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// HasKind reports whether a key names an object of kind k.
func HasKind(key object.Key, k api.Kind) bool { return key.Kind == k.Kind && key.Group == k.Group }

// IsJobOrPod reports whether an object is of a kind that can run to an end.
func IsJobOrPod(key object.Key) bool { return HasKind(key, api.Job) || HasKind(key, api.Pod) }

// HoldsVolume reports whether an object is a claim or a volume.
func HoldsVolume(k object.Key) bool {
	return HasKind(k, api.PersistentVolumeClaim) || HasKind(k, api.PersistentVolume)
}

// MayHoldInstance reports whether Writ's server may provision an instance for an object.
func MayHoldInstance(k object.Key) bool {
	return HasKind(k, api.DependencyKind) || HasKind(k, api.ServiceInstanceKind)
}

// ReplacesPods says whether a workload of that kind replaces its pods when their
// template changes.
func ReplacesPods(k api.Kind) bool {
	return slices.Contains([]string{api.Deployment.Kind, api.DaemonSet.Kind, api.StatefulSet.Kind}, k.Kind) && k.Group == api.Deployment.Group
}

// DeclaresCanary reports whether a document, which may be zero, declares a canary.
func DeclaresCanary(doc object.Object) bool {
	if doc.IsZero() {
		return false
	}
	_, ok := doc.Meta().Annotations[api.AnnotationCanary]
	return ok
}

// CompareKeys orders keys by group, kind, namespace and name.
func CompareKeys(a, b object.Key) int {
	return cmp.Or(
		strings.Compare(a.Group, b.Group), strings.Compare(a.Kind, b.Kind),
		strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name),
	)
}

// FormatKeys returns the keys as messages name them.
func FormatKeys(keys []object.Key) (names []string) {
	for _, k := range keys {
		names = append(names, k.String())
	}
	return names
}

// CompactNamespaces sorts namespaces in place, and drops repetitions and the empty name.
func CompactNamespaces(namespaces []string) []string {
	slices.Sort(namespaces)
	return slices.DeleteFunc(slices.Compact(namespaces), func(name string) bool { return name == "" })
}

// SelectKinds returns those of wanted that a cluster serves.
func SelectKinds(served []api.Kind, wanted ...api.Kind) []api.Kind {
	return slices.DeleteFunc(slices.Clone(served), func(k api.Kind) bool {
		return !slices.ContainsFunc(wanted, func(w api.Kind) bool { return w.Key("", "") == k.Key("", "") })
	})
}

// All yields the objects of a bundle.
func All(b *render.Bundle) iter.Seq[object.Object] {
	return func(yield func(object.Object) bool) {
		for _, d := range b.Documents {
			if !yield(d.Object) {
				return
			}
		}
	}
}

// FindJobTTL returns a Job's ttlSecondsAfterFinished, or nil.
func FindJobTTL(o object.Object) *int32 {
	if o.IsZero() || !api.Job.Is(o) {
		return nil
	}
	job, err := api.Decode[batchv1.Job](o)
	if err != nil {
		return nil
	}
	return job.Spec.TTLSecondsAfterFinished
}

// SetJobTTL returns a Job with ttlSecondsAfterFinished. It modifies tree.
func SetJobTTL(tree map[string]any, seconds int32) (object.Object, error) {
	if err := unstructured.SetNestedField(tree, int64(seconds), "spec", "ttlSecondsAfterFinished"); err != nil {
		return object.Object{}, err
	}
	return object.FromTree(tree)
}

// FindDependency returns nil unless o, which may be zero, is a valid Dependency.
func FindDependency(o object.Object) *api.Dependency {
	if o.IsZero() || !api.DependencyKind.Is(o) {
		return nil
	}
	d, _ := api.Decode[api.Dependency](o) // the server reports an invalid one
	return d
}

// ReadClosure returns what the server has provisioned for a Dependency or a ServiceInstance.
func ReadClosure(o object.Object) []api.ProvisionedObject {
	return access.ReadInstanceStatus(o).Provisioned
}

// IsFromHelm reports whether Helm installed a live object, which may be zero.
func IsFromHelm(live object.Object) bool {
	return !live.IsZero() && live.Meta().Annotations["meta.helm.sh/release-name"] != ""
}

// builtInFinalizers are removed by Kubernetes itself.
var builtInFinalizers = []string{
	"kubernetes.io/pvc-protection", "kubernetes.io/pv-protection", "foregroundDeletion", "orphan",
	"customresourcecleanup.apiextensions.k8s.io", "batch.kubernetes.io/job-tracking", "service.kubernetes.io/load-balancer-cleanup",
}

// ListOperatorFinalizers returns the finalizers that may need a workload to remove them.
// Those of claims and volumes are left out, since they wait for pods instead.
func ListOperatorFinalizers(o object.Object) []string {
	if api.Namespace.Is(o) || api.Definition.Is(o) || api.PersistentVolumeClaim.Is(o) || api.PersistentVolume.Is(o) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(o.Meta().Finalizers), func(f string) bool {
		return slices.Contains(builtInFinalizers, f) || strings.HasPrefix(f, api.Group+"/")
	})
}

// FormatOwner names a field manager and the time of its write.
func FormatOwner(o diff.Owner) string {
	if o.Time.IsZero() {
		return o.Manager
	}
	return o.Manager + " at " + o.Time.UTC().Format(time.DateTime)
}

// FindForeignOwner returns the owner of a field, if that is not Writ.
func FindForeignOwner(owners diff.Owners, path string) *diff.Owner {
	if o, ok := owners.Of(path); ok && o.Manager != api.ManagerApply {
		return &o
	}
	return nil
}

// MayLackKind reports whether a document says that an earlier wave registers its kind.
func MayLackKind(doc object.Object) bool {
	options := strings.Split(doc.Meta().Annotations[SyncOptions], ",")
	return slices.ContainsFunc(options, func(option string) bool { return strings.TrimSpace(option) == SkipDryRun })
}

// The annotation and the option that [MayLackKind] reads. They are Argo CD's.
const (
	SyncOptions = "argocd.argoproj.io/sync-options"
	SkipDryRun  = "SkipDryRunOnMissingResource=true"
)
