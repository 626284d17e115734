package controllers_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestEvictionsStopWhileMostNodesAreUnreachable(t *testing.T) {
	inWorld(t, func(w *world) {
		for _, name := range []string{"a", "b", "c"} {
			w.node(name)
		}
		w.pass(10*time.Minute, "a")
		w.expect("during the outage", "b", corev1.ConditionUnknown, true, false)
		w.expect("during the outage", "c", corev1.ConditionUnknown, true, false)

		w.pass(50*time.Second, "a", "b")
		w.expect("while it may still return", "c", corev1.ConditionUnknown, true, false)
		w.pass(30*time.Second, "a", "b")
		w.expect("after a new toleration period", "c", corev1.ConditionUnknown, false, false)
	})
}
