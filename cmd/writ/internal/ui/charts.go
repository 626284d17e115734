package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
)

const chartSteps, maxChartSeries = 240, 8

type chart struct {
	Title, Unit string
	expr        string
	// Data is JSON for page.js. Without it, Note says why.
	Data, Note string
}

// readCharts runs its queries in turn, as the server would.
func (s *server) readCharts(ctx context.Context, r request) (v view, err error) {
	hours, ok := map[string]int64{"": 1, "1h": 1, "6h": 6, "24h": 24, "7d": 7 * 24}[r.query.Get("range")]
	if !ok {
		return v, errors.New("the range must be 1h, 6h, 24h or 7d")
	}
	step, end := hours*3600/chartSteps, time.Now().Unix()
	query := url.Values{"start": {fmt.Sprint(end - chartSteps*step)}, "end": {fmt.Sprint(end)}, "step": {fmt.Sprint(step)}}
	subject := alerting.Subject{Namespace: r.Namespace, Workload: api.WorkloadReference{Kind: r.Kind, Name: r.Name}, Kubernetes: s.Kubernetes}
	own, err := subject.Scope(`{__name__!=""}`)
	if err == nil {
		_, err = s.queryPrometheus(ctx, "label/__name__/values", url.Values{"match[]": {own}, "start": query["start"], "end": query["end"]}, &v.Metrics)
	}
	if err != nil {
		return v, err
	}
	window := step + 45
	if s.Kubernetes { // which may scrape only once a minute
		window = step + 120
	}
	rate := func(selector string) string { return fmt.Sprintf("(rate(%s[%ds]))", selector, window) }
	v.Charts = []chart{
		{Title: "CPU", Unit: "cores", expr: "sum by (pod) " + rate(alerting.MetricCPU)},
		{Title: "Memory", Unit: "bytes", expr: "sum by (pod) (" + alerting.MetricMemory + ")"},
		{Title: "Restarts", expr: "sum by (pod) (" + alerting.MetricRestarts + ")"},
		{Title: "Ingress requests", Unit: "per second", expr: "sum by (code) " + rate(alerting.MetricIngressRequests)},
		{Title: "Traffic per Dependency", Unit: "bytes per second", expr: "sum by (dependency) " + rate(alerting.MetricDependencyBytes)},
		{Title: "Own metrics", Note: "None in this range. Declare them with the field metrics."},
	}
	if v.Metrics = slices.DeleteFunc(v.Metrics, alerting.IsBuiltin); len(v.Metrics) > 0 {
		v.Metric = v.Metrics[max(slices.Index(v.Metrics, r.query.Get("metric")), 0)]
		c := chart{Title: v.Metric, expr: fmt.Sprintf("{__name__=%q}", v.Metric)}
		if slices.Contains([]string{"total", "count", "sum", "bucket"}, v.Metric[strings.LastIndex(v.Metric, "_")+1:]) {
			c.Unit, c.expr = "per second", "sum without (pod, instance, node) "+rate(c.expr)
		}
		v.Charts[len(v.Charts)-1] = c
	}
	for i, c := range v.Charts {
		if c.expr == "" {
			continue
		}
		expr, err := subject.Scope(c.expr)
		if query.Set("query", expr); err == nil {
			err = s.fillChart(ctx, &v.Charts[i], query, end, step)
		}
		if err != nil {
			v.Charts[i].Note = "Unavailable: " + err.Error()
		}
	}
	return v, nil
}

// fillChart sets the columns that uPlot takes, from the first sample on.
func (s *server) fillChart(ctx context.Context, c *chart, query url.Values, end, step int64) error {
	var data struct{ Result model.Matrix }
	warnings, err := s.queryPrometheus(ctx, "query_range", query, &data)
	if err != nil {
		return err
	}
	all := slices.DeleteFunc(data.Result, func(x *model.SampleStream) bool { return len(x.Values) == 0 })
	if c.Note = strings.Join(warnings, "; "); len(all) == 0 {
		c.Note = cmp.Or(c.Note, "No samples in this range.")
		return nil
	} else if len(all) > maxChartSeries {
		slices.SortStableFunc(all, func(a, b *model.SampleStream) int {
			return cmp.Compare(b.Values[len(b.Values)-1].Timestamp, a.Values[len(a.Values)-1].Timestamp)
		})
		c.Note, all = fmt.Sprintf("The latest %d of %d series. %s", maxChartSeries, len(all), c.Note), all[:maxChartSeries]
	}
	var names []string
	columns, first := [][]*float64{make([]*float64, chartSteps+1)}, chartSteps-4
	for i := range columns[0] {
		columns[0][i] = new(float64(end - int64(chartSteps-i)*step))
	}
	for _, x := range all {
		column := make([]*float64, chartSteps+1)
		for _, sample := range x.Values {
			i, value := chartSteps-int(math.Round(float64(end-sample.Timestamp.Unix())/float64(step))), float64(sample.Value)
			if i >= 0 && i <= chartSteps && !math.IsNaN(value) && !math.IsInf(value, 0) {
				column[i], first = &value, min(first, i)
			}
		}
		var name []string
		for _, label := range slices.Sorted(maps.Keys(x.Metric)) {
			if !slices.Contains([]model.LabelName{"__name__", "namespace", "workload", "workload_kind", "node", "instance", "job"}, label) {
				name = append(name, string(x.Metric[label]))
			}
		}
		names, columns = append(names, cmp.Or(strings.Join(name, " "), "all")), append(columns, column)
	}
	for i := range columns {
		columns[i] = columns[i][first:]
	}
	c.Data = `{"names":` + encodeJSON(names) + `,"columns":` + encodeJSON(columns) + "}"
	return nil
}
