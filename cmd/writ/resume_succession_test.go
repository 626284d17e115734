package main

import (
	"fmt"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
)

// testSuccession kills the client after each write of a rename and a selector change.
func testSuccession(t *testing.T, target, kubeconfig, driver string) {
	t.Parallel()
	start := func(t *testing.T, name string) *resumeLab {
		return newResumeLab(t, resumeOptions{target, kubeconfig, driver, "succession-" + driver + "-" + name, "succession.yaml"})
	}

	undisturbed := start(t, "undisturbed")
	before := undisturbed.readState()
	undisturbed.must(undisturbed.deploy(0))
	writes := undisturbed.countWrites()
	after := undisturbed.readState()

	for write := 1; write <= writes; write++ {
		if write != writes/3 && !testenv.IsFull() {
			continue
		}

		t.Run(fmt.Sprint("resume-", write), func(t *testing.T) {
			t.Parallel()
			l := start(t, fmt.Sprint("resume-", write))
			_ = l.deploy(write)
			l.checkServices()

			l.awaitOrphaning()
			l.must(l.deploy(0))
			l.compareState(after)
			l.checkNoLeftovers("reselected-1")
		})
		t.Run(fmt.Sprint("rollback-", write), func(t *testing.T) {
			t.Parallel()
			l := start(t, fmt.Sprint("rollback-", write))
			_ = l.deploy(write)

			l.awaitOrphaning()
			l.must(l.run(0, "rollback", "app", "1", "--yes", "--timeout", "1m"))
			l.checkServices()

			want := before
			want.Revision = l.readState().Revision
			l.compareState(want)
			l.checkNoLeftovers("reselected-2")
		})
	}
}

// checkServices requires a ready pod behind each Service.
func (l *resumeLab) checkServices() {
	for _, o := range l.list(api.Service) {
		service, err := api.Decode[corev1.Service](o)
		l.must(err)

		serves := func(o object.Object) bool {
			set, err := api.Decode[appsv1.ReplicaSet](o)
			return err == nil && labels.SelectorFromSet(service.Spec.Selector).Matches(labels.Set(set.Spec.Template.Labels)) && set.Status.ReadyReplicas > 0
		}
		if !slices.ContainsFunc(l.list(api.ReplicaSet), serves) {
			l.t.Errorf("%s has no ready pod", o.Key())
		}
	}
}

// awaitOrphaning waits for the garbage collector to finish the deletion of a Deployment.
func (l *resumeLab) awaitOrphaning() {
	l.awaitNone(api.Deployment, func(o object.Object) bool { return o.Meta().DeletionTimestamp != "" })
}

func (l *resumeLab) checkNoLeftovers(app string) {
	l.awaitNone(api.ReplicaSet, func(o object.Object) bool { return o.Meta().Labels["app"] == app })
}
