package agents

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
)

// logSearchTimeout is longer than an agent queues and searches.
const logSearchTimeout = 28 * time.Second

// SearchLogs merges what nodes find in the logs of a namespace. Its notes name the
// nodes that gave no answer.
func (a *Agents) SearchLogs(ctx context.Context, nodes []string, namespaceUID string, q api.LogQuery) api.LogResult {
	ctx, cancel := context.WithTimeout(ctx, logSearchTimeout)
	defer cancel()
	found := api.LogCollector{Query: q}
	query := q.Values()
	query.Set("namespace", q.Namespace)
	var g errgroup.Group
	g.SetLimit(askedAtOnce)
	for _, node := range nodes {
		g.Go(func() error {
			body, err := a.Get(ctx, node, "/logSearch/"+namespaceUID, query)
			if err == nil {
				defer body.Close()
				err = found.Decode(body, "node "+node+": ")
			}
			switch {
			case apierrors.IsTooManyRequests(err):
				found.Note(api.NoteMissingLogs(time.Time{}, "node %s is busy with other searches; try again", node))
			case err != nil:
				found.Note(api.NoteMissingLogs(time.Time{}, "node %s did not answer, so its logs are missing; see 'writ status'", node))
			}
			return nil
		})
	}
	_ = g.Wait() // failures are notes
	return found.Result()
}
