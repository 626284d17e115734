package converge

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// DescribeDeletion says what holds up the deletion of an object.
func DescribeDeletion(o object.Object) string {
	const message = "is being deleted"
	if finalizers := o.Meta().Finalizers; len(finalizers) > 0 {
		return message + "; waiting for finalizer " + strings.Join(finalizers, ", ")
	}
	if !api.Namespace.Is(o) {
		return message
	}
	if n, err := api.Decode[corev1.Namespace](o); err == nil {
		for _, c := range n.Status.Conditions {
			if c.Status == corev1.ConditionTrue && c.Type != corev1.NamespaceContentRemaining {
				return message + "; " + c.Message
			}
		}
	}
	return message
}
