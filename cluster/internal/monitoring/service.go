// Package monitoring records metrics, runs the health checks, evaluates alerts and serves all three.
//
// Every server does all of this by itself, so a new leader has the same history and
// alerts. Only the leader writes Events and sends alerts, except that each server
// reports its own lack of a quorum.
//
// Namespaces are kept apart: each has its own limits and its own goroutine in a round,
// and its series belong to its UID, so that a recreated one inherits nothing.
package monitoring

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/promql"
	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/internal/series"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/fair"
	"github.com/writ-dev/writ/internal/sleep"
)

const (
	// clusterTenant owns the series and alerts that are in no namespace.
	clusterTenant = "cluster"
	nodeTimeout   = 3 * time.Second
)

// Nodes reaches the agents.
type Nodes interface {
	ReadMetrics(ctx context.Context, node string) (api.MetricsReport, error)
	DialPod(ctx context.Context, pod *corev1.Pod, port int32) (net.Conn, error)
}

// Options configure a Service. Interval, Health and the URLs may be zero.
type Options struct {
	Store    series.Options
	Interval time.Duration
	State    *store.Store
	Nodes    Nodes
	// Env writes Events and logs.
	Env                                 controller.Env
	IsLeader                            func() bool
	Alertmanagers, Webhooks, Heartbeats []string
	// Health turns on the health checks.
	Health *HealthOptions
}

// Service is the monitoring of one server.
type Service struct {
	o                       Options
	store                   *series.Store
	scraper                 *scraper
	alerts                  *alertTable
	receivers               []*receiver
	ruleEngine, queryEngine *promql.Engine
	// evaluations are granted in order, so that namespaces take turns rule by rule.
	evaluations *semaphore.Weighted
	queries     *fair.Limiter
	events      eventLog
	// majorityRounds counts the consecutive rounds in which this server reached most voters.
	majorityRounds atomic.Int64
	// rules has the declared rules of the last round, by tenant.
	rules atomic.Pointer[map[string][]alerting.RuleStatus]
	// expressions has those of the declared rules of the last round, by tenant and rule key.
	// Only rounds use it.
	expressions map[string]map[string]string
	// lastRound is when the last round ended, or else when the Service was opened.
	lastRound atomic.Pointer[time.Time]
}

// Open reads the history and alerts of earlier runs.
func Open(o Options) (*Service, error) {
	o.Interval, o.Env = cmp.Or(o.Interval, alerting.Interval), o.Env.WithDefaults()
	history, err := series.Open(o.Store)
	if err != nil {
		return nil, fmt.Errorf("%w; remove that directory to start without the history", err)
	}
	s := &Service{
		o: o, store: history, scraper: newScraper(o.Nodes), alerts: loadAlerts(o.Store.Dir, o.Env.Logger), receivers: newReceivers(o),
		ruleEngine: alerting.NewEngine(ruleBudget), queryEngine: alerting.NewEngine(queryTimeout),
		evaluations: semaphore.NewWeighted(2),
		queries:     fair.New(fair.Options{Seats: 2, PerFlow: 1, Queue: 256, Wait: 2 * queryTimeout}),
	}
	s.lastRound.Store(new(time.Now()))
	return s, nil
}

// Run records and evaluates until ctx ends, and returns nil.
func (s *Service) Run(ctx context.Context) error {
	var senders sync.WaitGroup
	defer senders.Wait()
	for _, r := range s.receivers {
		senders.Go(func() { s.deliver(ctx, r) })
	}
	// Evenly spaced times compress best. The first round waits for the agents to start.
	for at := time.Now().Add(s.o.Interval / 2); ; at = time.Now() {
		at = at.Truncate(s.o.Interval).Add(s.o.Interval)
		if !sleep.For(ctx, time.Until(at)) {
			return nil
		}
		s.runRound(ctx, at.UTC())
	}
}

// Close follows Run and the last request.
func (s *Service) Close() {
	s.scraper.client.CloseIdleConnections()
	if err := s.store.Close(); err != nil {
		s.o.Env.Logger.Warn("close the metrics store", "error", err)
	}
}

// round is one recording and evaluation.
type round struct {
	*Service
	at    time.Time
	state store.Snapshot
	// tenants are by namespace; the cluster's has the name "".
	tenants map[string]*tenant
	// silentNodes are those whose agents did not report metrics.
	silentNodes map[string]bool
	// health is the result of checks.
	health health.Report
	checks []health.Check
}

// tenant is one namespace in a round.
type tenant struct {
	name, uid string
	builtin   []series.Sample
	pods      []workloadPod
	monitors  []*api.Monitor
	rules     []alerting.RuleStatus
	// expressions has those of the declared rules, by rule key.
	expressions map[string]string
	// defaults has the results of the default rules, by rule.
	defaults map[string][]api.Alert
	// unscraped are the pods whose scrape failed.
	unscraped []workloadPod
	// failing has what the health checks found, by code.
	failing map[string][]health.Problem
	// problems are alerts about the monitoring itself.
	problems []api.Alert
}

// workloadPod is a pod with the workload that it acts for.
type workloadPod struct {
	*corev1.Pod
	workload api.WorkloadReference
}

func (s *Service) runRound(ctx context.Context, at time.Time) {
	r := &round{Service: s, at: at, state: s.o.State.View(), silentNodes: map[string]bool{}}
	r.listTenants()

	var checking sync.WaitGroup
	if s.o.Health != nil {
		r.checks = health.ListChecks()
		checking.Go(func() { r.health = s.checkHealth(ctx, nil) })
	}
	r.collectBuiltins(r.readNodes(ctx))
	checking.Wait()
	if ctx.Err() != nil { // the nodes did not fail
		return
	}

	r.countMajorityRounds()
	r.collectChecks()
	for _, t := range r.tenants {
		r.record(t, false, t.builtin)
	}
	r.evaluateDefaults(ctx)
	r.checkOwnHealth()
	var all sync.WaitGroup
	for _, t := range r.tenants {
		all.Go(func() {
			if samples := r.scrapeTenant(ctx, t); ctx.Err() == nil {
				r.record(t, true, samples)
				r.evaluateTenant(ctx, t)
			}
		})
	}
	all.Wait()
	if ctx.Err() == nil {
		r.publishRules()
	}
	r.resolveDeleted()
	s.alerts.save()
	s.lastRound.Store(new(time.Now()))
	for _, receiver := range s.receivers {
		receiver.wake()
	}
}

func (r *round) listTenants() {
	r.tenants = map[string]*tenant{}
	for name, uid := range listNamespaces(r.state) {
		r.tenants[name] = &tenant{name: name, uid: uid, defaults: map[string][]api.Alert{}, failing: map[string][]health.Problem{}}
	}
	for o := range r.state.List("", api.Pod.Kind, "") {
		pod, err := api.Decode[corev1.Pod](o)
		if w, ok := access.WorkloadOf(r.state, o); ok && err == nil && r.tenants[o.Namespace()] != nil {
			t := r.tenants[o.Namespace()]
			t.pods = append(t.pods, workloadPod{pod, api.WorkloadReference{Kind: w.Kind, Name: w.Name}})
		}
	}
	for _, m := range listTyped[api.Monitor](r.state, api.MonitorKind, "") {
		if t := r.tenants[m.Namespace]; t != nil {
			t.monitors = append(t.monitors, m)
		}
	}
}

// listNamespaces returns the tenant of each namespace, and under "" that of the cluster.
func listNamespaces(state store.Snapshot) map[string]string {
	tenants := map[string]string{"": clusterTenant}
	for o := range state.List("", api.Namespace.Kind, "") {
		tenants[o.Name()] = o.Meta().UID
	}
	return tenants
}

func hasAny(state store.Snapshot, k api.Kind) bool {
	for range state.List(k.Group, k.Kind, "") {
		return true
	}
	return false
}

func listTyped[T any](state store.Snapshot, k api.Kind, namespace string) (list []*T) {
	for o := range state.List(k.Group, k.Kind, namespace) {
		if v, err := api.Decode[T](o); err == nil { // admission has decoded it before
			list = append(list, v)
		}
	}
	return list
}

func (r *round) record(t *tenant, declared bool, samples []series.Sample) {
	if dropped := r.store.Append(series.Group{Tenant: t.uid, Declared: declared}, r.at, samples); len(dropped) > 0 {
		t.addProblem(alertSeriesDropped, map[string]string{"metrics": map[bool]string{true: "declared", false: "built-in"}[declared]},
			fmt.Sprintf("%d series are not recorded, the last of them %.200s: in two hours a namespace may have %d, and all applications %d; remove labels that have many values",
				len(dropped), dropped[len(dropped)-1], series.MaxGroupSeries, series.MaxDeclaredSeries))
	}
}

func (t *tenant) addProblem(name string, labels map[string]string, summary string) {
	if t.name != "" {
		labels[alerting.LabelNamespace] = t.name
	}
	a := alerting.Rule{Name: name, Labels: map[string]string{alerting.LabelSeverity: alerting.Warning}}.NewAlert(labels, 1)
	a.Summary = alerting.CleanText(summary)
	t.problems = append(t.problems, a)
}

func (r *round) checkOwnHealth() {
	if err := r.store.Err(); err != nil {
		r.tenants[""].addProblem(alertHistoryNotSaved, map[string]string{}, "the history of metrics is incomplete: "+err.Error())
	}
	for _, receiver := range r.receivers {
		if failure := receiver.failure.Load(); failure != nil {
			r.tenants[""].addProblem(alertDeliveryFailed, map[string]string{"receiver": receiver.name}, receiver.describeFailure(*failure))
		}
	}
}
