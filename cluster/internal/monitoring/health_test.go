package monitoring

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/health"
)

// healthFixture is a healthy cluster whose server and agents a test can change.
type healthFixture struct {
	*fixture
	isLeader bool
	agents   []api.NodeHealth
}

func newHealthFixture(t *testing.T, webhooks ...string) *healthFixture {
	f := &healthFixture{fixture: newFixture(t, webhooks...), isLeader: true}
	disk := api.DiskSpace{FreeBytes: 1 << 40}
	expiry := f.now.AddDate(5, 0, 0)
	for _, name := range []string{"n1", "n2"} {
		f.setStatus(api.Node, "", name, `conditions: [{type: Ready, status: "True"}]`)
		tunnels := map[string]api.TunnelProbe{"n1": {}, "n2": {}}
		f.agents = append(f.agents, api.NodeHealth{Name: name, Disk: disk, VolumeDisk: disk, CertificateExpires: expiry, Tunnels: tunnels})
	}
	f.create(api.ConfigMap, "kube-system", api.BackupRecordName, fmt.Sprintf(`data: {record.json: '{"objects": %q}'}`, f.now.Format(time.RFC3339)))

	f.o.IsLeader = func() bool { return f.isLeader }
	f.o.Health = &HealthOptions{
		ReadAgents: func(context.Context) ([]api.NodeHealth, error) { return f.agents, nil },
		ReadServers: func(context.Context) health.ServerStatus {
			return health.ServerStatus{Server: "s", Quorum: f.isLeader, CAExpires: expiry, Answered: f.now}
		},
	}
	return f
}

func (f *healthFixture) expectVerdict(isHealthy bool, text string) {
	f.t.Helper()
	w := httptest.NewRecorder()
	f.check(f.ServeHealth(w, httptest.NewRequest(http.MethodGet, api.PathHealth, nil)))

	var report health.Report
	f.check(json.Unmarshal(w.Body.Bytes(), &report))
	if report.Healthy != isHealthy || !strings.Contains(w.Body.String(), text) {
		f.t.Errorf("got %+v, want healthy: %t, with %q", report.Findings, isHealthy, text)
	}
}

func TestAlertOfCheckEndsOnlyWithEvidence(t *testing.T) {
	f := newHealthFixture(t)
	const count = `writ_check_problems{check="RuntimeDown"}`
	f.runRounds(1)
	f.expectAlerts("")
	f.expectQuery("", count, "0")

	f.agents[0].RuntimeError = "refused"
	f.agents[1].Tunnels["n1"] = api.TunnelProbe{Unanswered: true}
	f.runRounds(3)
	f.expectAlerts("", "RuntimeDown  firing", "TunnelDown  firing")
	f.expectAlerts("a")
	f.expectQuery("", count, "1")

	f.agents[0].Error = "no answer"
	f.runRounds(1)
	f.expectAlerts("", "AgentUnreachable  pending", "RuntimeDown  firing", "TunnelDown  firing")
	f.expectQuery("", count, "")
	f.expectVerdict(false, "critical alert RuntimeDown")

	f.runRounds(8)
	f.setStatus(api.Node, "", "n1", `conditions: [{type: Ready, status: Unknown}]`)
	f.runRounds(1)
	f.expectAlerts("", "AgentUnreachable  firing", "NodeNotReady  pending", "RuntimeDown  firing", "TunnelDown  firing")

	f.setStatus(api.Node, "", "n1", `conditions: [{type: Ready, status: "True"}]`)
	f.agents[0].Error = ""
	f.agents[0].RuntimeError = ""
	f.agents[1].Tunnels["n1"] = api.TunnelProbe{}
	f.expectVerdict(true, "") // before the next round
	f.runRounds(1)
	f.expectAlerts("")
}

func TestChecksOfWorkloadsBelongToTheirNamespace(t *testing.T) {
	f := newHealthFixture(t)
	for name, alerts := range map[string]string{"web": "", "quiet": "ImagePull: {disabled: true}"} {
		f.addPod("a", name, alerts)
		f.setContainer("a", name, "state: {waiting: {reason: ErrImagePull}}")
	}
	f.addPod("a", "crash", "")
	f.setContainer("a", "crash", "restartCount: 3, state: {waiting: {reason: CrashLoopBackOff}}")

	f.runRounds(9)
	f.expectAlerts("a", "CrashLoop Pod/crash firing", "ImagePull Pod/web firing")
	f.expectQuery("a", `count(writ_check_failing)`, "3")
	f.expectAlerts("b")
	f.expectQuery("b", `{__name__=~"writ_check_.*"}`, "")
}

func TestHealthIsUnknownWithoutRecentEvaluation(t *testing.T) {
	f := newHealthFixture(t)
	f.expectVerdict(true, "")

	f.addPod("a", "web", `Bad: {expr: bad, severity: critical}`)
	f.expectVerdict(false, "since it started")
	f.runRounds(1)
	f.expectVerdict(true, "")

	f.lastRound.Store(new(time.Now().Add(-time.Hour)))
	f.expectVerdict(false, "has not evaluated them for 1h")
}

func TestIngressErrors(t *testing.T) {
	f := newHealthFixture(t)
	ingress := f.create(api.Ingress, "a", "front", `spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}`)
	f.create(api.Service, "a", "web", `spec: {ports: [{port: 80}]}`)
	count := api.RequestCount{IngressUID: ingress.Meta().UID, Service: "web"}
	serve := func(rounds int, good, bad uint64) {
		for range rounds {
			count.Responses[1] += good
			count.Responses[4] += bad
			f.reports["n1"] = api.MetricsReport{Requests: []api.RequestCount{count}}
			f.runRounds(1)
		}
	}

	serve(20, 99, 1)
	f.expectAlerts("a")
	serve(8, 67, 33)
	f.expectAlerts("a", "IngressErrors  firing")
	serve(8, 100, 0)
	f.expectAlerts("a")
}

func TestHeartbeatAndQuorum(t *testing.T) {
	var got []string
	isHookDown := false
	outside := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m webhookMessage
		switch {
		case r.URL.Path == "/beat":
			got = append(got, "beat")
		case isHookDown || json.NewDecoder(r.Body).Decode(&m) != nil:
			w.WriteHeader(http.StatusBadGateway)
		}
		for _, a := range m.Alerts {
			got = append(got, a.Labels["alertname"]+" "+a.Status)
		}
	}))
	defer outside.Close()

	f := newHealthFixture(t, outside.URL)
	f.o.Heartbeats = []string{outside.URL + "/beat"}
	f.open(f.o)
	expectSent := func(want ...string) {
		t.Helper()
		got = nil
		f.runRounds(3)
		for _, r := range f.receivers {
			f.sendAlerts(t.Context(), r)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expectSent("beat")

	f.isLeader = false
	expectSent("NoQuorum firing")
	expectSent()

	f.isLeader = true
	isHookDown = true
	expectSent()
	f.runRounds(1)
	f.expectVerdict(false, "DeliveryFailed")

	isHookDown = false
	expectSent("DeliveryFailed firing", "NoQuorum resolved", "beat")
}

func TestReconnectedServerSendsNoOutdatedNoQuorum(t *testing.T) {
	isSent := false
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { isSent = true }))
	defer hook.Close()

	f := newHealthFixture(t, hook.URL)
	f.isLeader = false
	servers := health.ServerStatus{Server: "s", Voters: 3, ReachableVoters: 1}
	f.o.Health.ReadServers = func(context.Context) health.ServerStatus { return servers }
	expectSent := func(when string, want bool) {
		t.Helper()
		isSent = false
		f.sendAlerts(t.Context(), f.receivers[0])
		if isSent != want {
			t.Errorf("%s: sent is %t, want %t", when, isSent, want)
		}
	}

	// The alert fires while the server is cut off, also from the receiver.
	f.runRounds(3)
	servers.ReachableVoters = 3
	servers.Quorum = true
	expectSent("reconnected since the round", false)

	servers.Quorum = false
	f.runRounds(1)
	expectSent("reconnected, before the leader's first message", false)

	f.runRounds(2)
	expectSent("the majority elects no leader", true)
}
