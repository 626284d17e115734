package localcluster

import (
	"context"
	"sync/atomic"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/ui"
	"github.com/writ-dev/writ/render/project"
)

// webPage is the page of writ up, with the project of the last commit.
type webPage struct{ applied atomic.Pointer[ui.Project] }

func (w *webPage) setProject(p *project.Project, e project.Environment) {
	w.applied.Store(&ui.Project{Environment: e, Source: p})
}

// start serves the web page until stop is called, and prints its URL.
func (w *webPage) start(ctx context.Context, out *terminal.Printer, c *client.Client) (stop func(), err error) {
	url, stop, err := ui.Start(ctx, ui.DefaultAddress, ui.Options{
		Client: c, Direct: c, Home: "default",
		LoadProject: func(context.Context) (*ui.Project, error) { return w.applied.Load(), nil },
	})
	if err == nil {
		out.Step("ui", "%s", url)
	}
	return stop, err
}
