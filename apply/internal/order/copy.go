package order

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A rule has one consumer and one target, but two versions of either run during a rollout. So
// its live form stays as a copy. A copy is in the inventory and in no revision, so any plan prunes it.

// IsRule reports whether o, which may be zero, is a Dependency or a generated policy.
func IsRule(o object.Object) bool {
	return !o.IsZero() && (api.DependencyKind.Is(o) || lower.IsPolicy(o))
}

// IsCopy reports whether o, which may be zero, exists only to keep the access of old pods.
func IsCopy(o object.Object) bool {
	return IsRule(o) && strings.HasPrefix(o.Name(), access.RetiringPrefix) || lower.IsRolloutPolicy(o)
}

// isCopyable excludes a Dependency on a class, whose copy would get an instance of its own.
func isCopyable(rule object.Object) bool {
	d := decode[api.Dependency](api.DependencyKind, rule)
	return IsRule(rule) && (d == nil || d.Spec.Target.Class == "")
}

// OnlyGivesAccess reports whether o, which may be zero, is a rule whose write neither restarts
// pods nor changes an instance.
func OnlyGivesAccess(o object.Object) bool {
	d := decode[api.Dependency](api.DependencyKind, o)
	return isCopyable(o) && (d == nil || (!d.Spec.HasVariables() && d.Spec.Binding == nil))
}

// FindTarget returns the Service of a Dependency or of its egress policy, or the zero Key.
func FindTarget(rule object.Object) object.Key {
	d := decode[api.Dependency](api.DependencyKind, rule)
	if d == nil || d.TargetService() == nil {
		return lower.FindTarget(rule)
	}
	return api.Service.Key(cmp.Or(d.TargetService().Namespace, d.Namespace), d.TargetService().Name)
}

// BuildCopy returns the copy of a live rule that becomes next. Its name is the same in every
// attempt. If service, the rule's live target, is not zero, the copy names its ports by number.
func BuildCopy(live, next, service object.Object) (object.Object, error) {
	tree := live.Tree()
	delete(tree, "status")
	unstructured.RemoveNestedField(tree, "spec", "start") // new pods must not wait for the old target

	if d := decode[api.Dependency](api.DependencyKind, live); d != nil {
		if FindConsumer(live) == FindConsumer(next) { // nor be sent to it
			for _, field := range []string{"env", "binding", "bindingName"} {
				unstructured.RemoveNestedField(tree, "spec", field)
			}
		}
		if target := d.Spec.Target.Service; target != nil && !access.WantsAnyPort(target.Ports) && len(listPortNumbers(service, target.Ports)) > 0 {
			if err := unstructured.SetNestedSlice(tree, listPortNumbers(service, target.Ports), "spec", "target", "service", "ports"); err != nil {
				return live, err
			}
		}
	}

	identity := fmt.Append(nil, live.Name(), FindTarget(live), tree["spec"])
	meta := map[string]any{"namespace": live.Namespace(), "name": fmt.Sprintf("%s%.8x", access.RetiringPrefix, sha256.Sum256(identity))}
	if lower.IsPolicy(live) {
		if isAdopted := lower.IsPolicy(next) && lower.FindPolicyRelease(next) != lower.FindPolicyRelease(live); isAdopted {
			unstructured.RemoveNestedField(tree, "metadata", "annotations", api.AnnotationRelease) // it names the former owner
		}
		for _, field := range []string{"labels", "annotations"} {
			meta[field], _, _ = unstructured.NestedFieldNoCopy(tree, "metadata", field)
		}
	}

	if implied := readImplied(live); implied != "" && !lower.IsPolicy(live) {
		meta["annotations"] = map[string]any{api.AnnotationImplied: implied}
	}

	tree["metadata"] = meta
	return object.FromTree(tree)
}

// Unbind removes from the document of a pruned Dependency what new pods would act on.
func Unbind(doc map[string]any) {
	unstructured.RemoveNestedField(doc, "spec", "start")
	unstructured.RemoveNestedField(doc, "spec", "env")
}
