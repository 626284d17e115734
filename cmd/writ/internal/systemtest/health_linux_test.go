package systemtest

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/internal/testenv"
)

// healthFault is a row of testdata/health/faults.yaml.
type healthFault struct {
	// Code is that of the problem, and Alert the alert's name if it is another.
	Code, Alert string
	// Subject is the problem's, and Text is a part of its cause or remedy.
	Subject, Text string
	// Cause and Repair are steps for healthLab.runSteps.
	Cause, Repair []string
}

// readHealthFaults returns, for each cluster, its groups of simultaneous faults.
func readHealthFaults(t *testing.T) (table map[string][][]healthFault) {
	text, err := os.ReadFile("testdata/health/faults.yaml")
	must(t, err)
	must(t, yaml.UnmarshalStrict(text, &table))
	return table
}

func TestEveryHealthCheckHasAFault(t *testing.T) {
	caused := map[string]bool{}
	for _, groups := range readHealthFaults(t) {
		for _, fault := range slices.Concat(groups...) {
			caused[fault.Code] = true
		}
	}

	for _, check := range health.ListChecks() {
		if !caused[check.Code] {
			t.Errorf("faults.yaml has no row for %s", check.Code)
		}
	}
}

// TestHealthFaults causes each fault, sees it in writ status, on the page, in the series
// and at an Alertmanager, and sees it clear. Only 'make health' runs the slow clusters.
func TestHealthFaults(t *testing.T) {
	t.Parallel()
	for name, groups := range readHealthFaults(t) {
		t.Run(name, func(t *testing.T) {
			if name == "quick" {
				testenv.RequireSuite(t, "system", "health")
			} else {
				testenv.RequireSuite(t, "health")
			}
			t.Parallel()
			if !enterContainerdLab(t) {
				return
			}

			l := startHealthLab(t)
			for _, group := range groups {
				l.runFaults(group)
			}
		})
	}
}

func TestHealthyRolloutsRaiseNoAlert(t *testing.T) {
	testenv.RequireSuite(t, "health")
	t.Parallel()
	if !enterContainerdLab(t) {
		return
	}

	l := startHealthLab(t)
	l.runSteps([]string{`cp -r "$FILES/rollout" app && writ apply app --yes`})
	l.await("^200$", "curl -s -o /dev/null -w %{http_code} "+l.nodes["n1"].address+"/name")
	l.runSteps([]string{"@request n1"})

	for i := range 30 {
		l.runSteps([]string{fmt.Sprintf(`sed -i 's/VERSION: .*/VERSION: "%d"/' app/app.cue && writ apply app --yes`, i)})
		l.run("writ status --strict")
	}

	l.await(`"31"`, `kubectl get deployment web -o jsonpath={.metadata.annotations}`)
	l.awaitSeries(`sum(writ_ingress_requests_total{code="2xx"}) > 100`)
	l.awaitHealthy()
	if received := l.await(`alertmanager_alerts_received_total\{status="firing",version="v2"\} (\d+)`, "curl -s "+alertmanagerAddress+"/metrics"); received != "0" {
		t.Errorf("the Alertmanager has received %s alerts:\n%s", received, l.run("kubectl get events -A --field-selector reason=AlertFiring"))
	}
}

func (l *healthLab) runFaults(group []healthFault) {
	for _, fault := range group {
		l.runSteps(fault.Cause)
	}

	hasQuorum := !slices.ContainsFunc(group, func(f healthFault) bool { return f.Code == health.NoQuorum })
	for _, fault := range group {
		l.awaitAlert(fault)
		l.awaitProblem(fault)
		if fault.Alert == "" && hasQuorum {
			l.awaitSeries(fmt.Sprintf("writ_check_failing{check=%q, subject=%q} and on (check) writ_check_problems > 0", fault.Code, fault.Subject))
		}
		l.t.Logf("%s: saw %s", time.Now().Format(time.TimeOnly), fault.Code)
	}

	for _, fault := range slices.Backward(group) {
		l.runSteps(fault.Repair)
	}
	l.awaitHealthy()
}

// poll repeats an observation until it holds. A pod counts as pending after five minutes.
func (l *healthLab) poll(want string, observe func() (seen string, holds bool)) {
	l.t.Helper()
	for start := time.Now(); ; time.Sleep(time.Second) {
		seen, holds := observe()
		if holds {
			return
		}
		if time.Since(start) > 6*time.Minute {
			status, _ := l.try(machine{}, "writ", "status")
			l.t.Fatalf("want %s, got:\n%s\n%s", want, seen, status)
		}
	}
}

func readURL(address string) string {
	response, err := (&http.Client{Timeout: time.Minute}).Get(address)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()

	body, _ := io.ReadAll(response.Body)
	return string(body)
}

func (l *healthLab) awaitAlert(f healthFault) {
	filters := []string{"alertname=" + f.Alert}
	if f.Alert == "" {
		filters = []string{"alertname=" + f.Code, fmt.Sprintf("subject=%q", f.Subject)}
	}

	l.poll(fmt.Sprint("the alert ", filters), func() (string, bool) {
		alerts := readURL("http://" + alertmanagerAddress + "/api/v2/alerts?" + url.Values{"filter": filters}.Encode())
		return alerts, strings.Contains(alerts, `"state":"active"`) && strings.Contains(alerts, f.Text)
	})
}

func (l *healthLab) awaitProblem(f healthFault) {
	l.poll(f.Code+" in writ status", func() (string, bool) {
		out, failure := l.newCommand(l.t.Context(), machine{}, []string{"writ", "status", "--strict", "-o", "json"}).Output()
		var report health.Findings
		_ = json.Unmarshal(out, &report) // an empty report does not match
		for _, u := range report.Unchecked {
			report.AddProblem(u.Area, health.CheckUnknown, u.Subject, u.Reason, "")
		}

		isListed := slices.ContainsFunc(report.Problems, func(p health.Problem) bool {
			return p.Code == f.Code && p.Subject == f.Subject && strings.Contains(p.Cause+p.Remedy, f.Text)
		})
		return string(out), isListed && !report.Healthy && failure != nil
	})

	label := strings.Replace(f.Code, health.CheckUnknown, "Not checked", 1)
	l.poll(f.Code+" on the page", func() (string, bool) {
		page := html.UnescapeString(readURL(l.page))
		isListed := slices.ContainsFunc(strings.Split(page, "<tr>"), func(row string) bool {
			return strings.Contains(row, label) && strings.Contains(row, f.Subject) && strings.Contains(row, f.Text)
		})
		return page, isListed && !strings.Contains(page, "is healthy")
	})
}

func (l *healthLab) awaitSeries(expr string) {
	l.await(`"result":\[\{`, "kubectl get --raw /writ/v1/prometheus/api/v1/query?query="+url.QueryEscape(expr))
}

func (l *healthLab) awaitHealthy() {
	l.poll("no alert", func() (string, bool) {
		alerts := readURL("http://" + alertmanagerAddress + "/api/v2/alerts")
		return alerts, strings.TrimSpace(alerts) == "[]"
	})
	l.poll("a healthy status", func() (string, bool) {
		out, err := l.try(machine{}, "writ", "status", "--strict")
		return out, err == nil
	})
	awaitSection(l.t, l.page, "the cluster is healthy")
	l.awaitSeries(fmt.Sprint("count(writ_check_problems == 0) == ", len(health.ListChecks())))
}
