// Package ui serves the read-only web page of writ ui and writ up.
//
// A page is a frame whose sections load and refresh separately, so a slow or failing one
// blocks no other and shows its error. The package never shows a Secret. All text from
// the cluster passes through html/template or textContent.
package ui

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/view/graph"
)

// DefaultAddress is a free port on loopback.
const DefaultAddress = "127.0.0.1:0"

const readTimeout = 20 * time.Second

var (
	//go:embed page.html
	pageTemplate string
	//go:embed page.css
	pageStyle string
	//go:embed page.js
	pageScript string
	//go:embed uplot/uPlot.iife.min.js
	plotScript string
	//go:embed uplot/uPlot.min.css
	plotStyle string
	//go:embed uplot/LICENSE
	plotLicense string
)

type server struct {
	Options
	// root is "/TOKEN/". A cookie would also be sent to the applications on other ports.
	root      string
	templates *template.Template
	overview  memo[*overview]
	project   memo[*Project]
	health    memo[health.Report]
	sizing    sizingCache
}

// Start serves the page on a loopback address until stop is called. The URL has the token.
func Start(ctx context.Context, address string, o Options) (url string, stop func(), err error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil || !isLoopback(host) {
		return "", nil, fmt.Errorf("cannot listen on %q: use a loopback address such as 127.0.0.1:8080, and an SSH tunnel from elsewhere", address)
	}
	s := &server{Options: o, root: "/" + rand.Text() + "/"}
	if s.templates, err = template.New("").Funcs(template.FuncMap{"root": func() string { return s.root }}).Parse(pageTemplate); err != nil {
		return "", nil, err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", strings.Replace(address, "localhost", "127.0.0.1", 1))
	if err != nil {
		return "", nil, err
	}
	web, done := &http.Server{Handler: s, ReadHeaderTimeout: readTimeout}, make(chan error)
	go func() { done <- web.Serve(listener) }()
	return "http://" + listener.Addr().String() + s.root, func() { _ = web.Close(); <-done }, nil
}

func isLoopback(host string) bool {
	address, _ := netip.ParseAddr(host)
	return host == "localhost" || address.IsLoopback()
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	n := min(len(s.root), len(r.URL.Path))
	switch host, _, _ := net.SplitHostPort(r.Host); { // a tunnel may change the port
	case !isLoopback(host) && !isLoopback(r.Host):
		http.Error(w, "the Host header must be localhost or a loopback address", http.StatusForbidden)
	case subtle.ConstantTimeCompare([]byte(r.URL.Path[:n]), []byte(s.root)) != 1:
		http.Error(w, "the token is missing or wrong; open the URL that writ printed", http.StatusForbidden)
	case r.Method != http.MethodGet:
		h.Set("Allow", http.MethodGet)
		http.Error(w, "this page is read-only", http.StatusMethodNotAllowed)
	case r.URL.Path[n:] == "page.js":
		h.Set("Content-Type", "text/javascript; charset=utf-8")
		_, _ = io.WriteString(w, graph.BuildScript()+"/* uPlot\n"+plotLicense+"*/\n"+plotScript+pageScript)
	case r.URL.Path[n:] == "page.css":
		h.Set("Content-Type", "text/css; charset=utf-8")
		_, _ = io.WriteString(w, plotStyle+pageStyle)
	default:
		s.servePage(w, r, r.URL.Path[n:])
	}
}

// servePage serves the frame of a page, or the section that the query names.
func (s *server) servePage(w http.ResponseWriter, r *http.Request, path string) {
	p, ok := s.findPage(path)
	query := r.URL.Query()
	sections := append([]section{{ID: "cluster", read: s.checkCluster}}, p.Sections...)
	i := slices.IndexFunc(sections, func(x section) bool { return x.ID == query.Get("section") })
	if !ok || i < 0 && query.Has("section") {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if i < 0 {
		_ = s.templates.ExecuteTemplate(w, "page", p) // fails if the reader is gone
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	v, err := sections[i].read(ctx, request{p.Key, query})
	if err != nil {
		v = view{Error: err.Error()}
	}
	_ = s.templates.ExecuteTemplate(w, "view", v)
}

// findPage takes "", "releases", "workflows", "cluster" or "NAMESPACE/Kind/NAME".
func (s *server) findPage(path string) (p page, ok bool) {
	switch path {
	case "":
		return page{Title: "Workloads", Sections: []section{{"urls", "Open the app", "", s.readURLs}, {"alerts", "Alerts", "", s.readAlerts}, {"workloads", "Workloads", "", s.readWorkloads}}}, true
	case "workflows":
		return page{Title: "Workflows", Sections: []section{{"workflows", "Workflows", "", s.readWorkflows}}}, true
	case "cluster":
		return s.buildClusterPage(), true
	case "releases":
		return page{Title: "Releases", Sections: []section{{"releases", "Releases", "", s.readReleases}, {"sources", "Sources", "", s.readSources}}}, true
	}
	parts := strings.Split(path, "/")
	kinds := append([]api.Kind{api.ReleaseKind, api.SourceKind, api.WorkflowKind}, api.Workloads...)
	i := slices.IndexFunc(kinds, func(k api.Kind) bool { return len(parts) == 3 && k.Kind == parts[1] })
	if i < 0 || slices.ContainsFunc(parts, func(part string) bool { return strings.Trim(part, ".") == "" }) {
		return p, false
	}
	p = page{Title: parts[2], Key: kinds[i].Key(parts[0], parts[2])}
	switch p.Key.Kind {
	case api.ReleaseKind.Kind:
		p.Sections = []section{{"pending", "Pending plan", "", s.readPending}, {"revisions", "Revisions", "", s.readRevisions}}
	case api.SourceKind.Kind:
		p.Sections = []section{{"pending", "Pending plan", "", s.readPending}, {"sync", "Sync", "", s.readSync}, {"revisions", "Revisions", "", s.readRevisions}}
	case api.WorkflowKind.Kind:
		p.Sections = []section{{"runs", "Runs", "", s.readRuns}, {"steps", "Steps", "", s.readSteps}}
	default:
		p.Sections = []section{
			{"alerts", "Alerts", "", s.readAlerts}, {"pods", "Pods", "", s.readPods},
			{"status", "Status messages", "half", s.readStatus}, {"deleted", "Deleted pods", "half slow", s.readDeletedPods},
			{"charts", "Charts", "slow", s.readCharts}, {"sizing", "Requests and limits", "slow", s.readSizing},
			{"dependencies", "Dependencies", "half", s.readDependencies}, {"dependents", "Dependents", "half", s.readDependents},
			{"logs", "Logs", "", s.readLogs}, {"events", "Events", "", s.readEvents}, {"refused", "Refused connections", "slow", s.readRefused},
			{"revisions", "Revisions", "slow", s.readRevisions}, {"settings", "Settings", "slow", s.readSettings},
		}
		if p.Key.Kind == api.Deployment.Kind {
			p.Sections = slices.Insert(p.Sections, 2, section{"canary", "Canary", "slow", s.readCanary})
		}
		if p.Key.Kind == api.CronJob.Kind || p.Key.Kind == api.Job.Kind {
			p.Sections = slices.Insert(p.Sections, 1, section{"workflows", "Workflows", "slow", s.readParentWorkflows})
		}

		// page.css hides these sections while they have no rows.
		p.Sections = slices.Insert(p.Sections, 0, section{"failure", "Logs of the failure", "", s.readFailure}, section{"urls", "Open the app", "", s.readURLs})
	}
	return p, true
}

// formatPath returns the path of an object's page below the root.
func formatPath(k object.Key) string { return k.Namespace + "/" + k.Kind + "/" + k.Name }

func (s *server) checkCluster(ctx context.Context, _ request) (view, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if _, err := s.Direct.Version(ctx); err != nil {
		return view{}, fmt.Errorf("the cluster cannot be read: %w", err)
	}
	return view{}, nil
}
