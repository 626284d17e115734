package localcluster

import (
	"context"
	"sync/atomic"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/ui"
	"github.com/writ-dev/writ/render"
)

// startPage serves the web page until stop is called, and prints its URL.
func startPage(ctx context.Context, out *terminal.Printer, c *client.Client, applied *atomic.Pointer[render.Bundle]) (stop func(), err error) {
	url, stop, err := ui.Start(ctx, ui.DefaultAddress, ui.Options{
		Client: c, Direct: c, Home: "default",
		LoadProject: func(context.Context) (*render.Bundle, error) { return applied.Load(), nil },
	})
	if err == nil {
		out.Step("ui", "%s", url)
	}
	return stop, err
}
