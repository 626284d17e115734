package main

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"
)

// monitor serves the API's metrics and status message.
type monitor struct {
	ping func(context.Context) error
	// requests counts responses by the first digit of their status.
	requests [6]atomic.Int64
}

type statusRecorder struct {
	http.ResponseWriter
	status int
}

func (r *statusRecorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (m *monitor) count(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		recorder := &statusRecorder{w, http.StatusOK}
		next.ServeHTTP(recorder, r)
		m.requests[recorder.status/100].Add(1)
	})
}

// checkDatabase answers in time even if the database hangs, which the driver does not.
func (m *monitor) checkDatabase(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- m.ping(ctx) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m *monitor) serveMetrics(w http.ResponseWriter, r *http.Request) {
	up := 1
	if m.checkDatabase(r.Context()) != nil {
		up = 0
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	fmt.Fprintf(w, "# TYPE shop_database_up gauge\nshop_database_up %d\n# TYPE shop_requests_total counter\n", up)
	for class := 2; class < len(m.requests); class++ {
		fmt.Fprintf(w, "shop_requests_total{status=\"%dxx\"} %d\n", class, m.requests[class].Load())
	}
}

func (m *monitor) serveStatus(w http.ResponseWriter, r *http.Request) {
	if err := m.checkDatabase(r.Context()); err != nil {
		fmt.Fprintln(w, "cannot reach the database:", err)
		return
	}
	fmt.Fprintln(w, "taking orders")
}
