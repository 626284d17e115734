package localcluster

import (
	"context"
	"fmt"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/sleep"
)

// followAlerts prints each alert when it fires and when it resolves, until ctx ends.
func followAlerts(ctx context.Context, ui *terminal.Printer, c *client.Client) {
	printLine := func(color, label string, a api.Alert, text string) {
		fmt.Fprintf(ui.Err, "%s %s: %s\n", terminal.Paint(ui.ErrColor, color, fmt.Sprintf("%-9s", label)), a.Subject(), text)
	}
	firing := map[string]api.Alert{}
	for {
		if !sleep.For(ctx, time.Second) {
			return
		}
		alerts, err := c.ListAlerts(ctx, "")
		if err != nil { // the server is in this process, so it is stopping
			continue
		}
		before := firing
		firing = map[string]api.Alert{}
		for _, a := range alerts {
			if id := fmt.Sprint(a.Labels); a.State == api.AlertFiring {
				if firing[id] = a; before[id].Name == "" {
					printLine(terminal.Red, "alert", a, a.String())
				}
				delete(before, id)
			}
		}
		for _, a := range before {
			printLine(terminal.Green, "resolved", a, a.Name)
		}
	}
}
