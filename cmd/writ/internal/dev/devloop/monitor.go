package devloop

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/view/undeclared"
)

// Monitor prints what goes wrong in a running application.
type Monitor struct {
	Client *client.Client
	// Namespace, if set, limits the Events.
	Namespace string
	// Change is the last one that was committed, or nil.
	Change *deploy.Change

	printedEvents map[string]int32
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
	followEvents(ctx, ui, m.Client, m.Namespace, m.printedEvents)
	crashes.Wait()
}

// followEvents prints refused connections and warnings until ctx ends. It repeats an event
// each time its count doubles; shown has the counts that were printed.
func followEvents(ctx context.Context, ui *terminal.Printer, c *client.Client, namespace string, shown map[string]int32) {
	for ctx.Err() == nil {
		events, err := c.Watch(ctx, api.EventKind, 0, api.ListOptions{Namespace: namespace})
		if err == nil {
			for e := range events {
				printEvent(ctx, ui, c, e, shown)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond): // restart the watch
		}
	}
}

func formatAttempts(n int32) string {
	if n == 1 {
		return "tried once"
	}
	return fmt.Sprintf("tried %d times", n)
}

func printEvent(ctx context.Context, ui *terminal.Printer, c *client.Client, e api.Event, shown map[string]int32) {
	if e.Type != api.Added && e.Type != api.Modified {
		return
	}
	event, err := api.Decode[corev1.Event](e.Object)
	if err != nil || event.Type != corev1.EventTypeWarning || event.Reason == api.ReasonAlertFiring { // alerts are printed separately
		return
	}
	where, err := undeclared.ReadOrigins(ctx, c, event.Namespace)
	if err != nil {
		return
	}
	r, refused := undeclared.FromEvent(event, where)
	refused = refused && event.Reason != api.ReasonClosed
	id := event.InvolvedObject.Name + event.Reason + event.Message
	if refused {
		id = event.Reason + r.Namespace + r.Consumer + r.Target
	}
	before, known := shown[id]
	if known && event.Count < 2*before {
		return
	}
	shown[id] = max(event.Count, 1)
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
		denials, _ := undeclared.ReadDenials(ctx, c, r.Namespace) // the Event names the Dependency
		cause, r.Fix = "no consent", cmp.Or(denials.FindFix(r), event.Message)
	}
	fmt.Fprintf(ui.Err, "%s %s → %s  %s, %s\n",
		terminal.Paint(ui.ErrColor, terminal.Red, fmt.Sprintf("%-9s", "refused")), r.Consumer, strings.TrimPrefix(r.Target, r.Namespace+"/"), cause, formatAttempts(r.Attempts))
	if !known {
		fmt.Fprintf(ui.Err, "          fix: %s\n", r.Fix)
	}
}
