package pod

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestLastStep(t *testing.T) {
	const sidecars, started = "initside1 initside2 web", "up initside1; up initside2; up web; "
	for _, c := range []struct{ containers, lines, want string }{
		{sidecars, "up initside1", "start initside2 Pending"},
		{sidecars, started + "exit initside1 0", "start initside1 Running"},
		{sidecars, started + "delete 30s", "term web (wake in 30s)"},
		{sidecars, started + "exit web 0", "term initside2 (wake in 30s) Running"},
		{sidecars, started + "exit web 0; exit initside2 1", "term initside1"},
		{sidecars, started + "exit web 0; exit initside2 1; exit initside1 1", "remove sandbox Succeeded"},
		{sidecars, started + "delete 30s; wait 30s", "term initside1 term initside2 kill web (wake in 2s)"},
		{"initside init web", "up initside; up init; exit init 1; exit initside 0", "remove sandbox Failed"},
		{"hook", "up hook; delete 5s", "prestop hook (wake in 5s)"},
		{"hook", "up hook; delete 5s; wait 5s", "term hook (wake in 2s)"},
		{"hook", "up hook; delete 5s; wait 5s; wait 2s", "kill hook"},
		{"hook", "up hook; delete 0s", "kill hook"},
		{"web", "delete 30s; up web", "(wake in 1s)"},
		{"web", "delete 30s; up web; wait 1s", "term web (wake in 29s)"},
		{"web", "delete 1s; up web", "term web (wake in 1s)"},
		{"web", "delete 0s; up web", "kill web"},
		{"web", "pullerror web", "(wake in 2s) Pending web=ErrImagePull/0"},
		{"web", "pullerror web; wait 5s; pullerror web; wait 2s", "(wake in 8s) Pending web=ImagePullBackOff/0"},
	} {
		s := newScript(testPod(corev1.RestartPolicyNever, strings.Fields(c.containers)...))
		for line := range strings.SplitSeq("granted; sandbox; "+c.lines, "; ") {
			s.out.Reset()
			s.do(line)
		}
		_, got, _ := strings.Cut(s.out.String(), "\n")
		if got = strings.Join(strings.Fields(got), " "); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.lines, got, c.want)
		}
	}
}

func TestSkippedPreStopSleep(t *testing.T) {
	for want, hook := range map[string]corev1.LifecycleHandler{
		"term web":    {Sleep: &corev1.SleepAction{Seconds: 5}},
		"prestop web": {Exec: &corev1.ExecAction{Command: []string{"save"}}},
	} {
		pod := testPod(corev1.RestartPolicyNever, "web")
		pod.Spec.Containers[0].Lifecycle = &corev1.Lifecycle{PreStop: &hook}
		s := newScript(pod)
		s.m.skipsSleep = true

		for _, line := range []string{"granted", "sandbox", "up web", "delete 30s"} {
			s.do(line)
		}

		if got := s.out.String(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPullRetryKeepsCause(t *testing.T) {
	now := time.Now()
	m := newMachine(testPod(corev1.RestartPolicyNever, "web"), now)
	c := m.containers[0]
	m.missing(c, reasonPullError, "truncated", now)
	m.starting(c.retryAt, func(time.Time) {})
	for _, step := range [][2]string{{"pulling", "pulling; the last attempt failed: truncated"}, {"", ""}, {"pulling", "pulling"}} {
		if m.setProgress(c, step[0]); c.message != step[1] {
			t.Errorf("got %q, want %q", c.message, step[1])
		}
	}
}
