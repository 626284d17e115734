package server

import (
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/internal/agents"
	"github.com/writ-dev/writ/cluster/internal/membership"
	"github.com/writ-dev/writ/cluster/internal/monitoring"
	"github.com/writ-dev/writ/cluster/internal/series"
	"github.com/writ-dev/writ/cluster/registry"
)

// MonitoringOptions configure the metrics history and the delivery of alerts. They
// should be the same on all servers. The zero value selects the defaults.
type MonitoringOptions struct {
	// Alertmanagers are the base URLs of Alertmanagers, and Webhooks are the URLs of
	// webhook receivers. Each one receives all alerts.
	Alertmanagers, Webhooks []string
	// Heartbeats are URLs that the leader requests after each evaluation, unless its
	// alerts reach no receiver.
	Heartbeats []string
	// InspectCanary lets the health checks find abandoned canaries; use
	// diagnose.DescribeCanary. If it is nil, canaries are reported as not checked.
	InspectCanary health.CanaryInspector
	// MaxBytes limits the size of the history on disk. The default is 2 GiB.
	MaxBytes int64
	// Interval is how often metrics are recorded, from 1s to 1m. The default is 15s.
	Interval time.Duration
}

// Validate returns an error if a URL or the interval is invalid. The error names the
// command-line flag, and omits the URL, which may contain a secret.
func (o MonitoringOptions) Validate() error {
	for flag, list := range map[string][]string{"--alertmanager": o.Alertmanagers, "--alert-webhook": o.Webhooks, "--heartbeat-url": o.Heartbeats} {
		for _, address := range list {
			if u, err := url.Parse(address); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
				return fmt.Errorf("%s needs an http or https URL, such as http://127.0.0.1:9093", flag)
			}
		}
	}
	if o.Interval != 0 && (o.Interval < time.Second || o.Interval > time.Minute) {
		return fmt.Errorf("--metrics-interval must be from 1s to 1m, got %s", o.Interval)
	}
	return nil
}

func (s *Server) openMonitoring(p *parts, nodes *agents.Agents, member *membership.Member) (*monitoring.Service, error) {
	o := s.o.Monitoring
	isDiskLow := func() bool { // Raft needs the space more
		free, minimum, err := p.node.ReadFreeSpace()
		return err == nil && api.DiskSpace{FreeBytes: int64(free), MinFreeBytes: int64(minimum)}.IsLow()
	}
	readServers := func(ctx context.Context) health.ServerStatus {
		return health.SummarizeServers(member.ReadStatus(ctx, false), p.node.Self().Address)
	}
	checks := monitoring.HealthOptions{ReadServers: readServers, ReadAgents: nodes.ReadHealth, InspectCanary: o.InspectCanary, IsDisposable: s.o.LocalNode != ""}

	return monitoring.Open(monitoring.Options{
		Store:    series.Options{Dir: filepath.Join(s.o.Data, "metrics"), MaxBytes: o.MaxBytes, IsDiskLow: isDiskLow},
		Interval: o.Interval, Alertmanagers: o.Alertmanagers, Webhooks: o.Webhooks, Heartbeats: o.Heartbeats,
		State: p.state, Nodes: nodes, Health: &checks,
		Env: controller.Env{Client: p.registry.As(registry.System), Logger: s.o.Logger.With("component", "monitoring")},
		IsLeader: func() bool {
			leader, _ := p.node.Leader()
			return leader.ID == p.node.Self().ID
		},
	})
}
