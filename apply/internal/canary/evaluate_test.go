package canary

import (
	"errors"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
)

var start = time.Unix(1000, 0)

func newPod(name string, edits ...func(*corev1.PodStatus)) *corev1.Pod {
	p := &corev1.Pod{Name: name, Status: corev1.PodStatus{
		Conditions:        []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(start)}},
		ContainerStatuses: []corev1.ContainerStatus{{Name: "main"}},
	}}
	for _, edit := range edits {
		edit(&p.Status)
	}
	return p
}

// observe returns healthy pods of a Deployment with four replicas.
func observe(edit func(*Observation), pods ...*corev1.Pod) Observation {
	o := Observation{Replicas: 4, Set: &appsv1.ReplicaSet{Name: "new"}, Pods: pods, Values: map[string][]float64{"share": {0.5}}}
	if edit != nil {
		edit(&o)
	}
	return o
}

func TestEvaluate(t *testing.T) {
	type reading struct {
		second int
		Observation
		want string
	}
	a, b := newPod("a"), newPod("b")
	one, two := observe(nil, a), observe(nil, a, b)
	unready := newPod("a", func(s *corev1.PodStatus) { s.Conditions = nil })
	flapped := newPod("a", func(s *corev1.PodStatus) { s.Conditions[0].LastTransitionTime.Time = start.Add(5 * time.Second) })
	end := func(reason string, code int32) Observation {
		return observe(nil, newPod("a", func(s *corev1.PodStatus) {
			s.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: reason, ExitCode: code}
			s.ContainerStatuses[0].RestartCount = 1
		}))
	}
	values := func(v ...float64) Observation { return observe(func(o *Observation) { o.Values["share"] = v }, a) }
	alert := func(state string) Observation {
		return observe(func(o *Observation) {
			o.Alerts = []api.Alert{{Name: "Slow", Namespace: "shop", Workload: "Deployment/web", State: state}}
		}, a)
	}
	earlier := observe(func(o *Observation) { o.EarlierAlerts = alert(api.AlertFiring).Alerts }, a)
	unloaded := observe(func(o *Observation) { o.Gap = Gap{Message: "no rule"} }, a)
	down := observe(func(o *Observation) { o.Unread = errors.New("connection refused") }, a)
	single := observe(func(o *Observation) { o.Replicas = 1 }, a)

	for name, readings := range map[string][]reading{
		"passes": {
			{0, Observation{Replicas: 4}, "step 1 of 2: 0 of 1 new pod ready"}, {20, one, "observing 1 new pod for 1m"}, {79, one, "step 1"},
			{80, one, "step 2 of 2: 1 of 2 new pods ready"}, {105, two, "observing 2"}, {164, two, "observing 2"}, {165, two, "passed"},
		},
		"one replica":            {{0, single, "step 1"}, {60, single, "step 2 of 2: observing 1 new pod"}, {120, single, "passed"}},
		"never ready":            {{0, observe(nil, unready), "0 of 1"}, {30, observe(nil, unready), "failed: inconclusive after waiting 30s: 0 of 1 new pod ready; pod a"}},
		"unready later":          {{0, one, "observing"}, {9, observe(nil, unready), "check readiness failed"}},
		"unready between polls":  {{0, one, "observing"}, {9, observe(nil, flapped), "check readiness failed"}},
		"replaced pod":           {{0, one, "observing"}, {50, observe(nil, b), "observing"}, {109, observe(nil, b), "step 1"}, {110, observe(nil, b), "step 2"}},
		"restart":                {{0, end("Completed", 0), "check restarts failed: container main of pod a"}},
		"OOM kill":               {{0, end("OOMKilled", 137), "check OOM kills failed"}},
		"refusal":                {{0, observe(func(o *Observation) { o.Refusals = []string{"no db"} }, a), "check refused connections failed: no db"}},
		"one series is too high": {{0, values(0.5, 0.95), "check share failed: 0.95 is above the maximum of 0.9"}},
		"too low":                {{0, values(0), "observing"}, {1, values(0), "0 is below the minimum of 0.1"}},
		"no data":                {{0, values(), "check share has no data"}, {100, values(), "failed: inconclusive"}},
		"a gap does not count":   {{0, one, "observing"}, {50, down, "connection refused"}, {70, one, "step 1"}, {79, one, "step 1"}, {80, one, "step 2"}},
		"gaps add up":            {{0, down, "refused"}, {20, one, "observing"}, {21, down, "refused"}, {31, down, "failed: inconclusive after waiting 30s: connection refused"}},
		"pending alert":          {{0, one, "observing"}, {59, alert(api.AlertPending), "is pending"}, {70, alert(api.AlertPending), "step 1"}},
		"earlier alert":          {{0, earlier, "began before the canary"}, {30, earlier, "failed: inconclusive"}},
		"earlier alert ends":     {{0, earlier, "still firing"}, {20, one, "observing"}, {79, one, "step 1"}, {80, one, "step 2"}},
		"unloaded rule":          {{0, unloaded, "no rule"}, {99, unloaded, "failed: inconclusive after waiting 30s: no rule"}},
		"firing alert":           {{0, alert(api.AlertFiring), "check alerts failed: Slow of shop/Deployment/web"}},
		"edited template":        {{0, one, "observing"}, {1, observe(func(o *Observation) { o.Set.Name = "other" }, b), "the pod template was changed"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := api.Canary{Pods: []int32{1, 2}, Duration: "1m", Timeout: "30s", Checks: map[string]api.CanaryCheck{"share": {Min: new(0.1), Max: new(0.9)}}}
			s := State{Since: start}
			for _, r := range readings {
				var result Result
				s, result = Evaluate(c, s, r.Observation, start.Add(time.Duration(r.second)*time.Second))
				got := s.Message
				if result.Passed {
					got = "passed"
				} else if result.Failure != "" {
					got = "failed: " + result.Failure
				}
				if !strings.Contains(got, r.want) {
					t.Fatalf("after %d s: got %q, want %q", r.second, got, r.want)
				}
			}
		})
	}
}

func TestOutageIsNoObservation(t *testing.T) {
	c, o := api.Canary{Duration: "1m"}, observe(nil, newPod("a"))
	s, _ := Evaluate(c, State{Since: start}, o, start)
	s, result := Evaluate(c, s.Interrupt(start.Add(10*time.Second)), o, start.Add(2*time.Minute))
	if result.Passed || s.Observed != 10*time.Second || s.Waited != 110*time.Second {
		t.Errorf("got %+v and %+v, want 10 s observed and 110 s waited", result, s)
	}
}

func TestFormatDuration(t *testing.T) {
	for _, text := range []string{"2s", "30s", "5m", "1m30s", "1h", "1h30m", "1.5s"} {
		if d, _ := time.ParseDuration(text); FormatDuration(d) != text {
			t.Errorf("got %s, want %s", FormatDuration(d), text)
		}
	}
}
