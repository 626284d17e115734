package apiserver

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAbandonedRequestIsNotLoggedAsFailure(t *testing.T) {
	var log strings.Builder
	s := &Server{o: Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	ctx, leave := context.WithCancel(t.Context())

	s.fail(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/awaited", nil), errors.New("no answer"))
	leave()
	s.fail(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/abandoned", nil), errors.New("no answer"))

	if text := log.String(); !strings.Contains(text, "/awaited") || strings.Contains(text, "/abandoned") {
		t.Errorf("want only the awaited request in the log, got:\n%s", text)
	}
}
