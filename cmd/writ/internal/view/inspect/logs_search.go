package inspect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/view/graph"
)

// logsReadAtOnce bounds the logs that a search without the server's help has open.
const logsReadAtOnce = 8

// SearchLogs returns the newest matching lines of a pod or workload, merged by time. On
// Kubernetes, or for a user who may only read the logs of named pods,
// it reads existing pods, and says so in a note. Lines and notes are untrusted text.
func SearchLogs(ctx context.Context, c *client.Client, q api.LogQuery) (api.LogResult, error) {
	pattern, err := q.CompilePattern()
	if err != nil {
		return api.LogResult{}, err
	}
	result, err := c.SearchLogs(ctx, q)
	if !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
		if err == nil && !q.Since.IsZero() && time.Since(q.Since) > api.LogRetention+time.Hour {
			result.Notes = append(result.Notes, api.LogNote{Message: "nodes keep logs for 7 days"})
		}
		return result, err
	}
	reason := "this cluster does not keep the logs of deleted pods"
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok && status.ErrStatus.Details != nil {
		switch status.ErrStatus.Details.Kind {
		case api.Namespace.Resource:
			return result, err
		case api.Pod.Resource:
			reason = "searching deleted pods takes the right to get pods/log of all pods in namespace " + q.Namespace
		}
	}
	found := &api.LogCollector{Query: q}
	found.Note(api.LogNote{Message: "only existing pods were searched: " + reason})
	if err := searchExistingPods(ctx, c, found, pattern); err != nil {
		return api.LogResult{}, fmt.Errorf("%w (%s)", err, reason)
	}
	return found.Result(), nil
}

// searchExistingPods fails only if it can read no container.
func searchExistingPods(ctx context.Context, c *client.Client, found *api.LogCollector, pattern api.LogPattern) error {
	q := found.Query
	pods, err := FindPods(ctx, c, q.Namespace, q.Target())
	if err != nil {
		return err
	}
	sources, err := listLogSources(pods, q.Container, q.InitContainers)
	if err != nil {
		return err
	}
	found.Merge(api.LogResult{Containers: len(sources)})
	errs := make([]error, len(sources))
	var g errgroup.Group
	g.SetLimit(logsReadAtOnce)
	for i, source := range sources {
		o := client.LogOptions{Since: q.Since, Timestamps: true}
		if q.Tail > 0 && q.Grep == "" {
			o.TailLines = new(int64(q.Tail))
		}
		g.Go(func() error {
			errs[i] = readLogLines(ctx, c, source, o, func(line []byte) error {
				stamp, text, _ := bytes.Cut(line, []byte{' '})
				at, err := time.Parse(time.RFC3339, string(stamp))
				if err != nil { // a kubelet reports its own failures in the log
					return fmt.Errorf("line without a timestamp: %.200q", line)
				}
				if pattern.Match(text) {
					found.Add(api.LogLine{LogSource: source, Time: at, Text: text})
				}
				return nil
			})
			if errs[i] != nil {
				found.Note(api.NoteMissingLogs(time.Time{}, "read log of %s/%s: %v", source.Pod, source.Container, errs[i]))
			}
			return nil
		})
	}
	_ = g.Wait() // errs says what failed
	if !slices.Contains(errs, nil) && len(found.Result().Lines) == 0 {
		return errs[0]
	}
	return nil
}

// listDependencyQueries returns q for each workload that its target depends on, directly
// or not, and notes about those that are unknown.
func listDependencyQueries(ctx context.Context, c *client.Client, q api.LogQuery) (queries []api.LogQuery, notes []api.LogNote) {
	from := q.Namespace + "/" + q.Target()
	var g *graph.Graph
	model, err := ReadGraph(ctx, c, q.Namespace)
	if err == nil {
		g, err = model.Select(graph.Query{From: from, Namespace: q.Namespace})
	}
	if err != nil {
		return nil, []api.LogNote{api.NoteMissingLogs(time.Time{}, "the dependencies of %s are unknown: %v", q.Target(), err)}
	}
	for _, n := range g.Nodes {
		switch declared := slices.ContainsFunc(g.Edges, func(e graph.Edge) bool { return e.To == n.ID && !e.Undeclared }); {
		case !declared || n.ID == from || n.Namespace == "": // external hosts have no logs
		case graph.IsWorkload(n.Kind):
			q.Namespace, q.Kind, q.Name, q.Container = n.Namespace, n.Kind, n.Name, ""
			queries = append(queries, q)
		default:
			notes = append(notes, api.NoteMissingLogs(time.Time{}, "logs of dependency %s are missing: it has no workload, or you may not read namespace %s", n.ID, n.Namespace))
		}
	}
	return queries, notes
}

func noteUnreadDependency(q api.LogQuery, err error) api.LogNote {
	return api.NoteMissingLogs(time.Time{}, "logs of dependency %s/%s are missing: %v", q.Namespace, q.Target(), err)
}
