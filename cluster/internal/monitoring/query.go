package monitoring

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/series"
	"github.com/writ-dev/writ/cluster/rbac"
)

// Limits of queries.
const (
	maxQueryBytes  = 4096
	maxQuerySeries = 30_000
	maxQueryPoints = 11_000
	queryTimeout   = 10 * time.Second
)

// Caller is the user of a request.
type Caller struct {
	Name string
	// Authorize returns nil if the user may see a namespace. "" stands for the cluster's
	// own series and alerts.
	Authorize func(namespace string) error
}

// listPermitted returns the tenants that a caller may see by namespace, or else a refusal.
func (s *Service) listPermitted(c Caller) (map[string]string, error) {
	tenants := listNamespaces(s.o.State.View())
	refusal := c.Authorize("")
	if refusal != nil {
		if maps.DeleteFunc(tenants, func(name, _ string) bool { return c.Authorize(name) != nil }); len(tenants) == 0 {
			return nil, refusal
		}
	}
	return tenants, nil
}

// queryError is an error in the terms of Prometheus' API.
type queryError struct {
	error
	status int
	kind   string
}

func newBadData(format string, args ...any) error {
	return queryError{fmt.Errorf(format, args...), http.StatusBadRequest, "bad_data"}
}

type envelope[T any] struct {
	Status    string   `json:"status"`
	Data      T        `json:"data,omitzero"`
	ErrorType string   `json:"errorType,omitempty"`
	Error     string   `json:"error,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
}

type queryResult struct {
	ResultType parser.ValueType `json:"resultType"`
	Result     parser.Value     `json:"result"`
}

// query is one request of Prometheus' API.
type query struct {
	*http.Request
	w      http.ResponseWriter
	caller Caller
	view   series.View
}

// ServeQuery serves the paths below api.PathPrometheus. It returns no error, since it
// writes them in Prometheus' format.
func (s *Service) ServeQuery(w http.ResponseWriter, r *http.Request, c Caller) error {
	w.Header().Set("Content-Type", "application/json")
	if err := s.answerQuery(&query{Request: r, w: w, caller: c}); err != nil {
		failure, ok := errors.AsType[queryError](err)
		if !ok {
			failure = queryError{err, http.StatusUnprocessableEntity, "execution"}
		}
		w.WriteHeader(failure.status)
		_ = json.NewEncoder(w).Encode(envelope[struct{}]{Status: "error", ErrorType: failure.kind, Error: err.Error()}) // the reader is gone
	}
	return nil
}

func (s *Service) answerQuery(q *query) error {
	permitted, err := s.listPermitted(q.caller)
	if err != nil {
		return queryError{err, http.StatusForbidden, "forbidden"}
	}
	q.view = series.View{Store: s.store, Tenants: slices.Collect(maps.Values(permitted)), MaxSeries: maxQuerySeries}
	if err := q.ParseForm(); err != nil {
		return newBadData("%w", err)
	} else if len(q.Form.Get("query"))+len(strings.Join(q.Form["match[]"], "")) > maxQueryBytes {
		return newBadData("the query is over %d bytes", maxQueryBytes)
	}
	flow := q.caller.Name
	if namespace, _, ok := rbac.SplitAccount(flow); ok { // a tenant can create many
		flow = "namespace " + namespace
	}
	release, err := s.queries.Acquire(q.Context(), flow)
	if err != nil {
		return queryError{err, http.StatusTooManyRequests, "unavailable"}
	}
	defer release()
	_ = http.NewResponseController(q.w).SetWriteDeadline(time.Now().Add(2 * queryTimeout)) // a slow reader holds the seat
	ctx, cancel := context.WithTimeout(q.Context(), queryTimeout)
	defer cancel()
	switch path := strings.TrimPrefix(q.URL.Path, api.PathPrometheus+"/api/v1/"); {
	case path == "query" || path == "query_range":
		return q.evaluate(ctx, s.queryEngine, path == "query_range")
	case path == "rules":
		return sendData(q.w, s.listRules(permitted), nil)
	case path == "series" || path == "labels" || strings.HasPrefix(path, "label/") && strings.HasSuffix(path, "/values"):
		return q.listMetadata(ctx, path)
	}
	return queryError{errors.New("below /api/v1/, Writ serves query, query_range, rules, series, labels and label/NAME/values"), http.StatusNotFound, "not_found"}
}

func (q *query) evaluate(ctx context.Context, engine *promql.Engine, isRange bool) error {
	text := q.FormValue("query")
	tree, err := alerting.NewParser().ParseExpr(text)
	if err != nil {
		return newBadData("invalid parameter \"query\": %w", err)
	}
	if err := q.authorizeSelectors(parser.ExtractSelectors(tree)); err != nil {
		return err
	}
	prepared, err := q.prepare(ctx, engine, text, isRange)
	if err != nil {
		return newBadData("%w", err)
	}
	defer prepared.Close()
	times := prepared.Statement().(*parser.EvalStmt)
	span := times.End.Sub(times.Start)
	if err := alerting.CheckCost(tree, span, 1+int(span/max(times.Interval, 1))); err != nil {
		return newBadData("%w", err)
	}
	result := prepared.Exec(ctx)
	switch {
	case ctx.Err() != nil:
		return queryError{fmt.Errorf("the query took over %s", queryTimeout), http.StatusServiceUnavailable, "timeout"}
	case errors.As(result.Err, new(promql.ErrTooManySamples)):
		return fmt.Errorf("the query needs over %d samples at once; use a larger step, or aggregate", alerting.MaxQuerySamples)
	case result.Err != nil:
		return result.Err
	}
	if v, ok := result.Value.(promql.Vector); ok && v == nil { // JSON would be null
		result.Value = promql.Vector{}
	} else if m, ok := result.Value.(promql.Matrix); ok && m == nil {
		result.Value = promql.Matrix{}
	}
	warnings, _ := result.Warnings.AsStrings(text, 10, 1)
	return sendData(q.w, queryResult{result.Value.Type(), result.Value}, warnings)
}

func (q *query) prepare(ctx context.Context, engine *promql.Engine, text string, isRange bool) (promql.Query, error) {
	if !isRange {
		at, err := q.readTime("time", time.Now())
		if err != nil {
			return nil, err
		}
		return engine.NewInstantQuery(ctx, q.view, nil, text, at)
	}
	start, startErr := q.readTime("start", time.Time{})
	end, endErr := q.readTime("end", time.Time{})
	step, err := model.ParseDuration(q.FormValue("step"))
	if seconds, numberErr := strconv.ParseFloat(q.FormValue("step"), 64); numberErr == nil && seconds < 1e9 {
		step, err = model.Duration(seconds*float64(time.Second)), nil
	}
	switch {
	case startErr != nil || endErr != nil:
		return nil, cmp.Or(startErr, endErr)
	case err != nil || time.Duration(step) < time.Millisecond:
		return nil, errors.New(`invalid parameter "step": use a positive duration, such as 15s`)
	case end.Before(start) || end.Sub(start)/time.Duration(step) > maxQueryPoints:
		return nil, fmt.Errorf("end must be from 0 to %d steps after start", maxQueryPoints)
	}
	return engine.NewRangeQuery(ctx, q.view, nil, text, start, end, time.Duration(step))
}

// readTime reads Unix seconds or RFC 3339. Without a default, the parameter is required.
func (q *query) readTime(name string, fallback time.Time) (time.Time, error) {
	text := q.FormValue(name)
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds >= 0 && seconds < 4e9 {
		return time.UnixMilli(int64(math.Round(seconds * 1000))), nil
	} else if t, err := time.Parse(time.RFC3339Nano, text); err == nil && t.Unix() >= 0 && t.Unix() < 4e9 {
		return t, nil
	} else if text == "" && !fallback.IsZero() {
		return fallback, nil
	}
	return time.Time{}, newBadData("invalid parameter %q: use Unix seconds or RFC 3339", name)
}

// authorizeSelectors refuses a selector that names a forbidden namespace. The view would
// hide its series anyway, but an empty result would look like an answer.
func (q *query) authorizeSelectors(selectors [][]*labels.Matcher) error {
	for _, m := range slices.Concat(selectors...) {
		if m.Name == alerting.LabelNamespace && m.Type == labels.MatchEqual {
			if err := q.caller.Authorize(m.Value); err != nil {
				return queryError{err, http.StatusForbidden, "forbidden"}
			}
		}
	}
	return nil
}

func sendData[T any](w http.ResponseWriter, data T, warnings []string) error {
	_ = json.NewEncoder(w).Encode(envelope[T]{Status: "success", Data: data, Warnings: warnings}) // the reader is gone
	return nil
}
