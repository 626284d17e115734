package pod

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestImageChangeRestartsContainer(t *testing.T) {
	s := newScript(testPod(corev1.RestartPolicyNever, "init", "web", "log"))
	run := func(lines string) {
		for line := range strings.SplitSeq(lines, "; ") {
			s.do(line)
		}
	}
	run("granted; sandbox; up init; exit init 0; up web; up log")
	p := s.m.pod.DeepCopy()
	p.Generation, p.Spec.Containers[0].Image, p.Spec.InitContainers[0].Image = 2, "new", "new"
	s.m.update(p, s.now)
	s.step()
	if got := s.m.status(s.now); got.ObservedGeneration == 2 || got.ContainerStatuses[0].Image != "image-web" {
		t.Errorf("status before the restart: %v", got)
	}
	s.out.Reset()
	run("wait 1s; exit web 0; up web")
	if out := s.out.String(); !strings.Contains(out, "term web") || !strings.HasSuffix(out, "Running init=Completed(0)/0 web=ready/1 log=ready/0\n") {
		t.Errorf("transcript:\n%s", out)
	}
	if got := s.m.status(s.now); got.ObservedGeneration != 2 || got.Conditions[0].ObservedGeneration != 2 || got.ContainerStatuses[0].Image != "new" {
		t.Errorf("status after the restart: %v", got)
	}
}

func TestInitializedNamesIncompleteContainers(t *testing.T) {
	s := newScript(testPod(corev1.RestartPolicyNever, "init1", "init2", "web"))
	if got, want := s.m.status(s.now).Conditions[1].Message, "containers with incomplete status: [init1 init2]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
