package agents

import (
	"context"
	"encoding/json"
	"io"

	"github.com/writ-dev/writ/cluster/api"
)

// ReadMetrics asks a node for its measurements. An older agent answers NotFound.
func (a *Agents) ReadMetrics(ctx context.Context, node string) (report api.MetricsReport, _ error) {
	body, err := a.Get(ctx, node, "/metrics", nil)
	if err != nil {
		return report, err
	}
	defer body.Close()
	err = json.NewDecoder(io.LimitReader(body, maxReport)).Decode(&report)
	return report, err
}
