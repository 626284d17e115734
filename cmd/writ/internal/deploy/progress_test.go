package deploy

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
)

// A status can end in a remedy, and can hold a container's termination message.
func TestProgressLogIsCompleteAndPrintable(t *testing.T) {
	var out strings.Builder
	message := "\x1b[2J" + strings.Repeat("cause ", 30) + "remedy"
	newProgress(&terminal.Printer{Err: &out}).update(apply.Progress{Key: api.Pod.Key("default", "db"), Status: converge.Status{State: converge.Stuck, Message: message}})
	if got := out.String(); !strings.HasSuffix(got, "remedy\n") || strings.Contains(got, "\x1b") {
		t.Errorf("got %q", got)
	}
}
