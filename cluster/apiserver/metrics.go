package apiserver

import (
	"net/http"
	"time"

	"github.com/writ-dev/writ/cluster/metrics"
)

// metrics shows what is counted, of the process and of whoever runs beside the
// API.
func (s *Server) metrics(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	if err := metrics.Process().WriteText(w); err == nil && s.o.Metrics != nil {
		_ = s.o.Metrics.WriteText(w) // whoever asked is gone
	}
	if s.o.CollectMetrics != nil {
		_ = s.o.CollectMetrics().WriteText(w)
	}
}

// hookTime bounds a request to Hooks, which comes from anybody.
const hookTime = 10 * time.Second

// hook passes a request on that has no credential. How many there are at once
// is bounded together.
func (s *Server) hook(w http.ResponseWriter, r *http.Request) {
	ctl := http.NewResponseController(w)
	_ = ctl.SetReadDeadline(time.Now().Add(hookTime))
	_ = ctl.SetWriteDeadline(time.Now().Add(hookTime + waitTime))
	release, err := s.reads.Acquire(r.Context(), "hooks")
	if err != nil {
		w.Header().Set("Retry-After", "1")
		http.Error(w, "too many requests, please try again later", http.StatusTooManyRequests)
		return
	}
	defer release()
	r.Body = http.MaxBytesReader(w, r.Body, maxBody)
	s.o.Hooks.ServeHTTP(w, r)
}
