package volume

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AwaitsAnnotation is on a volume that is to keep the present data of the volume that it
// names, whose data is being replaced. The server removes the annotation when the data has
// arrived, and otherwise deletes the volume with its claim. Clients cannot set it.
const AwaitsAnnotation = "writ.dev/awaits-data-of"

// CheckRestartable fails if one of the pods would not be created again after its deletion.
func CheckRestartable(pods []*corev1.Pod) error {
	for _, p := range pods {
		if metav1.GetControllerOf(p) == nil && p.DeletionTimestamp == nil {
			return fmt.Errorf("pod %s/%s uses it, and has no controller to create it again; delete that pod first", p.Namespace, p.Name)
		}
	}
	return nil
}
