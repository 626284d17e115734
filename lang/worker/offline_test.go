package worker_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/worker"
)

// downloadEvaluator requests the URL that is its entry, as kustomize's library would.
type downloadEvaluator struct{}

func (downloadEvaluator) Eval(_ context.Context, p lang.Program) (*lang.Result, error) {
	response, err := new(http.Client).Get(p.Entry)
	if err != nil {
		return nil, err
	}
	return &lang.Result{}, response.Body.Close()
}

func TestWorkerDownloadsNothing(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the worker sent a request") }))
	defer server.Close()

	_, err := pool(t, worker.Options{Root: t.TempDir()}).Evaluator("download").Eval(t.Context(), lang.Program{Entry: server.URL})
	if err == nil || !strings.Contains(err.Error(), "offline") {
		t.Errorf("got %v, want a refusal", err)
	}
}
