package terminal

import (
	"strings"
	"testing"
)

func TestLoggerPrintsSteps(t *testing.T) {
	var out strings.Builder
	log := (&Printer{Err: &out}).NewLogger().With("node", "a")
	log.Info("started")
	log.Warn("stopping a pod", "pod", "default/web\x1b")

	if want := "warning   stopping a pod (node: a, pod: default/web\uFFFD)\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
