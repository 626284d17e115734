package agents

import (
	"context"
	"encoding/json"
	"io"

	"github.com/writ-dev/writ/cluster/api"
)

// ReadMetrics asks a node for its measurements.
func (a *Agents) ReadMetrics(ctx context.Context, node string) (report api.MetricsReport, _ error) {
	return fetchReport[api.MetricsReport](ctx, a, node, "/metrics", maxReport)
}

// fetchReport reads an answer to its end, so that the next one reuses the connection.
func fetchReport[T any](ctx context.Context, a *Agents, node, path string, limit int64) (report T, _ error) {
	body, err := a.Get(ctx, node, path, nil)
	if err != nil {
		return report, err
	}
	defer body.Close()

	text, err := io.ReadAll(io.LimitReader(body, limit))
	if err == nil {
		err = json.Unmarshal(text, &report)
	}
	return report, err
}
