package monitoring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/health"
)

// maxRoundDelay is how much later than its interval a round may end.
const maxRoundDelay = time.Minute

// HealthOptions say where the health checks get what is not in the store.
type HealthOptions struct {
	ReadServers   func(context.Context) health.ServerStatus
	ReadAgents    func(context.Context) ([]api.NodeHealth, error)
	InspectCanary health.CanaryInspector
	// IsDisposable turns off the alerts about backups.
	IsDisposable bool
}

// ServeHealth serves api.PathHealth. It runs the checks anew, so that an operator sees
// the effect of a repair at once.
func (s *Service) ServeHealth(w http.ResponseWriter, r *http.Request) error {
	report := s.checkHealth(r.Context(), s.readAlerts)
	report.Conclude()

	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(report) // the reader is gone
	return nil
}

// checkHealth runs the checks. readAlerts is as in health.Reader.
func (s *Service) checkHealth(ctx context.Context, readAlerts func(context.Context) ([]api.Alert, error)) health.Report {
	o := s.o.Health
	servers := o.ReadServers(ctx)
	facts := health.Facts{Now: servers.Answered, Servers: servers, IsOnServer: true, InspectCanary: o.InspectCanary}

	reader := health.Reader{Client: s.o.Env.Client, ReadAgents: o.ReadAgents, ReadAlerts: readAlerts}
	reader.ReadRouteErrors = func(ctx context.Context) ([]health.RouteErrors, error) { return s.readRouteErrors(ctx, facts.Now) }
	reader.Complete(ctx, &facts)
	return health.Evaluate(facts)
}

// readAlerts returns the active alerts, with an error if they are not current.
func (s *Service) readAlerts(context.Context) ([]api.Alert, error) {
	state := s.o.State.View()
	alerts := s.alerts.list(slices.Collect(maps.Values(listNamespaces(state))), api.AlertResolved)

	if s.rules.Load() == nil && hasAny(state, api.MonitorKind) {
		return alerts, errors.New("the server has not evaluated them since it started; try again")
	}
	if age := time.Since(*s.lastRound.Load()); age > 2*s.o.Interval+maxRoundDelay {
		return alerts, fmt.Errorf("the server has not evaluated them for %s; check its disk and log", age.Round(time.Second))
	}
	return alerts, nil
}
