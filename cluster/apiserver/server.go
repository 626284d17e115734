// Package apiserver serves the cluster over HTTPS in the conventions of the
// Kubernetes API: kubectl, client-go and controllers written for Kubernetes
// work with it. It authenticates, authorizes, and translates between HTTP and
// cluster/registry; it has no rules about objects of its own.
//
// Everything is bounded: bodies, requests at once, watches at once, the time
// of a request, and the time that a client may take to read what it asked for.
// All open watches end, cleanly, when the server stops.
package apiserver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/internal/agents"
	"github.com/writ-dev/writ/cluster/internal/audit"
	"github.com/writ-dev/writ/cluster/metrics"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/fair"
)

// The bounds of the server.
const (
	maxBody        = 3 << 20  // bytes of a request's body
	maxTransaction = 64 << 20 // the same for a transaction, which is of many objects
	requestTime    = 60 * time.Second
	writeTime      = 30 * time.Second // for one write of a watch's or log's event
	shutdownTime   = 5 * time.Second
	retryAfterBusy = 1 // seconds

	// Requests at once, how many of them one user may have (in percent), and how
	// many more may wait for how long. Reading costs computing time, so what
	// reads is counted by itself and by processors; what writes waits for the
	// disk most of its time. Watches and the like last, and are counted apart.
	readsPerCPU      = 8
	writesAtOnce     = 128
	publicAtOnce     = 64
	ofOneUser        = 75
	waiting          = 2048
	waitTime         = 15 * time.Second
	watchesAtOnce    = 10000
	watchesOfOneUser = 2500
)

// Options configure a Server. Registry and Credentials are required.
type Options struct {
	Registry    *registry.Registry
	Credentials *auth.Credentials
	// AdvertiseURL is where nodes reach the API; it may be empty.
	AdvertiseURL string
	// Version is Writ's version, shown in /version.
	Version string
	// HasLeader says whether the server knows a leader; nil means always.
	HasLeader func() bool
	// Audit is told of every request but those for health; it may be nil.
	Audit *audit.Log
	// Hooks answers below /hooks/, also those who have no credential: it finds
	// out by itself who asks. It may be nil.
	Hooks http.Handler
	// Metrics are shown at /metrics, besides the process's own; it may be nil.
	Metrics *metrics.Set
	// CollectMetrics returns further metrics for each scrape; it may be nil.
	CollectMetrics func() *metrics.Set
	// Routes are served besides the API's own.
	Routes []Route
	// Wrap, if set, returns the handler that Serve puts in front of the Server.
	Wrap func(http.Handler) http.Handler
	// Logger may be nil.
	Logger *slog.Logger
}

// Server handles the API's requests.
type Server struct {
	o            Options
	mux          *http.ServeMux
	descriptions descriptions
	agents       *agents.Agents
	reads        *fair.Limiter
	writes       *fair.Limiter
	public       *fair.Limiter
	watches      *fair.Counter
	logSearches  *fair.Counter
	// stop ends what would go on for long: watches and followed logs.
	stopping context.Context
	stop     context.CancelFunc
}

// New makes a server.
func New(o Options) (*Server, error) {
	if o.Registry == nil || o.Credentials == nil {
		return nil, errors.New("apiserver: Registry and Credentials are required")
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	limit := func(seats int) *fair.Limiter {
		return fair.New(fair.Options{Seats: seats, PerFlow: seats * ofOneUser / 100, Queue: waiting, Wait: waitTime})
	}
	s := &Server{
		o:       o,
		reads:   limit(readsPerCPU * runtime.GOMAXPROCS(0)),
		writes:  limit(writesAtOnce),
		public:  limit(publicAtOnce),
		watches: fair.NewCounter(watchesAtOnce, watchesOfOneUser),
	}
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.logSearches = fair.NewCounter(logSearchesAtOnce, logSearchesPerNamespace)
	s.descriptions.registry = o.Registry
	if _, err := s.descriptions.now(); err != nil {
		return nil, fmt.Errorf("build API discovery: %w", err)
	}
	s.agents = agents.New(o.Registry.As(registry.System), o.Credentials.NodeTLS())
	s.routes()
	return s, nil
}

func (s *Server) routes() {
	s.mux = http.NewServeMux()
	for _, p := range []string{"/healthz", "/livez"} {
		s.mux.HandleFunc(p, s.live)
	}
	s.mux.HandleFunc("/readyz", s.ready)
	s.mux.HandleFunc("/version", s.version)
	s.mux.HandleFunc("/metrics", s.metrics)
	s.mux.HandleFunc("/api", s.described(func(d *description, w http.ResponseWriter, r *http.Request) { d.discovery.core(w, r) }))
	s.mux.HandleFunc("/apis", s.described(func(d *description, w http.ResponseWriter, r *http.Request) { d.discovery.groups(w, r) }))
	s.mux.HandleFunc("/openapi/v2", s.serveOpenAPI((*openapi).v2))
	s.mux.HandleFunc("/openapi/v3", s.serveOpenAPI((*openapi).index))
	s.mux.HandleFunc("/openapi/v3/", s.serveOpenAPI((*openapi).v3))
	s.mux.HandleFunc("/openid/v1/jwks", s.keySet)
	s.mux.HandleFunc("/.well-known/openid-configuration", s.openIDConfiguration)
	s.mux.HandleFunc("/writ/v1/join", s.serveCertificate(s.bindKey))
	s.mux.HandleFunc("/writ/v1/renew", s.serveCertificate(s.requireBoundKey))
	s.mux.HandleFunc("GET /writ/v1/cluster-info", s.serveClusterInfo)
	s.addRoute(Route{Pattern: "GET " + api.PathBindingFiles + "{namespace}/{pod}", Serve: s.serveBindingFiles})
	s.addRoute(Route{Pattern: "GET " + api.PathWorkloadBindings + "{namespace}/{kind}/{name}", Serve: s.serveWorkloadBindings})
	s.addRoute(Route{Pattern: "GET " + api.PathProtocol, Serve: s.serveProtocol})
	s.addRoute(Route{Pattern: "GET " + api.PathLogOwner + "{namespace}/{pod}", Serve: s.serveLogOwner})
	for _, route := range s.o.Routes {
		s.addRoute(route)
	}
	s.mux.HandleFunc("/api/", s.resources)
	s.mux.HandleFunc("/apis/", s.resources)
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, apierrors.NewGenericServerResponse(http.StatusNotFound, r.Method, schema.GroupResource{}, "", "the server could not find the requested resource", 0, false))
	})
}

// makeRoom makes the goroutine's stack as large as most requests need it. It is
// called while there is little on the stack: each time that it grows, all that is
// on it is copied, and it would grow several times. That was a twentieth of what
// it costs to create an object.
//
//go:noinline
func makeRoom(i int) byte {
	var room [stackRoom]byte
	return room[i]
}

const stackRoom = 12 << 10

// ServeHTTP handles one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	makeRoom(0)
	defer endBody(w, r)
	w.Header().Set("Cache-Control", "no-cache, private")
	// Health is asked by those who have no credential; it tells nothing else.
	if r.URL.Path == "/healthz" || r.URL.Path == "/livez" || r.URL.Path == "/readyz" {
		defer s.recover(w, r, nil)
		s.mux.ServeHTTP(w, r)
		return
	}
	if s.o.Hooks != nil && strings.HasPrefix(r.URL.Path, "/hooks/") {
		defer s.recover(w, r, nil)
		s.hook(w, r)
		return
	}
	a := s.begin(w, r)
	if a != nil {
		w = a
	}
	defer s.recover(w, r, a)
	if err := s.serve(w, r, a); err != nil {
		s.fail(w, r, err)
	}
}

// serve does all that comes before a request's handler: who asks, in whose
// name, whether it is their turn, and whether they may.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, a *record) error {
	info := parseRequest(r)
	a.about(info)
	// Nobody holds a place for long by not sending, or not reading.
	l := within(w, requestTime+waitTime)
	defer l.end()
	u, err := s.authenticate(r)
	if err != nil || u.Name == registry.System.Name { // which no credential stands for
		w.Header().Set("WWW-Authenticate", `Bearer realm="writ"`)
		if rejection, ok := errors.AsType[rejectionError](err); ok {
			rejection.report(w, a)
		}
		return unauthorizedError(err)
	}
	a.by(u)
	if node := u.Node(); node != "" && info.long() {
		var stop func()
		r, stop = s.cancelOnRevocation(r, node)
		defer stop()
	}
	if isLogin(u) || u.Name == auth.AdminUser {
		var stop func()
		r, stop = s.cancelOnRejection(r)
		defer stop()
	}
	release, err := s.place(r.Context(), u, info)
	if err != nil {
		return err
	}
	defer release()
	if u, err = s.impersonate(u, r, a); err != nil {
		return err
	}
	a.as(u)
	c := &call{user: u, info: info, record: a, manager: managerOf(r, info)}
	if err := s.authorize(r.Context(), c); err != nil {
		return err
	}
	ctx := withCall(r.Context(), c)
	if info.long() {
		l.rest()
	} else {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, requestTime)
		defer cancel()
	}
	limit := int64(maxBody)
	if isTransaction(info) {
		limit = maxTransaction
	} else if auth.IsPublicPath(info.path) {
		limit = maxPublicBody
	} else if info.transfersImage() {
		limit = maxUpload
	}
	if !info.proxies() && !info.transfersVolume() { // which stream their bodies
		r.Body = http.MaxBytesReader(w, r.Body, limit)
	}
	s.mux.ServeHTTP(w, r.WithContext(ctx))
	return nil
}

// place waits for the user's turn among the requests at once.
func (s *Server) place(ctx context.Context, u auth.User, info *requestInfo) (release func(), err error) {
	switch {
	case auth.IsPublicPath(info.path): // anonymous clients must not take the others' seats
		release, err = s.public.Acquire(ctx, u.Name)
	case info.long(), info.monitors(): // the latter has seats of its own
		release, err = s.watches.Acquire(u.Name)
	case info.computes():
		release, err = s.reads.Acquire(ctx, u.Name)
	default:
		release, err = s.writes.Acquire(ctx, u.Name)
	}
	switch {
	case errors.Is(err, fair.ErrBusy):
		return nil, apierrors.NewTooManyRequests("too many requests, please try again later", retryAfterBusy)
	case err != nil:
		return nil, apierrors.NewTimeoutError("the client disconnected while the request was queued", 0)
	}
	return release, nil
}

// recover keeps a bug in one request from ending the server.
func (s *Server) recover(w http.ResponseWriter, r *http.Request, a *record) {
	v := recover()
	defer a.end(v != nil)
	if v == nil {
		return
	}
	if err, ok := v.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		panic(v) // net/http's own way to cut a connection
	}
	s.o.Logger.Error("request panicked", "method", r.Method, "path", r.URL.Path, "panic", fmt.Sprint(v), "stack", string(debug.Stack()))
	s.fail(w, r, apierrors.NewInternalError(errors.New("internal server error; see the server log")))
}

// Serve answers on l, over TLS, until ctx ends; then it ends the watches, lets
// requests finish for a few seconds, and returns nil.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	h := &http.Server{
		Handler:           s,
		TLSConfig:         s.o.Credentials.ServerTLS(),
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          slog.NewLogLogger(s.o.Logger.Handler(), slog.LevelDebug),
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: 1000,
			SendPingTimeout:      30 * time.Second, PingTimeout: 15 * time.Second,
			WriteByteTimeout: writeTime,
		},
	}
	if s.o.Wrap != nil {
		h.Handler = s.o.Wrap(s)
	}
	h.TLSConfig.DynamicRecordSizingDisabled = true // API clients have no use for partial objects
	done := make(chan error, 1)
	go func() { done <- h.ServeTLS(l, "", "") }()
	select {
	case err := <-done:
		s.stop()
		return fmt.Errorf("serve API on %s: %w", l.Addr(), err)
	case <-ctx.Done():
	}
	s.stop()
	stopCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTime)
	defer cancel()
	if err := h.Shutdown(stopCtx); err != nil {
		_ = h.Close()
	}
	<-done
	s.agents.Close()
	return nil
}
