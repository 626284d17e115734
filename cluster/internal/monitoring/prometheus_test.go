package monitoring

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/prometheus/common/model"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestToolsPrometheusAgrees gives Writ and a real Prometheus the same samples, and compares
// their answers. Query times are between samples, because Prometheus 2 includes the start
// of a range and Prometheus 3 does not, and after the first hour, because they extrapolate
// the start of a counter differently.
func TestToolsPrometheusAgrees(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	f := newFixture(t)
	f.now = f.now.Add(-4 * time.Hour)
	first := f.now.Unix()
	peer := startPrometheus(t, f.recordRandomSamples(600))
	writ := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _ = f.ServeQuery(w, r, newCaller("a")) }))
	defer writ.Close()
	own := writ.URL + "/writ/v1/prometheus"
	span := url.Values{"start": {fmt.Sprint(first + 3907)}, "end": {fmt.Sprint(f.now.Unix())}, "step": {"5m"}, "time": {fmt.Sprint(f.now.Unix() - 1807)}}
	for _, expr := range []string{
		"queue", "sum by (code) (rate(requests_total[5m]))", "increase(requests_total[1h])", "resets(requests_total[3h])", "irate(requests_total[1m] offset 10m)",
		`sum(rate(requests_total{code=~"5.."}[10m])) / sum(rate(requests_total[10m])) > 0.05`, "quantile_over_time(0.95, queue[2h])", "predict_linear(queue[30m], 600)",
		`max_over_time(queue{pod!="web1"}[20m]) and on (pod) requests_total`, "absent(missing)", "missing", "1 + 1",
	} {
		span.Set("query", expr)
		for _, path := range []string{"/api/v1/query", "/api/v1/query_range"} {
			got, want := fetchResult(t, own+path, span), fetchResult(t, peer+path, span)
			if diff := cmp.Diff(want, got, cmpopts.EquateApprox(1e-9, 1e-9)); diff != "" || len(want) == 0 && expr != "missing" {
				t.Errorf("%s %s: Prometheus has %d series, and Writ differs:\n%s", path, expr, len(want), diff)
			}
		}
	}
	// promtool is Prometheus' own client.
	for _, args := range [][]string{
		{"instant", "--time=" + span.Get("time"), "URL", "sum(queue)"},
		{"series", "--match=queue", "--start=" + span.Get("start"), "--end=" + span.Get("end"), "URL"},
		{"labels", "--start=" + span.Get("start"), "--end=" + span.Get("end"), "URL", "code"},
	} {
		ask := func(server string) string {
			return runTool(t, "promtool", strings.Fields("query "+strings.Replace(strings.Join(args, " "), "URL", server, 1))...)
		}
		if got, want := ask(own), ask(peer); got != want || len(want) < 5 {
			t.Errorf("promtool query %s: got %q, want %q", args[0], got, want)
		}
	}
}

// recordRandomSamples scrapes two pods, and returns the same samples as OpenMetrics.
func (f *fixture) recordRandomSamples(rounds int) string {
	random, counters, history := rand.New(rand.NewPCG(3, 4)), map[string]int{}, map[string]string{}
	pods := []string{"web0", "web1"}
	for _, pod := range pods {
		f.addPod("a", pod, "")
	}
	for range rounds {
		for _, pod := range pods {
			live, err := controller.Get[corev1.Pod](f.t.Context(), f.client, api.Pod.Key("a", pod))
			f.check(err)
			var text string
			add := func(name, labels string, value int) {
				text += fmt.Sprintf("%s{%s} %d\n", name, labels, value)
				id := fmt.Sprintf(`%s{job=%q,namespace="a",pod=%[2]q,workload=%[2]q,workload_kind="Pod",%s,instance="%s:80"}`, name, pod, labels, live.Status.PodIP)
				history[name] += fmt.Sprintln(id, value, f.now.Unix()+15)
			}
			for _, code := range []string{"200", "500"} {
				if counters[pod+code] += random.IntN(20); random.IntN(100) == 0 {
					counters[pod+code] = 0
				}
				add("requests_total", "code="+strconv.Quote(code), counters[pod+code])
			}
			add("queue", `name="orders"`, random.IntN(1000))
			f.serve("a/"+pod, text)
		}
		f.runRounds(1)
	}
	return history["queue"] + history["requests_total"] + "# EOF\n"
}

func runTool(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, args, err, out)
	}
	return string(out)
}

func startPrometheus(t *testing.T, samples string) (address string) {
	dir := t.TempDir()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil || os.WriteFile(filepath.Join(dir, "samples"), []byte(samples), 0o600) != nil || l.Close() != nil {
		t.Fatal("cannot prepare Prometheus", err)
	}
	runTool(t, "promtool", "tsdb", "create-blocks-from", "openmetrics", filepath.Join(dir, "samples"), filepath.Join(dir, "data"))
	server := exec.CommandContext(t.Context(), "prometheus", "--config.file="+os.DevNull, "--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+l.Addr().String())
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() })
	address = "http://" + l.Addr().String()
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if response, err := http.Get(address + "/-/ready"); err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK {
			return address
		}
	}
	t.Fatal("Prometheus did not get ready")
	return ""
}

// fetchResult returns the times and values of each series.
func fetchResult(t *testing.T, address string, form url.Values) map[string][]float64 {
	t.Helper()
	response, err := http.PostForm(address, form)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	var answer envelope[struct {
		ResultType string
		Result     json.RawMessage
	}]
	var list []struct {
		Metric model.Metric
		Value  *model.SamplePair
		Values []model.SamplePair
	}
	if err = json.Unmarshal(body, &answer); answer.Data.ResultType == "scalar" {
		answer.Data.Result = fmt.Appendf(nil, `[{"value":%s}]`, answer.Data.Result)
	}
	if err != nil || json.Unmarshal(answer.Data.Result, &list) != nil || list == nil {
		t.Fatalf("%s %v: %s", address, form, body)
	}
	result := map[string][]float64{}
	for _, s := range list {
		if s.Value != nil {
			s.Values = append(s.Values, *s.Value)
		}
		for _, p := range s.Values {
			key := answer.Data.ResultType + s.Metric.String()
			result[key] = append(result[key], float64(p.Timestamp%1e8), float64(p.Value))
		}
	}
	return result
}
