package server

import (
	"fmt"
	"net/url"
	"path/filepath"
	"time"

	"github.com/writ-dev/writ/cluster/agents"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/monitoring"
	"github.com/writ-dev/writ/cluster/internal/series"
	"github.com/writ-dev/writ/cluster/registry"
)

// MonitoringOptions should be the same on all servers. The zero value is the default.
type MonitoringOptions struct {
	// Alertmanagers are base URLs. Each gets all alerts, and so does each of the Webhooks.
	Alertmanagers, Webhooks []string
	// MaxBytes bounds the history on disk; 2 GiB when 0.
	MaxBytes int64
	// Interval is how often metrics are recorded; 15 seconds when 0.
	Interval time.Duration
}

// Validate names the flag that is wrong. It shows no URL, which may hold a secret.
func (o MonitoringOptions) Validate() error {
	for flag, list := range map[string][]string{"--alertmanager": o.Alertmanagers, "--alert-webhook": o.Webhooks} {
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

func (s *Server) openMonitoring(p *parts, nodes *agents.Agents) (*monitoring.Service, error) {
	o := s.o.Monitoring
	isDiskLow := func() bool { // Raft needs the space more
		free, minimum, err := p.node.ReadFreeSpace()
		return err == nil && api.DiskSpace{FreeBytes: int64(free), MinFreeBytes: int64(minimum)}.IsLow()
	}
	return monitoring.Open(monitoring.Options{
		Store:    series.Options{Dir: filepath.Join(s.o.Data, "metrics"), MaxBytes: o.MaxBytes, IsDiskLow: isDiskLow},
		Interval: o.Interval, Alertmanagers: o.Alertmanagers, Webhooks: o.Webhooks, State: p.state, Nodes: nodes,
		Env: controller.Env{Client: p.registry.As(registry.System), Logger: s.o.Logger.With("component", "monitoring")},
		IsLeader: func() bool {
			leader, _ := p.node.Leader()
			return leader.ID == p.node.Self().ID
		},
	})
}
