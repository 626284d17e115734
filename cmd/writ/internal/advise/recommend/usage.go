package recommend

import (
	"context"
	"fmt"
	"math"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// maxSteps bounds the steps of one query, since a server holds each for every pod.
const maxSteps = int(day / interval)

// queries reads the series of one workload. After an error it does nothing.
type queries struct {
	Recommender
	subject alerting.Subject
	err     error
}

// readUsage returns a function that looks up a container's usage.
func (r Recommender) readUsage(ctx context.Context, k object.Key) (func(container string) usage, error) {
	q := &queries{Recommender: r, subject: alerting.Subject{Namespace: k.Namespace, Workload: api.WorkloadReference{Kind: k.Kind, Name: k.Name}, Kubernetes: r.Kubernetes}}
	isBatch, slope := k.Kind == api.Job.Kind || k.Kind == api.CronJob.Kind, "rate"
	if isBatch { // rate would spread a short run over the whole interval
		slope = "deriv"
	}
	const cpuTime, workingSet = alerting.MetricCPU, alerting.MetricMemory
	memory := q.read(ctx, "max_over_time("+workingSet+"[5m])", window, interval)
	cpu := q.read(ctx, slope+"("+cpuTime+"[5m])", window, interval)
	kills := q.read(ctx, formatKillQuery(), window, time.Hour)
	pods := q.read(ctx, "count by (container) (count by (pod, container) ("+workingSet+"))", interval, interval)
	// A start shows as a new series, or as CPU time of which most was used in one hour.
	added := q.read(ctx, "count_over_time("+workingSet+"[1h]) unless count_over_time("+workingSet+"[1h] offset 1h)", window, time.Hour)
	young := q.read(ctx, "2 * min_over_time("+cpuTime+"[1h]) < max_over_time("+cpuTime+"[1h])", window, time.Hour)
	var statuses map[string][]sample
	if r.Kubernetes {
		statuses = q.read(ctx, "count_over_time("+alerting.MetricRestarts+"[1h]) or count_over_time("+renameForInit(alerting.MetricRestarts)+"[1h])", window, time.Hour)
	}
	return func(name string) usage {
		u := usage{
			memory: memory[name], cpu: cpu[name], kills: kills[name], pods: max(int(findPeak(pods[name])), 1),
			isBatch: isBatch, hasStart: len(young[name]) > 0, hidesKills: r.Kubernetes && len(statuses[name]) == 0,
		}
		for _, s := range added[name] { // the first may only be where the history begins
			u.hasStart = u.hasStart || len(u.memory) > 0 && s.at.Sub(u.memory[0].at) >= time.Hour
		}
		return u
	}, q.err
}

// formatKillQuery selects the memory limit of OOM-killed containers, or else 0. It joins
// hour by hour, because a StatefulSet's pod keeps its name when its limit changes.
func formatKillQuery() string {
	combine := func(operator, selector string, metrics ...string) string {
		var parts []string
		for _, m := range metrics {
			for _, name := range []string{m, renameForInit(m)} {
				parts = append(parts, operator+"_over_time("+name+selector+"[1h])")
			}
		}
		return operator + " by (pod, container) (" + strings.Join(parts, " or ") + ")"
	}
	// kube-state-metrics has the second for a container that is not restarted.
	killed := "(" + combine("max", `{reason="OOMKilled"}`, alerting.MetricTerminated, "kube_pod_container_status_terminated_reason") + " > 0)"
	return killed + " * " + combine("min", `{resource="memory"}`, alerting.MetricLimits) + " or " + killed + " * 0"
}

// renameForInit returns the name that kube-state-metrics uses for init containers and sidecars.
func renameForInit(metric string) string {
	return strings.Replace(metric, "_container_", "_init_container_", 1)
}

// read evaluates an expression at each step of a span that ends now, and returns the
// maximum over the pods, by container.
func (q *queries) read(ctx context.Context, expr string, span, step time.Duration) map[string][]sample {
	if q.err == nil {
		expr, q.err = q.subject.Scope("max by (container) (" + expr + ")")
	}
	samples := map[string][]sample{}
	for start := q.Now.Add(step - span); !start.After(q.Now) && q.err == nil; start = start.Add(time.Duration(maxSteps) * step) {
		end := min(start.Add(time.Duration(maxSteps-1)*step).Unix(), q.Now.Unix())
		var data struct{ Result model.Matrix }
		q.err = q.query(ctx, "query_range", url.Values{"query": {expr}, "start": {fmt.Sprint(start.Unix())}, "end": {fmt.Sprint(end)}, "step": {fmt.Sprint(step.Seconds())}}, &data)
		for _, series := range data.Result {
			for _, pair := range series.Values {
				if name, value := string(series.Metric["container"]), float64(pair.Value); !math.IsNaN(value) && !math.IsInf(value, 0) {
					samples[name] = append(samples[name], sample{time.Unix(pair.Timestamp.Unix(), 0), value})
				}
			}
		}
	}
	return samples
}

// query treats a warning as an error, because a partial answer may lack the peak.
func (r Recommender) query(ctx context.Context, path string, query url.Values, data any) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	warnings, err := r.Client.QueryPrometheusServer(ctx, r.Prometheus, path, query, data)
	if err == nil && len(warnings) > 0 {
		return fmt.Errorf("the answer may be incomplete: %s", strings.Join(warnings, "; "))
	}
	return err
}
