package apply_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/lang/diag"
)

func requireInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, part := range parts {
		var ok bool
		if _, rest, ok = strings.Cut(rest, part); !ok {
			t.Fatalf("%q is missing or out of order in:\n%s", part, text)
		}
	}
}

func TestPrintShowsRisksFirstAndLineDiffs(t *testing.T) {
	long := strings.Repeat("setting = on\n", 200)
	web := func(args string) string {
		return fmt.Sprintf(`{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"web"},"spec":{"selector":{"matchLabels":{"a":"b"}},
			"template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"web:1","args":[%s]}]}}}}`, args)
	}
	w := newWorld(t)
	w.user = w.system // may grant any right
	w.apply(bundle(t, configMap("a", "k", long+"x = 1\n"), configMap("gone", "k", "1"), web(`"a","b"`)))
	p := w.apply(bundle(t, configMap("a", "k", long+"x = 2\n"), web(`"z","a","b"`),
		`{"apiVersion":"v1","kind":"Service","metadata":{"name":"s"},"spec":{"type":"NodePort","ports":[{"port":80}]}}`,
		`{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"Role","metadata":{"name":"r"},"rules":[{"apiGroups":[""],"resources":["secrets"],"verbs":["get"]}]}`))
	var out strings.Builder
	if err := p.Print(&out, false); err != nil {
		t.Fatal(err)
	}
	requireInOrder(t, out.String(), "- ConfigMap default/gone", "allows get on secrets", "exposes port 80/TCP",
		"~ ConfigMap default/a", "  setting = on\n", "- x = 1\n", "+ x = 2\n", "args[0]: added z")
	if strings.Contains(out.String(), "args[1]") {
		t.Errorf("unchanged arguments are shown:\n%s", &out)
	}
	requireInOrder(t, strings.Join(p.Differences(), "\n"), "x = 1", "x = 2")
}

func TestLongValuesInConflictsDriftAndStaleErrors(t *testing.T) {
	long := strings.Repeat("x", 2000)
	p := apply.Plan{
		Conflicts: []apply.Conflict{{Live: long + "live", Wanted: long + "wanted"}},
		Drift:     []apply.Drift{{Class: plan.Edited, Applied: long + "applied", Live: long + "edited"}},
	}
	var out strings.Builder
	if err := p.Print(&out, false); err != nil {
		t.Fatal(err)
	}
	requireInOrder(t, out.String(), "xlive", "xwanted", "xapplied", "xedited")
	stale := journal.StaleError{Moved: []journal.Moved{{Deltas: []journal.Delta{{Base: long + "base", Live: long + "live", Wanted: long + "wanted"}}}}}
	requireInOrder(t, diag.From(&stale)[0].Notes[0].Text, "xbase", "xlive", "xwanted")
}
