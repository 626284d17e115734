package canary

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
)

// Result is the outcome of one evaluation. With neither field set, the canary continues.
type Result struct {
	Passed bool
	// Failure names the check that failed, or says that the canary is inconclusive.
	Failure string
	Cause   Cause
}

// Cause classifies a failure.
type Cause int

// The causes of failures. All but CauseCheck are inconclusive.
const (
	CauseCheck Cause = iota
	CauseEdit
	// CauseReleased is an edit that has ended the hold.
	CauseReleased
	CauseTimeout
	CauseNoData
	CauseEarlierAlert
	CausePendingAlert
	// CauseUnmonitored is a rule that is not loaded, or a pod that is not a target.
	CauseUnmonitored
)

// Gap is evidence that a step lacks. The zero Gap means none.
type Gap struct {
	Cause   Cause
	Message string
}

func newGap(cause Cause, format string, args ...any) Gap {
	return Gap{Cause: cause, Message: fmt.Sprintf(format, args...)}
}

// Evaluate returns the state that follows s. A step has two clocks: Observed runs while
// its pods are ready and every check has data, and Waited runs otherwise. The step
// passes when the first reaches the duration, and fails when the second reaches the
// timeout. The state changes only if a clock starts or the message does.
func Evaluate(c api.Canary, s State, o Observation, now time.Time) (State, Result) {
	steps := c.ListSteps()
	if o.Edit.Failure != "" {
		return s, o.Edit
	}
	if s.Tested != "" && (o.Set == nil || o.Set.Name != s.Tested) {
		return s, failureTemplate
	}
	if failure := findFailure(c, s, o); failure != "" {
		return s, Result{Failure: failure}
	}
	if o.Set != nil {
		s.Tested = o.Set.Name
	}
	want, ready := max(1, min(steps[s.Step], o.Replicas)), listReady(o.Pods)
	for name := range s.Ready {
		if ready[name] == 0 { // it was deleted, so its successor starts over
			s = s.switchClock(false, now)
			s.Ready, s.Observed = nil, 0
		}
	}

	gap := Gap{Cause: CauseTimeout, Message: describeUnready(o, ready, want)}
	if gap.Message == "" {
		s.Ready = ready
		gap = findMissingData(c, o)
	}
	missing := alerting.CleanText(gap.Message)
	s = s.switchClock(missing == "", now)

	duration, timeout := c.ParseDurations()
	switch elapsed := now.Sub(s.Since); {
	case !s.Observing && s.Waited+elapsed >= timeout:
		return s, Result{Failure: fmt.Sprintf("inconclusive after waiting %s: %s", FormatDuration(timeout), missing), Cause: gap.Cause}
	case s.Observing && s.Observed+elapsed >= duration && s.Step == len(steps)-1:
		return s, Result{Passed: true}
	case s.Observing && s.Observed+elapsed >= duration:
		next := s.Restart(s.Step+1, now)
		next.Ready = s.Ready
		return Evaluate(c, next, o, now)
	}
	if s.Due = s.Since.Add(timeout - s.Waited); s.Observing {
		s.Due = s.Since.Add(duration - s.Observed)
	}
	s.Message = fmt.Sprintf("canary step %d of %d: %s", s.Step+1, len(steps), cmp.Or(missing, fmt.Sprintf("observing %s for %s", phrase.Count(want, "new pod"), FormatDuration(duration))))
	return s, Result{}
}

// Interrupt returns the state in which the time since the last observation counts as waiting.
func (s State) Interrupt(last time.Time) State {
	if last.Before(s.Since) {
		last = s.Since
	}
	return s.switchClock(false, last)
}

// switchClock starts one of the two clocks, unless it is running.
func (s State) switchClock(observing bool, now time.Time) State {
	switch {
	case s.Observing == observing:
		return s
	case observing:
		s.Waited += now.Sub(s.Since)
	default:
		s.Observed += now.Sub(s.Since)
	}
	s.Observing, s.Since = observing, now
	return s
}

// FormatDuration omits the units at the end that are zero.
func FormatDuration(d time.Duration) string {
	switch text := d.String(); {
	case d%time.Hour == 0:
		return text[:max(0, len(text)-len("0m0s"))]
	case d%time.Minute == 0:
		return text[:len(text)-len("0s")]
	default:
		return text
	}
}

func listReady(pods []*corev1.Pod) map[string]int64 {
	ready := map[string]int64{}
	for _, p := range pods {
		for _, c := range p.Status.Conditions {
			if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
				ready[p.Name] = c.LastTransitionTime.Unix()
			}
		}
	}
	return ready
}

// findFailure returns the first check that fails. Causes come before their effects.
func findFailure(c api.Canary, s State, o Observation) string {
	if len(o.Refusals) > 0 {
		return "check refused connections failed: " + o.Refusals[0]
	}
	ready := listReady(o.Pods)
	for _, p := range o.Pods {
		for _, status := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
			switch ended := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated, &corev1.ContainerStateTerminated{}); {
			case ended.Reason == "OOMKilled":
				return fmt.Sprintf("check OOM kills failed: container %s of pod %s ran out of memory", status.Name, p.Name)
			case status.RestartCount > 0 || ended.ExitCode != 0:
				return fmt.Sprintf("check restarts failed: container %s of pod %s exited with code %d", status.Name, p.Name, ended.ExitCode)
			}
		}
		if since := s.Ready[p.Name]; since != 0 && since != ready[p.Name] {
			return fmt.Sprintf("check readiness failed: pod %s stopped being ready", p.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Checks)) {
		for _, v := range o.Values[name] {
			if check := c.Checks[name]; check.Max != nil && v > *check.Max {
				return fmt.Sprintf("check %s failed: %.4g is above the maximum of %g", name, v, *check.Max)
			} else if check.Min != nil && v < *check.Min && len(s.Ready) > 0 {
				return fmt.Sprintf("check %s failed: %.4g is below the minimum of %g", name, v, *check.Min)
			}
		}
	}
	for _, a := range o.Alerts {
		if a.State == api.AlertFiring {
			return fmt.Sprintf("check alerts failed: %s of %s/%s began to fire", a.Name, a.Namespace, a.Workload)
		}
	}
	return ""
}

// describeUnready returns "" if a step has its pods.
func describeUnready(o Observation, ready map[string]int64, want int32) string {
	if len(ready) >= int(want) {
		return ""
	}
	text := fmt.Sprintf("%d of %s ready", len(ready), phrase.Count(want, "new pod"))
	for _, p := range o.Pods {
		if encoded, err := api.Encode(api.Pod, p.DeepCopy()); err == nil && ready[p.Name] == 0 {
			return fmt.Sprintf("%s; pod %s: %s", text, p.Name, converge.Of(encoded, converge.View{}).Message)
		}
	}
	for _, c := range cmp.Or(o.Set, &appsv1.ReplicaSet{}).Status.Conditions {
		if c.Type == appsv1.ReplicaSetReplicaFailure && c.Status == corev1.ConditionTrue {
			return text + "; " + c.Message
		}
	}
	return text
}

// findMissingData returns the zero Gap if every check has a result.
func findMissingData(c api.Canary, o Observation) Gap {
	if o.Unread != nil {
		return newGap(CauseTimeout, "%v", o.Unread)
	}
	if o.Gap.Message != "" {
		return o.Gap
	}

	for _, name := range slices.Sorted(maps.Keys(c.Checks)) {
		if len(o.Values[name]) == 0 {
			return newGap(CauseNoData, "check %s has no data", name)
		}
	}

	if len(o.EarlierAlerts) > 0 {
		a := o.EarlierAlerts[0]
		return newGap(CauseEarlierAlert, "alert %s of %s/%s began before the canary, and is still %s", a.Name, a.Namespace, a.Workload, a.State)
	}
	if len(o.Alerts) > 0 {
		a := o.Alerts[0]
		return newGap(CausePendingAlert, "alert %s of %s/%s is pending", a.Name, a.Namespace, a.Workload)
	}
	return Gap{}
}
