package monitoring

import (
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	// maxEvents bounds the Events for the alerts of a namespace in one round.
	maxEvents = 50
	// repeatEvent is how often a pod's failing scrape is recorded.
	repeatEvent = 10 * time.Minute
	// maxCauses bounds the different failures of a pod in that time.
	maxCauses    = 5
	eventTimeout = 2 * time.Second
)

// eventLog has the failures of each pod that were recorded in the present period.
type eventLog struct {
	mu     sync.Mutex
	period time.Time
	pods   map[string][]string
}

func (l *eventLog) isDue(uid, message string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.period).Abs() >= repeatEvent {
		l.period, l.pods = now, map[string][]string{}
	}
	if len(l.pods[uid]) == maxCauses || slices.Contains(l.pods[uid], message) {
		return false
	}
	l.pods[uid] = append(l.pods[uid], message)
	return true
}

func (r *round) recordScrapeFailure(ctx context.Context, p *corev1.Pod, message string) {
	if r.o.IsLeader() && r.events.isDue(string(p.UID), message, r.at) {
		r.recordEvent(ctx, api.Pod.Key(p.Namespace, p.Name), corev1.EventTypeWarning, "ScrapeFailed", alerting.CleanText(message))
	}
}

func (r *round) recordChanges(ctx context.Context, changed []api.Alert) {
	if !r.o.IsLeader() {
		return
	}
	for _, a := range changed[:min(len(changed), maxEvents)] {
		if a.State == api.AlertFiring {
			r.recordEvent(ctx, findSubject(a), corev1.EventTypeWarning, api.ReasonAlertFiring, a.String())
		} else {
			r.recordEvent(ctx, findSubject(a), corev1.EventTypeNormal, api.ReasonAlertResolved, a.Name)
		}
	}
}

// recordEvent skips a Namespace, whose Events would be in another tenant's "default".
func (r *round) recordEvent(ctx context.Context, key object.Key, eventType, reason, message string) {
	if o, ok := r.state.Get(key); ok && !api.Namespace.Is(o) {
		ctx, cancel := context.WithTimeout(ctx, eventTimeout)
		defer cancel()
		r.o.Env.Record(ctx, "monitoring", o, eventType, reason, message)
	}
}
