package wait

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// earlierEventDelay is how long Events up to Goal.Since are held back.
const earlierEventDelay = 10 * time.Second

// reportEvents reports the Events about pending objects and their dependents.
func (w *Watcher) reportEvents() {
	var held []object.Object
	for _, o := range w.events {
		e, err := api.Decode[corev1.Event](o)
		if err != nil {
			continue
		}
		k, ok := w.findSubject(e.InvolvedObject)
		if !ok || w.last[k].State == converge.Done || w.isAboutStoppingPod(e) {
			continue
		}
		switch stale := w.isStale(e, k); {
		case stale && e.InvolvedObject.Kind == api.Pod.Kind:
		case stale && time.Since(w.began) < earlierEventDelay:
			w.recheckAt(w.began.Add(earlierEventDelay))
			held = append(held, o)
		case !w.repeatsRefusal(e):
			w.progress(Progress{Key: k, Status: w.last[k], Event: o})
		}
	}
	w.events = held
}

// podName matches the name in a refusal, which differs in each attempt to create a pod.
var podName = regexp.MustCompile(`pods "[^"]*"`)

// repeatsRefusal reports whether a controller has already failed to create a pod for the same reason.
func (w *Watcher) repeatsRefusal(e *corev1.Event) bool {
	if e.Reason != "FailedCreate" {
		return false
	}

	cause := strings.TrimPrefix(e.Message, "(combined from similar events): ")
	id := string(e.InvolvedObject.UID) + podName.ReplaceAllString(cause, "")
	isRepeated := w.refusals[id]
	w.refusals[id] = true
	return isRepeated
}

// isStale reports whether e is from an earlier run and k's status does not confirm it.
func (w *Watcher) isStale(e *corev1.Event, k object.Key) bool {
	revision, err := strconv.ParseUint(e.ResourceVersion, 10, 64)
	return err == nil && revision <= w.goal.Since && !strings.Contains(w.last[k].Message, e.Message)
}

// isAboutStoppingPod reports whether an Event is a failed probe of a pod that is being replaced.
func (w *Watcher) isAboutStoppingPod(e *corev1.Event) bool {
	pod, ok := w.seen[api.Pod.Key(e.InvolvedObject.Namespace, e.InvolvedObject.Name)]
	return ok && e.Reason == converge.ReasonProbeFailed && (pod.Meta().DeletionTimestamp != "" || pod.Meta().UID != string(e.InvolvedObject.UID))
}

// findSubject returns the object of the goal that ref names, or that controls it.
func (w *Watcher) findSubject(ref corev1.ObjectReference) (object.Key, bool) {
	k := object.Key{Group: ref.GroupVersionKind().Group, Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}
	for range 4 { // an Event's Pod, its ReplicaSet, its Deployment
		if slices.Contains(w.objects, k) {
			return k, true
		}
		o, ok := w.seen[k]
		if !ok {
			return k, false
		}
		owner := o.Controller()
		if owner == nil {
			return k, false
		}
		k = object.Key{Group: schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).Group, Kind: owner.Kind, Namespace: k.Namespace, Name: owner.Name}
	}
	return k, false
}

// occurredBefore reports whether an Event last occurred before t.
func occurredBefore(o object.Object, t time.Time) bool {
	e, err := api.Decode[corev1.Event](o)
	if err != nil {
		return false
	}
	times := []time.Time{e.LastTimestamp.Time, e.EventTime.Time}
	if e.Series != nil {
		times = append(times, e.Series.LastObservedTime.Time)
	}
	last := slices.MaxFunc(times, time.Time.Compare)
	if last.IsZero() {
		last = e.CreationTimestamp.Time
	}
	return last.Before(t)
}
