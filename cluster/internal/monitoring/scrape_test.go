package monitoring

import (
	"compress/gzip"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestForgedLabelsAreRenamed(t *testing.T) {
	f := newFixture(t)
	f.addPod("a", "web", "")
	f.serve("a/web", `forged{namespace="b",exported_namespace="x",workload="db",__tenant__="cluster"} 1 1000`+"\nup 0\nwrit_node_up 0\n")
	f.runRounds(1)
	f.expectQuery("a", `forged{namespace="a",workload="web",job="web",instance=~"10.+:80",exported_namespace="x",exported_exported_namespace="b",exported_workload="db"}`, "1")
	f.expectQuery("b", "forged", "")
	f.expectQuery("", "up or writ_node_up", "1 1 1")
	f.expectQuery("a", "exported_up", "0")
}

func TestCounterResetsAndEndedSeries(t *testing.T) {
	f := newFixture(t)
	f.addPod("a", "web", "")
	for _, n := range []int{10, 20, 5, 15} {
		f.serve("a/web", fmt.Sprintln("requests_total", n))
		f.runRounds(1)
	}
	f.expectQuery("a", "resets(requests_total[1m])", "1")
	f.serve("a/web", "")
	f.runRounds(1)
	f.expectQuery("a", "requests_total", "")
}

func TestBadScrapesAreReported(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	var many strings.Builder
	for i := range alerting.MaxScrapeSamples + 1 {
		fmt.Fprintf(&many, "n{i=\"%d\"} 1\n", i)
	}
	write := func(text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }
	}
	for want, handler := range map[string]http.HandlerFunc{
		"over 5000 series":        write(many.String()),
		"are over 1024 bytes":     write("n 1\n" + `n{a="` + strings.Repeat("x", alerting.MaxLabelBytes) + "\"} 1\n"),
		"not in Prometheus' text": write("n 1\n<html>\x1b[2J"),
		"has the label a twice":   write(`n{a="1",a="2"} 1` + "\n"),
		"status 404":              http.NotFound,
		"to http://127.0.0.1:1,":  http.RedirectHandler("http://127.0.0.1:1/", http.StatusFound).ServeHTTP,
		"redirects over 10 times": func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/other", http.StatusFound) },
		"over 2 MiB": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			for z := gzip.NewWriter(w); r.Context().Err() == nil; z.Flush() {
				fmt.Fprint(z, strings.Repeat("# endless\n", 10000))
			}
		},
	} {
		t.Run(want, func(t *testing.T) {
			f := newFixture(t)
			f.addPod("a", "web", "")
			f.serve("a/web", "an earlier cause")
			f.runRounds(1)
			f.handle("a/web", handler)
			f.runRounds(10)
			f.expectQuery("a", "up or n", "0")
			f.expectEvent("a", "ScrapeFailed", want)
			f.expectAlerts("a", "ScrapeFailed Pod/web firing")
		})
	}
}

func TestSlowScrapesDelayNoOtherNamespace(t *testing.T) {
	f := newFixture(t)
	release := make(chan struct{})
	for i := range scrapesAtOnce + 1 {
		f.addPod("a", fmt.Sprint("slow", i), "")
		f.handle(fmt.Sprint("a/slow", i), func(http.ResponseWriter, *http.Request) { <-release })
	}
	f.addPod("b", "web", `Always: {expr: up}`)
	// The leader is asked for once a namespace's alerts are stored.
	ctx, stored := context.WithCancel(t.Context())
	f.o.IsLeader = func() bool {
		if len(f.listAlerts("b")) > 0 {
			stored()
		}
		return false
	}
	context.AfterFunc(ctx, func() { close(release) })
	f.runRounds(1)
	f.expectQuery("a", "min(up)", "1") // they were released before their timeout
}

func FuzzParseSamples(f *testing.F) {
	f.Add([]byte("# TYPE n counter\nn{namespace=\"b\",__x=\"1\"} 1\nup 0\n# EOF\n"), false)
	own := labels.FromStrings(alerting.LabelNamespace, "a")
	f.Fuzz(func(t *testing.T, body []byte, openMetrics bool) {
		samples, _ := parseSamples(body, map[bool]string{true: "application/openmetrics-text"}[openMetrics], own)
		for _, s := range samples {
			if name := s.Labels.Get(alerting.LabelMetric); s.Labels.Get(alerting.LabelNamespace) != "a" || name == alerting.MetricUp || alerting.IsBuiltin(name) {
				t.Errorf("got the series %s", s.Labels)
			}
		}
	})
}

func TestScrapeFollowsRedirectsWithinThePod(t *testing.T) {
	f := newFixture(t)
	f.addPod("a", "web", "")
	f.handle("a/web", func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/metrics":
			http.Redirect(w, r, "/metrics/", http.StatusFound)
		case "/metrics/":
			http.Redirect(w, r, "http://"+r.Host+"/last", http.StatusTemporaryRedirect)
		default:
			fmt.Fprintln(w, "orders 7")
		}
	})

	f.runRounds(1)
	f.expectQuery("a", "orders", "7")
}

func TestAlertsMatchBoundsByValue(t *testing.T) {
	f := newFixture(t)
	f.addPod("a", "web", `Typed: {expr: 'wait_bucket{le="1"}'}, Untyped: {expr: 'size_bucket{le="1e6"}'}, Other: {expr: 'wait_bucket{le!="1"}'}`)
	f.serve("a/web", "size_bucket{le=\"1000000\"} 1\n# TYPE wait histogram\nwait_bucket{le=\"1\"} 1\n")

	f.runRounds(1)
	f.expectAlerts("a", "Typed Pod/web firing", "Untyped Pod/web firing")
}
