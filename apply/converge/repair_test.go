package converge_test

import (
	"fmt"
	"testing"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/object"
)

func TestRepairIsNotBlamedForTheOldPod(t *testing.T) {
	pod, err := object.Parse([]byte(`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"db-0",
		"ownerReferences":[{"apiVersion":"apps/v1","kind":"StatefulSet","name":"db","uid":"1","controller":true}]},
		"status":{"phase":"Running","containerStatuses":[{"name":"main","restartCount":5,"state":{"waiting":{"reason":"CrashLoopBackOff"}}}]}}`))
	if err != nil {
		t.Fatal(err)
	}

	for generation, want := range map[int]converge.State{1: converge.Stuck, 2: converge.Moving} {
		set, err := object.Parse(fmt.Appendf(nil, `{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"name":"db","uid":"1","generation":%d},
			"status":{"observedGeneration":1,"replicas":1,"updatedReplicas":1}}`, generation))
		if err != nil {
			t.Fatal(err)
		}
		if got := converge.Of(set, converge.View{Objects: []object.Object{pod}}); got.State != want {
			t.Errorf("generation %d: got %v, want %v", generation, got, want)
		}
	}
}
