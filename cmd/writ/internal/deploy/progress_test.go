package deploy

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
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

func TestProgressNamesEachCauseOnce(t *testing.T) {
	var out strings.Builder
	shown := newProgress(&terminal.Printer{Err: &out})
	for _, s := range []converge.Status{
		{State: converge.Moving, Message: "0 of 2 pods ready"},
		{State: converge.Stuck, Reason: "CrashLoopBackOff", Message: "0 of 2 pods ready; pod web-a: container c: has exited 2 times, last with exit code 3"},
		{State: converge.Moving, Message: "0 of 2 pods ready"},
		{State: converge.Stuck, Reason: "CrashLoopBackOff", Message: "0 of 2 pods ready; pod web-b: container c: has exited 3 times, last with exit code 3"},
		{State: converge.Stuck, Reason: "Error", Message: "1 of 2 pods ready; pod web-b: container c has terminated, last with exit code 3"},
		{State: converge.Stuck, Message: "1 of 2 pods ready; pod web-b: cannot be scheduled"},
		{State: converge.Done, Message: "2 of 2 pods ready"},
	} {
		shown.update(apply.Progress{Key: api.Deployment.Key("default", "web"), Status: s})
	}
	if got := out.String(); strings.Count(got, "\n") != 4 || strings.Count(got, "exit code 3") != 1 || !strings.Contains(got, "cannot be scheduled") {
		t.Errorf("got:\n%s", got)
	}
}

func TestProbeErrorIsPrintedOnceInEitherOrder(t *testing.T) {
	const cause = "Readiness probe failed: connect to 10.0.0.7: refused"
	event, err := api.Encode(api.EventKind, &corev1.Event{Type: corev1.EventTypeWarning, Reason: "Unhealthy", Message: cause, Name: "e"})
	if err != nil {
		t.Fatal(err)
	}
	k, explained := api.Deployment.Key("default", "web"), converge.Status{State: converge.Moving, Message: "0 of 1 pods ready; pod web-a: " + cause}
	for _, changes := range [][]apply.Progress{
		{{Key: k, Status: explained}, {Key: k, Status: explained, Event: event}},
		{{Key: k, Event: event}, {Key: k, Status: explained}},
	} {
		var out strings.Builder
		shown := newProgress(&terminal.Printer{Err: &out})
		for _, change := range changes {
			shown.update(change)
		}
		if strings.Count(out.String(), cause) != 1 {
			t.Errorf("got:\n%s", &out)
		}
	}
}

func TestDeletionIsStatedOnce(t *testing.T) {
	key := object.Key{Kind: "Pod", Name: "web"}
	p := progress{Printer: &terminal.Printer{}, state: map[object.Key]converge.Status{key: {State: converge.Moving, Reason: "Deleting", Message: "is being deleted"}}}
	if line := p.formatLine(key); strings.Contains(line, "Deleting") || !strings.HasSuffix(line, "is being deleted") {
		t.Errorf("got %q", line)
	}
}
