package devloop

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/view/undeclared"
	"github.com/writ-dev/writ/internal/sleep"
)

// Monitor prints what goes wrong in a running application.
type Monitor struct {
	Client *client.Client
	// Namespace, if set, limits the Events.
	Namespace string
	// Change is the last one that was committed, or nil.
	Change *deploy.Change
	// Earlier holds the Events from before this run, which are printed only if they occur again.
	Earlier EventVersions

	printedEvents map[string]int32
}

// EventVersions maps Events to their resource versions.
type EventVersions map[object.Key]string

// ListEventVersions reads the Events of a namespace, or of all namespaces if it is empty.
func ListEventVersions(ctx context.Context, c *client.Client, namespace string) (EventVersions, error) {
	list, err := c.List(ctx, api.EventKind, api.ListOptions{Namespace: namespace})
	if err != nil {
		return nil, fmt.Errorf("read the Events of earlier runs: %w", err)
	}

	versions := EventVersions{}
	for _, o := range list.Items {
		versions[o.Key()] = o.Meta().ResourceVersion
	}
	return versions, nil
}

// Follow prints crashes, refused connections and warnings until ctx ends.
func (m *Monitor) Follow(ctx context.Context, ui *terminal.Printer) {
	if m.printedEvents == nil {
		m.printedEvents = map[string]int32{}
	}

	var crashes sync.WaitGroup
	if m.Change != nil {
		crashes.Go(func() { m.Change.FollowCrashes(ctx, ui.Err) })
	}
	m.followEvents(ctx, ui)
	crashes.Wait()
}

// followEvents prints refused connections and warnings until ctx ends. It repeats an event
// each time its count doubles.
func (m *Monitor) followEvents(ctx context.Context, ui *terminal.Printer) {
	for ctx.Err() == nil {
		events, err := m.Client.Watch(ctx, api.EventKind, 0, api.ListOptions{Namespace: m.Namespace})
		if err == nil {
			for e := range events {
				m.printEvent(ctx, ui, e)
			}
		}
		sleep.For(ctx, 200*time.Millisecond) // then restart the watch
	}
}

func formatAttempts(n int32) string {
	if n == 1 {
		return "tried once"
	}
	return fmt.Sprintf("tried %d times", n)
}

// isCurrent reports whether an Event occurred in this run, and is not about a pod that is gone or
// is being deleted.
func (m *Monitor) isCurrent(ctx context.Context, event *corev1.Event) bool {
	if m.Earlier[api.EventKind.Key(event.Namespace, event.Name)] == event.ResourceVersion {
		return false
	}
	subject := event.InvolvedObject
	if subject.Kind != api.Pod.Kind {
		return true
	}

	pod, err := m.Client.Get(ctx, api.Pod.Key(subject.Namespace, subject.Name))
	if err != nil {
		return !apierrors.IsNotFound(err) // a pod that cannot be read may still run
	}
	isReplaced := subject.UID != "" && string(subject.UID) != pod.Meta().UID
	return !isReplaced && pod.Meta().DeletionTimestamp == ""
}

func (m *Monitor) printEvent(ctx context.Context, ui *terminal.Printer, e api.Event) {
	if e.Type != api.Added && e.Type != api.Modified {
		return
	}
	event, err := api.Decode[corev1.Event](e.Object)
	if err != nil || event.Type != corev1.EventTypeWarning || event.Reason == api.ReasonAlertFiring { // alerts are printed separately
		return
	}
	if !m.isCurrent(ctx, event) {
		return
	}

	where, err := undeclared.ReadOrigins(ctx, m.Client, event.Namespace)
	if err != nil {
		return
	}
	r, refused := undeclared.FromEvent(event, where)
	refused = refused && event.Reason != api.ReasonClosed
	id := event.InvolvedObject.Name + event.Reason + event.Message
	if refused {
		id = event.Reason + r.Namespace + r.Consumer + r.Target
	}
	before, known := m.printedEvents[id]
	if known && event.Count < 2*before {
		return
	}
	m.printedEvents[id] = max(event.Count, 1)
	if !refused {
		ui.Step("warning", "%s/%s: %s: %s", strings.ToLower(event.InvolvedObject.Kind), event.InvolvedObject.Name, event.Reason, event.Message)
		return
	}
	if event.Reason == api.ReasonObserved {
		if !known && strings.Contains(r.Target, ":") { // a lookup precedes the connection
			ui.Step("observed", "%s → %s  not declared, allowed", r.Consumer, strings.TrimPrefix(r.Target, r.Namespace+"/"))
		}
		return
	}
	cause := "not declared"
	if event.Reason == api.ReasonDenied {
		denials, _ := undeclared.ReadDenials(ctx, m.Client, r.Namespace) // the Event names the Dependency
		cause, r.Fix = "no consent", cmp.Or(denials.FindFix(r), event.Message)
	}
	fmt.Fprintf(ui.Err, "%s %s → %s  %s, %s\n",
		terminal.Paint(ui.ErrColor, terminal.Red, fmt.Sprintf("%-9s", "refused")), r.Consumer, strings.TrimPrefix(r.Target, r.Namespace+"/"), cause, formatAttempts(r.Attempts))
	if !known {
		fmt.Fprintf(ui.Err, "          fix: %s\n", r.Fix)
	}
}
