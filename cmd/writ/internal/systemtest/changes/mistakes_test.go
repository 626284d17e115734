package changes

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

// mistake replaces a piece of a file below apply/internal.
type mistake struct{ name, file, right, wrong string }

var mistakes = []mistake{
	{"a consumer does not wait for its provider", "order/order.go", "result.Successors = orderRollouts(g)", "for _, n := range g.nodes { rollout{graph: g, node: n}.attachToWorkload() }"},
	{"a Service switches before its new pods are ready", "order/switch.go", "\ts.delaySwitch()", ""},
	{"old pods lose their access with the commit", "order/narrow.go", "\tk.keepAccess(c)", ""},
	{"old pods lose the port that they call", "order/narrow.go", "k.keepPort(s, port)", ""},
	{"a pod has ended once its grace period is over", "run/drain.go", "podstate.IsOverdue(pod, time.Now())", "podstate.IsOverdue(pod, time.Now().Add(time.Minute))"},
	{"a hook starts before its needs are met", "order/hook.go", "p.addNeeds(h)", "_ = h"},
	{"old pods lose what they use with the commit", "order/schedule/need.go", "l.deletions.postpone(items[d.Key], whenReady)", ""},
	{"a route loses its address without consent", "order/removal.go", "g.findLostAddress(n)", ""},
	{"a renamed route overlaps with the old one", "desired/desired.go", " p.keepRouteNames,", ""},
	{"the backends of routes are open", "lower/route.go", "b.admit(p, peers,", "b.admit(p, nil,"},
	{"a consumer moves to other data without consent", "custody/custody.go", "!store.mayHaveData || len(successors) == 0", "store.mayHaveData || len(successors) == 0"},
	{"a renamed consumer needs consent to keep its data", "custody/matching.go", "s.Store.id != store.id", "(s.Store.id != store.id || s.consumer != use.consumer)"},
}

var violationLine = regexp.MustCompile(`-seed \d+ -sequences 1: .*`)

// TestModelFindsMistakes builds TestModel with one wrong rule at a time, and requires that it fails.
func TestModelFindsMistakes(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	if !testenv.IsFull() {
		t.Skip("it builds the planner once for each mistake; set WRIT_FULL=1")
	}

	for _, m := range mistakes {
		t.Run(m.name, func(t *testing.T) {
			arguments := []string{"test", "-vet=off", "-overlay", m.writeOverlay(t), "-run", "^TestModel$", ".", "-args", "-sequences", "200", "-first", "-shorten=false"}
			output, err := exec.CommandContext(t.Context(), "go", arguments...).CombinedOutput()

			violation := violationLine.Find(output)
			if err == nil || violation == nil {
				t.Fatalf("the model test finds no violation: %v\n%s", err, output)
			}
			t.Logf("%s", violation)
		})
	}
}

// writeOverlay returns a file for the flag -overlay of the go command.
func (m mistake) writeOverlay(t *testing.T) string {
	t.Helper()
	original, err := filepath.Abs(filepath.Join("../../../../../apply/internal", m.file))
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(original)
	if err != nil {
		t.Fatal(err)
	}
	if count := strings.Count(string(source), m.right); count != 1 {
		t.Fatalf("%s has %q %d times; update the mistake", m.file, m.right, count)
	}

	dir := t.TempDir()
	changed := filepath.Join(dir, filepath.Base(m.file))
	if err := os.WriteFile(changed, []byte(strings.Replace(string(source), m.right, m.wrong, 1)), 0o600); err != nil {
		t.Fatal(err)
	}

	encoded, err := json.Marshal(map[string]map[string]string{"Replace": {original: changed}})
	if err != nil {
		t.Fatal(err)
	}
	overlay := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(overlay, encoded, 0o600); err != nil {
		t.Fatal(err)
	}
	return overlay
}
