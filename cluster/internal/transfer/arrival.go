package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
)

const (
	// readyTimeout is how long after the copy unready pods are reported as a failure.
	readyTimeout = 10 * time.Minute
	arrivalPoll  = 100 * time.Millisecond
)

var arrivalKey = object.Key{Kind: "Volumes", Name: "arrival"}

// progress is the value of volume.MoveProgressAnnotation.
type progress struct {
	Target string `json:"target"`
	// Pods is how many pods are expected on the target.
	Pods    int       `json:"pods"`
	Stopped time.Time `json:"stopped"`
	Copied  time.Time `json:"copied,omitzero"`
	// Reminders counts the writes of remindScheduler.
	Reminders int `json:"reminders,omitempty"`
}

// readProgress returns zero for a missing or malformed record.
func readProgress(v *corev1.PersistentVolume) progress {
	var p progress
	if json.Unmarshal([]byte(v.Annotations[volume.MoveProgressAnnotation]), &p) != nil {
		return progress{}
	}
	return p
}

func writeProgress(v *corev1.PersistentVolume, p progress) {
	text, _ := json.Marshal(p) // it has no value that can fail
	v.Annotations[volume.MoveProgressAnnotation] = string(text)
}

// listUsers returns the pods that refer to v, also those that have ended.
func (m *mover) listUsers(ctx context.Context, v *corev1.PersistentVolume) ([]*corev1.Pod, error) {
	if !volume.IsClaimed(v) {
		return nil, nil
	}

	pods, err := controller.List[corev1.Pod](ctx, m.System, api.Pod, v.Spec.ClaimRef.Namespace)
	return slices.DeleteFunc(pods, func(p *corev1.Pod) bool { return !volume.IsUsedBy(v, p) }), err
}

// recordDeparture notes in v that its pods stop now, unless an earlier leader has.
func (b *batch) recordDeparture(ctx context.Context, v *corev1.PersistentVolume) error {
	if readProgress(v).Target == b.target {
		return nil
	}
	pods, err := b.listUsers(ctx, v)
	if err != nil {
		return err
	}

	p := progress{Target: b.target, Stopped: b.env.Now()}
	for _, pod := range pods {
		// A Job need not replace its pod.
		isReplaced := pod.Spec.RestartPolicy == corev1.RestartPolicyAlways && pod.DeletionTimestamp == nil
		if isReplaced && !podstate.Ended(pod) {
			p.Pods++
		}
	}
	writeProgress(v, p)
	return nil
}

func (b *batch) recordCopy(v *corev1.PersistentVolume) {
	p := readProgress(v)
	p.Copied = b.env.Now()
	writeProgress(v, p)
}

// observeArrivals ends the moves whose pods are ready again.
func (m *mover) observeArrivals(ctx context.Context, all []*corev1.PersistentVolume) (result controller.Result, _ error) {
	for _, v := range all {
		if v.Annotations[volume.MoveProgressAnnotation] == "" || volume.MoveTarget(v) != "" {
			continue
		}
		pods, err := m.listUsers(ctx, v)
		if err != nil {
			return result, err
		}

		next := v.DeepCopy()
		if again := evaluateArrival(next, pods, m.env.Now()); again > 0 {
			result.RequeueAfter = min(again, cmp.Or(result.RequeueAfter, again))
		}
		if maps.Equal(next.Annotations, v.Annotations) {
			continue
		}

		if err := UpdateVolumes(ctx, m.System, next); err != nil {
			return result, err
		}
		isReminder := readProgress(next).Reminders > readProgress(v).Reminders
		if !isReminder && readProgress(v).Target == volume.NodeName(v) {
			m.reportArrival(ctx, next)
		}
	}
	return result, nil
}

func (m *mover) reportArrival(ctx context.Context, v *corev1.PersistentVolume) {
	if failure := v.Annotations[volume.MoveErrorAnnotation]; failure != "" {
		m.recordEvent(ctx, v, corev1.EventTypeWarning, "VolumeMoveFailed", failure)
		return
	}

	message := fmt.Sprintf("moved to node %s; downtime %s", volume.NodeName(v), cmp.Or(v.Annotations[volume.MoveDowntimeAnnotation], "unknown"))
	m.recordEvent(ctx, v, corev1.EventTypeNormal, "VolumeMoved", message)
}

// evaluateArrival updates the annotations of v from its pods. It returns when to look
// again, or 0 if the move is over.
func evaluateArrival(v *corev1.PersistentVolume, pods []*corev1.Pod, now time.Time) time.Duration {
	p := readProgress(v)
	hasFailed := p.Target != volume.NodeName(v)
	if hasFailed || p.Pods > 0 && v.Status.Phase == corev1.VolumeReleased {
		delete(v.Annotations, volume.MoveProgressAnnotation)
		return 0
	}

	pods = slices.DeleteFunc(pods, func(pod *corev1.Pod) bool { return !followsVolume(pod, v) })
	unready := slices.IndexFunc(pods, func(pod *corev1.Pod) bool { return pod.Spec.NodeName != p.Target || !podstate.IsReady(pod) })
	switch {
	case unready < 0 && len(pods) >= p.Pods:
		delete(v.Annotations, volume.MoveProgressAnnotation)
		delete(v.Annotations, volume.MoveErrorAnnotation)
		v.Annotations[volume.MoveDowntimeAnnotation] = measureDowntime(p, pods, now).String()
		return 0
	case now.Sub(p.Copied) < readyTimeout:
		remindScheduler(v, pods, now)
		return arrivalPoll
	case unready < 0: // the workload may have been scaled down, so waiting could be endless
		delete(v.Annotations, volume.MoveProgressAnnotation)
		v.Annotations[volume.MoveErrorAnnotation] = fmt.Sprintf("the data is on node %s, but only %d of its %d pods have returned; check their workload", p.Target, len(pods), p.Pods)
		return 0
	}

	pod := pods[unready]
	v.Annotations[volume.MoveErrorAnnotation] = fmt.Sprintf("the data is on node %s, but pod %s/%s is not ready after %s; see its events, or move the volume back", p.Target, pod.Namespace, pod.Name, readyTimeout)
	return staleRetry
}

// remindScheduler changes v at growing intervals while one of its pods waits for another
// scheduler. kube-scheduler can miss a change of affinity, which Kubernetes does not allow,
// and then tries the pod again only after five minutes or the volume's next change.
func remindScheduler(v *corev1.PersistentVolume, pods []*corev1.Pod, now time.Time) {
	p := readProgress(v)
	isDue := now.Sub(p.Copied).Seconds() >= math.Pow(2, float64(p.Reminders))
	if isDue && slices.ContainsFunc(pods, podstate.AwaitsOtherScheduler) {
		p.Reminders++
		writeProgress(v, p)
	}
}

// measureDowntime goes by the pods' own times if their readiness was noticed late, as
// during another copy.
func measureDowntime(p progress, pods []*corev1.Pod, now time.Time) time.Duration {
	if len(pods) == 0 {
		return 0
	}

	var end time.Time
	for _, pod := range pods {
		if since, _ := podstate.ReadySince(pod); since.After(end) {
			end = since
		}
	}

	end = end.Add(time.Second) // stored times are rounded down
	if end.After(now) || end.Before(p.Copied) {
		end = now
	}
	return end.Sub(p.Stopped).Round(arrivalPoll)
}
