package gitsync

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
)

func TestCanaryLogsStayInTheirNamespace(t *testing.T) {
	source := &api.Source{}
	source.Namespace = "gitops"
	source.Name = "shop"
	encoded, err := api.Encode(api.SourceKind, source)
	if err != nil {
		t.Fatal(err)
	}

	var log strings.Builder
	s := &session{source: source, object: encoded, env: controller.Env{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	saveCanaryLogs(s, api.Deployment.Key("billing", "web"), []string{"card declined"})

	if status := fmt.Sprint(source.Status.CanaryLogs); strings.Contains(status, "declined") || !strings.Contains(status, "controller's log") {
		t.Errorf("the status has %s", status)
	}
	if !strings.Contains(log.String(), "card declined") {
		t.Errorf("the controller logged %q", log.String())
	}
}
