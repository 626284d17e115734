package devloop

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
	"github.com/writ-dev/writ/cmd/writ/internal/ui"
	"github.com/writ-dev/writ/render/project"
)

// Page is the web page of writ up, with the project of the last commit.
type Page struct {
	applied atomic.Pointer[ui.Project]
	urls    atomic.Pointer[[]ui.URL]
}

// pagePortName is the name under which the page's port is remembered.
const pagePortName = "the web page"

// SetProject says where the settings on the page come from.
func (w *Page) SetProject(p *project.Project, e project.Environment) {
	w.applied.Store(&ui.Project{Environment: e, Source: p})
}

// SetAddresses says what the page links to.
func (w *Page) SetAddresses(addresses []published.Address) {
	var urls []ui.URL
	for _, a := range addresses {
		urls = append(urls, ui.URL{Address: a.URL, Note: a.Note, Service: a.Service})
	}
	w.urls.Store(&urls)
}

func (w *Page) listURLs() []ui.URL {
	if urls := w.urls.Load(); urls != nil {
		return *urls
	}
	return nil
}

// Start serves the page until stop is called, and prints its URL.
func (w *Page) Start(ctx context.Context, out *terminal.Printer, ports *published.PortMemory, o ui.Options) (stop func(), err error) {
	o.LoadProject = func(context.Context) (*ui.Project, error) { return w.applied.Load(), nil }
	o.ListURLs = w.listURLs
	url, stop, err := ui.Start(ctx, fmt.Sprintf("127.0.0.1:%d", ports.Recall(pagePortName)), o)
	if err != nil {
		url, stop, err = ui.Start(ctx, ui.DefaultAddress, o)
	}
	if err != nil {
		return nil, err
	}

	var port int32
	if _, err := fmt.Sscanf(url, "http://127.0.0.1:%d", &port); err == nil {
		ports.Remember(pagePortName, port)
	}
	out.Step("ui", "%s", url)
	return stop, nil
}
