package volume

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Annotations of a PersistentVolume that moves between nodes.
const (
	// MoveAnnotation asks to move the volume to the node that it names. No pod starts
	// with the volume until the server, or a user who cancels the move, removes it.
	MoveAnnotation = "writ.dev/move-to"
	// MoveErrorAnnotation is why the last move failed.
	MoveErrorAnnotation = "writ.dev/move-error"
	// MoveProgressAnnotation is the server's record of a move, from the eviction of the
	// volume's pods until they are ready on the new node. The old copy is kept meanwhile.
	MoveProgressAnnotation = "writ.dev/move-progress"
	// MoveDowntimeAnnotation is how long the last move kept the pods down, such as "4.2s".
	MoveDowntimeAnnotation = "writ.dev/move-downtime"
	// StaleAnnotation lists the nodes that may have an outdated copy to delete. A
	// volume's affinity can change only if this lists the node that it leaves.
	StaleAnnotation = "writ.dev/stale-copies"
)

// SourceAnnotation is on a volume that a restore has created or filled, and names the claim
// and the backup. The same command can then finish an interrupted restore.
const SourceAnnotation = "writ.dev/restored-from"

// IsAnnotation reports whether key is one of this package's annotations of a PersistentVolume.
func IsAnnotation(key string) bool {
	switch key {
	case StateAnnotation, MoveAnnotation, MoveErrorAnnotation, MoveProgressAnnotation, MoveDowntimeAnnotation, StaleAnnotation, SourceAnnotation:
		return true
	}
	return false
}

// MoveTarget returns the node that v is to move to, or "".
func MoveTarget(v *corev1.PersistentVolume) string { return v.Annotations[MoveAnnotation] }

// ListStale returns the nodes of StaleAnnotation.
func ListStale(v *corev1.PersistentVolume) []string {
	return strings.FieldsFunc(v.Annotations[StaleAnnotation], func(r rune) bool { return r == ',' })
}

// SetStale adds a node to StaleAnnotation, or removes it.
func SetStale(v *corev1.PersistentVolume, node string, stale bool) {
	nodes := slices.DeleteFunc(ListStale(v), func(n string) bool { return n == node })
	if stale {
		nodes = append(nodes, node)
	}
	if delete(v.Annotations, StaleAnnotation); len(nodes) > 0 {
		metav1.SetMetaDataAnnotation(&v.ObjectMeta, StaleAnnotation, strings.Join(nodes, ","))
	}
}

// Reassign gives v to another node, and marks the copy on its present node as stale.
func Reassign(v *corev1.PersistentVolume, node string) {
	SetStale(v, NodeName(v), true)
	SetStale(v, node, false)
	v.Spec.NodeAffinity = NodeAffinity(node)
}

// Describe names a volume for users: by its claim, if it is bound.
func Describe(v *corev1.PersistentVolume) string {
	if IsClaimed(v) && v.Status.Phase != corev1.VolumeReleased {
		return "claim " + v.Spec.ClaimRef.Namespace + "/" + v.Spec.ClaimRef.Name
	}
	return "volume " + v.Name
}

// IsUsedBy reports whether a pod refers to the claim that v is bound to.
func IsUsedBy(v *corev1.PersistentVolume, p *corev1.Pod) bool {
	return IsClaimed(v) && v.Status.Phase != corev1.VolumeReleased &&
		p.Namespace == v.Spec.ClaimRef.Namespace && slices.Contains(ClaimNames(&p.Spec), v.Spec.ClaimRef.Name)
}

// GroupByPods splits volumes so that no pod uses those of two groups. A group must
// be copied at one moment, and must move together.
func GroupByPods(volumes []*corev1.PersistentVolume, pods []*corev1.Pod) (groups [][]*corev1.PersistentVolume) {
	for rest := slices.Clone(volumes); len(rest) > 0; {
		group := []*corev1.PersistentVolume{rest[0]}
		rest = rest[1:]
		for i := 0; i < len(group); i++ {
			for _, p := range pods {
				if !IsUsedBy(group[i], p) {
					continue
				}
				rest = slices.DeleteFunc(rest, func(v *corev1.PersistentVolume) bool {
					used := IsUsedBy(v, p)
					if used {
						group = append(group, v)
					}
					return used
				})
			}
		}
		groups = append(groups, group)
	}
	return groups
}

// CheckSpace fails if a node has too little free space to receive a volume.
func CheckSpace(node string, needed, free int64) error {
	if needed > free {
		return fmt.Errorf("node %s has %d MiB to spare, and the data needs %d MiB; free disk space there, or choose another node", node, free>>20, needed>>20+1)
	}
	return nil
}

// Prefetch asks the agent on the target of a move to fetch the images of a pod.
type Prefetch struct {
	// Pod also names the imagePullSecrets that it inherits from its ServiceAccount.
	Pod *corev1.Pod `json:"pod"`
	// PullSecrets are by name. The node may not read them until the pod is bound to it.
	PullSecrets map[string]*corev1.Secret `json:"pullSecrets,omitempty"`
}
