package pod

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// The first container has crashed before, and exits with 0 at a shutdown.
func TestStartAfterShutdown(t *testing.T) {
	for _, c := range []struct {
		policy                  corev1.RestartPolicy
		owner, containers, want string
	}{
		{corev1.RestartPolicyAlways, "ReplicaSet", "web", "start web"},
		{corev1.RestartPolicyAlways, "ReplicaSet", "init web", "start init"},
		{corev1.RestartPolicyOnFailure, "Other", "web", "start web"},
		{corev1.RestartPolicyOnFailure, "Job", "web", "Failed"},
		{corev1.RestartPolicyNever, "Job", "web", "Failed"},
		{corev1.RestartPolicyNever, "Job", "init web", "Failed"},
	} {
		p := testPod(c.policy, strings.Fields(c.containers)...)
		p.OwnerReferences = []metav1.OwnerReference{{Kind: c.owner, Controller: new(true)}}
		s := newScript(p)
		first := s.m.containers[0]
		s.do("granted")
		s.do("sandbox")
		s.do("up " + first.spec.Name)
		stale := s.m.status(begin)
		first.crashes = 3
		s.m.shutDown(time.Minute, begin)
		s.m.exit(first, runtime.Exit{}, ReasonNodeShutdown, begin)
		s.step()

		left := remains{exits: map[string]exitRecord{first.spec.Name: {first.run, first.crashes, *first.state}}}
		for name, status := range map[string]corev1.PodStatus{"stale": stale, "written": s.m.status(begin)} {
			p.Status = status
			next := &script{m: restoreMachine(p, left, begin), now: begin}
			next.do("granted")
			next.do("sandbox")

			got := s.out.String() + next.out.String()
			if !strings.Contains(next.out.String(), c.want) || strings.Contains(got, reasonCrashLoop) {
				t.Errorf("%v, %s status:\n%s", c, name, got)
			}
			isDisrupted := podstate.FindDisruption(&corev1.Pod{Status: next.m.status(begin)}) != nil
			if isDisrupted != (c.want == "Failed") {
				t.Errorf("%v, %s status: DisruptionTarget is %v", c, name, isDisrupted)
			}
		}
	}
}
