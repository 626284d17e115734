package transfer

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/volume"
)

func TestEvaluateArrival(t *testing.T) {
	start := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	buildPods := func(ready corev1.ConditionStatus) []*corev1.Pod {
		claim := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}
		condition := corev1.PodCondition{Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.NewTime(start.Add(20 * time.Second))}
		return []*corev1.Pod{{
			Spec:   corev1.PodSpec{NodeName: "new", Volumes: []corev1.Volume{{VolumeSource: claim}}},
			Status: corev1.PodStatus{Conditions: []corev1.PodCondition{condition}},
		}}
	}

	for name, c := range map[string]struct {
		pods              []*corev1.Pod
		elapsed           time.Duration
		waits             bool
		downtime, failure string
	}{
		"not yet replaced": {elapsed: time.Minute, waits: true},
		"never replaced":   {elapsed: time.Hour, failure: "0 of its 1 pods"},
		"never ready":      {pods: buildPods("False"), elapsed: time.Hour, waits: true, failure: "is not ready"},
		"ready":            {pods: buildPods("True"), elapsed: 20500 * time.Millisecond, downtime: "20.5s"},
		"noticed late":     {pods: buildPods("True"), elapsed: time.Hour, downtime: "21s"},
	} {
		v := &corev1.PersistentVolume{}
		v.Annotations = map[string]string{}
		v.Spec.NodeAffinity = volume.NodeAffinity("new")
		v.Spec.ClaimRef = &corev1.ObjectReference{Name: "data", UID: "uid"}
		writeProgress(v, progress{Target: "new", Pods: 1, Stopped: start, Copied: start.Add(time.Second)})

		again := evaluateArrival(v, c.pods, start.Add(c.elapsed))
		if (again > 0) != c.waits || (v.Annotations[volume.MoveProgressAnnotation] != "") != c.waits {
			t.Errorf("%s: got a delay of %s and %v, want waiting %t", name, again, v.Annotations, c.waits)
		}
		if got := v.Annotations[volume.MoveDowntimeAnnotation]; got != c.downtime {
			t.Errorf("%s: got the downtime %q, want %q", name, got, c.downtime)
		}
		if got := v.Annotations[volume.MoveErrorAnnotation]; (got == "") != (c.failure == "") || !strings.Contains(got, c.failure) {
			t.Errorf("%s: got the failure %q, want %q", name, got, c.failure)
		}
	}
}
