package converge

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ReasonOutdatedPod is the reason of a StatefulSet that has ListBlockingPods.
const ReasonOutdatedPod = "OutdatedPod"

// ListBlockingPods returns the pods that a StatefulSet's rolling update would replace,
// but waits for instead: unready pods of an abandoned version, and failing pods of
// the previous one. It returns none while a pod of the new version is unready.
func ListBlockingPods(o object.Object, v View) (blocking []object.Object) {
	set, err := api.Decode[appsv1.StatefulSet](o)
	if err != nil || set.Status.ObservedGeneration < set.Generation || set.Status.UpdateRevision == "" || set.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType {
		return nil
	}
	first := 0
	if set.Spec.Ordinals != nil {
		first = int(set.Spec.Ordinals.Start)
	}
	if r := set.Spec.UpdateStrategy.RollingUpdate; r != nil && r.Partition != nil {
		first += int(*r.Partition)
	}
	for _, pod := range v.below(o.Meta().UID, "", api.Pod.Kind) {
		ordinal, _ := strconv.Atoi(strings.TrimPrefix(pod.Name(), set.Name+"-"))
		status, err := podStatus(pod, View{})
		switch revision := pod.Meta().Labels[appsv1.StatefulSetRevisionLabel]; {
		case err != nil || status.State == Done:
		case revision == set.Status.UpdateRevision || pod.Meta().DeletionTimestamp != "":
			return nil
		case ordinal >= first && (revision != set.Status.CurrentRevision || status.State.Trouble()):
			blocking = append(blocking, pod)
		}
	}
	slices.SortFunc(blocking, func(a, b object.Object) int { return strings.Compare(a.Name(), b.Name()) })
	return blocking
}
