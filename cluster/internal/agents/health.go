package agents

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	// healthTimeout leaves an agent the time to give up on its container runtime.
	healthTimeout   = 3 * time.Second
	maxHealthReport = 1 << 20
)

// ServeHealth serves api.PathNodeHealth.
func (a *Agents) ServeHealth(w http.ResponseWriter, r *http.Request) error {
	reports, err := a.ReadHealth(r.Context())
	if err != nil {
		return err
	}

	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(reports)
}

// ReadHealth asks all agents at once, so that any number of dead nodes costs one timeout.
func (a *Agents) ReadHealth(ctx context.Context) ([]api.NodeHealth, error) {
	nodes, err := a.cluster.List(ctx, api.Node, api.ListOptions{})
	if err != nil {
		return nil, err
	}

	reports := make([]api.NodeHealth, len(nodes.Items))
	var all sync.WaitGroup
	for i, node := range nodes.Items {
		all.Go(func() {
			reports[i] = a.fetchHealth(ctx, node.Name())
			reports[i].Name = node.Name() // an agent cannot speak for another
			if node.Meta().Annotations[api.AnnotationSkipPortRequests] != "true" {
				a.requestPorts(ctx, node.Name(), reports[i].Ports)
			}
		})
	}
	all.Wait()
	return reports, nil
}

func (a *Agents) fetchHealth(ctx context.Context, node string) api.NodeHealth {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()

	if _, err := a.address(ctx, node); err != nil {
		return api.NodeHealth{Error: err.Error()}
	}
	start := time.Now()
	report, err := fetchReport[api.NodeHealth](ctx, a, node, "/health", maxHealthReport)
	switch {
	case err == nil:
		report.Clock = api.MeasureClock(start, report.Time, time.Now())
		return report
	case ctx.Err() != nil:
		return api.NodeHealth{Error: fmt.Sprintf("no answer within %s", healthTimeout)}
	}
	return api.NodeHealth{Error: err.Error()}
}
