package deploy

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// servePod returns a client that may only read the pod shop/db, whose container has
// the given status fields and one log for each run.
func servePod(t *testing.T, status string, runs ...string) *client.Client {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/api/v1/namespaces/shop/pods":
			fmt.Fprint(w, `{"metadata":{"resourceVersion":"1"},"items":[{"apiVersion":"v1","kind":"Pod",
				"metadata":{"namespace":"shop","name":"db"},"status":{"containerStatuses":[{"name":"db",`+status+`}]}}]}`)
		case "/api/v1/namespaces/shop/pods/db/log":
			run := len(runs) - 1
			if r.URL.Query().Has("previous") {
				run--
			}
			if run < 0 {
				w.WriteHeader(http.StatusBadRequest)
				return
			}
			fmt.Fprint(w, runs[run])
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	t.Cleanup(server.Close)
	c, err := client.New(client.Config{Server: server.URL, CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestFailingContainersNeedOnlyNamespaceAccess(t *testing.T) {
	c := servePod(t, `"state":{"terminated":{"exitCode":1}}`, "disk full\n")
	out := printFailing(t, c, api.Pod.Key("forbidden", "db"), api.Pod.Key("shop", "db"), api.Pod.Key("shop", "web"))
	if strings.Count(out, "disk full") != 1 {
		t.Errorf("got %q, want the log once", out)
	}
}

func printFailing(t *testing.T, c *client.Client, keys ...object.Key) (out string) {
	var pending []apply.Progress
	for _, key := range keys {
		pending = append(pending, apply.Progress{Key: key})
	}

	p := newCrashPrinter(&Cluster{Direct: c, ui: new(terminal.Printer)}, func(text string) { out += text })
	p.printFailing(t.Context(), pending)
	return out
}

func TestLongCrashKeepsItsFirstAndLastLines(t *testing.T) {
	log := "first\x1b[2J\n" + strings.Repeat("x", 100_000) + "\n" + strings.Repeat("middle\n", 1000) + "\x1b[31mlast\n"
	out := printFailing(t, servePod(t, `"state":{"terminated":{"exitCode":1}}`, log), api.Pod.Key("shop", "db"))
	for _, want := range []string{"    first\uFFFD[2J\n", "(the line is longer)\n", "903 lines are left out; to see all, run: writ logs db -c db -n shop --previous\n", "    last\n"} {
		if !strings.Contains(out, want) {
			t.Errorf("want %q in:\n%s", want, out)
		}
	}
}

func TestCrashLoopWaitsForStartingPods(t *testing.T) {
	web := api.Deployment.Key("shop", "web")
	database := &corev1.Pod{}
	start := time.Now()
	l := crashLoops{firstCrash: map[object.Key]time.Time{}, starting: map[types.UID]bool{}}
	l.observe(database, false, start)
	l.keepsCrashing(web, 0, start)

	l.observe(database, true, start.Add(time.Minute))
	if l.keepsCrashing(web, 5, start.Add(time.Minute+time.Second)) {
		t.Error("gave up although another pod was starting a second ago")
	}
	if !l.keepsCrashing(web, 6, start.Add(time.Minute+crashPatience)) {
		t.Error("did not give up although no other pod is starting")
	}
}

// A crashing container goes through these states quickly, and its status can lag behind its logs.
func TestFailingContainerShowsTheRunThatFailed(t *testing.T) {
	const (
		exited   = `{"terminated":{"exitCode":3}}`
		ended    = `"state":` + exited
		creating = `"state":{"waiting":{"reason":"ContainerCreating"}},"lastState":` + exited
		running  = `"restartCount":1,"state":{"running":{}},"lastState":` + exited
		backOff  = `"restartCount":1,"state":{"waiting":{"reason":"CrashLoopBackOff"}},"lastState":` + exited
		crash    = "starting\ndisk full\n"
		shown    = "    starting\n    disk full\n"
	)
	for name, test := range map[string]struct {
		status string
		runs   []string
		want   string
	}{
		"ended":                     {ended, []string{crash}, shown},
		"ended, restarted since":    {ended, []string{crash, ""}, shown},
		"about to restart":          {creating, []string{crash}, shown},
		"restarting":                {creating, []string{crash, "starting\n"}, shown},
		"restarted, no output yet":  {running, []string{crash, ""}, shown},
		"restarted":                 {running, []string{crash, "starting\n"}, shown},
		"back-off":                  {backOff, []string{"another crash\n", crash}, shown},
		"back-off, restarted since": {backOff, []string{crash, ""}, shown},
		"no output":                 {running, []string{"", ""}, "    (no output)\n"},
		"recovered":                 {running + `,"ready":true`, []string{crash, "starting\n"}, ""},
		"unreadable":                {ended, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			out := printFailing(t, servePod(t, test.status, test.runs...), api.Pod.Key("shop", "db"))
			heading, lines, _ := strings.Cut(strings.TrimPrefix(out, "crashed   Pod/db\n"), "\n")
			if lines != test.want || strings.Contains(heading, "exit code 3") != (test.want != "") {
				t.Errorf("got %q, want the exit code and %q", out, test.want)
			}
		})
	}
}
