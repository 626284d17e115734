package monitoring

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/internal/series"
)

// Requests are counted over countedIntervals, so that a quiet site has enough of them.
// A route has recovered when none has failed for recoveryIntervals.
const (
	countedIntervals  = 20
	recoveryIntervals = 8
)

// readRouteErrors counts the requests of the Ingress routes that have failed lately.
func (s *Service) readRouteErrors(ctx context.Context, now time.Time) ([]health.RouteErrors, error) {
	state := s.o.State.View()
	if !hasAny(state, api.Ingress) {
		return nil, nil
	}

	view := series.View{Store: s.store, Tenants: slices.Collect(maps.Values(listNamespaces(state)))}
	period := countedIntervals * s.o.Interval
	const isError = `code="5xx"`
	hasFailedLately := formatRequestCount(isError, recoveryIntervals*s.o.Interval) + " > 0"
	failed, err := s.queryByLabels(ctx, view, formatRequestCount(isError, period)+" and "+hasFailedLately, now)
	if err != nil || len(failed) == 0 {
		return nil, err
	}

	totals, err := s.queryByLabels(ctx, view, formatRequestCount("", period), now)
	if err != nil {
		return nil, err
	}

	var routes []health.RouteErrors
	for _, id := range slices.Sorted(maps.Keys(failed)) {
		l := failed[id].Metric
		route := health.RouteErrors{
			Namespace: l.Get(alerting.LabelNamespace), Ingress: l.Get("ingress"), Service: l.Get("service"),
			Failed: failed[id].F, Total: totals[id].F, Period: period,
		}
		if l.Has(alerting.LabelWorkload) {
			route.Workload = l.Get(alerting.LabelWorkloadKind) + "/" + l.Get(alerting.LabelWorkload)
		}
		if _, exists := state.Get(api.Ingress.Key(route.Namespace, route.Ingress)); exists {
			routes = append(routes, route)
		}
	}
	return routes, nil
}

func formatRequestCount(matcher string, period time.Duration) string {
	return fmt.Sprintf("sum without (node, code) (increase(%s{%s}[%s]))", alerting.MetricIngressRequests, matcher, model.Duration(period))
}

// queryByLabels returns the result of an instant query, by the text of its labels.
func (s *Service) queryByLabels(ctx context.Context, view series.View, expr string, at time.Time) (map[string]promql.Sample, error) {
	query, err := s.queryEngine.NewInstantQuery(ctx, view, nil, expr, at)
	if err != nil {
		return nil, err
	}
	defer query.Close()

	samples, err := query.Exec(ctx).Vector()
	found := map[string]promql.Sample{}
	for _, sample := range samples {
		found[sample.Metric.String()] = sample
	}
	return found, err
}
