package main

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/client-go/util/retry"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// testInterruptedGrowth kills the client between the deletion and the creation of a
// StatefulSet whose replicas are not those of its document.
func testInterruptedGrowth(t *testing.T, kubeconfig, name string) {
	t.Parallel()
	l := newResumeLab(t, resumeOptions{"kube", kubeconfig, "apply", name, name + ".yaml"})
	readSet := func() *appsv1.StatefulSet {
		set, err := api.Decode[appsv1.StatefulSet](l.list(api.StatefulSet)[0])
		l.must(err)
		return set.DeepCopy()
	}

	l.must(retry.RetryOnConflict(retry.DefaultRetry, func() error {
		set := readSet()
		set.Spec.Replicas = new(int32(2))
		scaled, err := api.Encode(api.StatefulSet, set)
		l.must(err)
		_, err = l.client.Update(t.Context(), scaled)
		return err
	}))

	const deletion = 3 // after the release's lock and its revision
	_ = l.deploy(deletion)
	l.awaitNone(api.StatefulSet, func(object.Object) bool { return true })

	for _, args := range [][]string{{"apply", l.dir}, {"rollback", "app", "1"}} {
		l.must(l.run(0, append(args, "--yes", "--no-wait")...))
		if n := *readSet().Spec.Replicas; n != 2 {
			t.Fatalf("%d replicas after the %s, want 2", n, args[0])
		}
	}
}
