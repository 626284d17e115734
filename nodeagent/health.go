package nodeagent

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/network"
)

const runtimePingTimeout = 2 * time.Second

// pinger is a runtime with a daemon that can be down.
type pinger interface {
	Ping(ctx context.Context) error
}

// serveHealth serves an api.NodeHealth.
func (a *agent) serveHealth(w http.ResponseWriter, r *http.Request) {
	report := api.NodeHealth{
		CertificateExpires: readExpiry(a.o.TLS),
		Disk:               describeDisk(a.o.Dir), VolumeDisk: describeDisk(a.o.VolumeDir),
		Ports: a.publisher.reportIngressPorts(),
	}
	if entries, err := os.ReadDir(a.o.VolumeDir); err == nil || errors.Is(err, fs.ErrNotExist) {
		report.Volumes = []string{}
		for _, e := range entries {
			report.Volumes = append(report.Volumes, e.Name())
		}
		report.VolumeRecords = a.volumes.ReadRecords(report.Volumes)
		report.BackupPauses = a.volumes.ReadPauses(report.Volumes)
	}

	var probing sync.WaitGroup
	probing.Go(func() { report.Tunnels = a.probeTunnels(r.Context()) })
	if daemon, ok := a.o.Runtime.(pinger); ok {
		ctx, cancel := context.WithTimeout(r.Context(), runtimePingTimeout)
		defer cancel()
		if err := daemon.Ping(ctx); err != nil {
			report.RuntimeError = err.Error()
		}
	}
	probing.Wait()

	report.Time = time.Now()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(report) // the reader is gone
}

// probeTunnels probes the other nodes. It knows none until the tunnel is programmed.
func (a *agent) probeTunnels(ctx context.Context) map[string]api.TunnelProbe {
	probes := map[string]api.TunnelProbe{}
	current := a.peers.current.Load()
	if current == nil {
		return probes
	}

	results, err := a.fabric.ProbeTunnel(ctx, current.connected)
	for _, n := range a.peers.nodes.all() {
		peer := readPeer(n)
		i := slices.Index(current.connected, peer)

		switch {
		case slices.Contains(current.unreachable, peer):
			probes[n.Name] = api.TunnelProbe{Unusable: a.explainUnreachable(peer)}
		case i >= 0 && err != nil:
			probes[n.Name] = api.TunnelProbe{Error: err.Error()}
		case i >= 0:
			probes[n.Name] = a.explainUnanswered(peer, results[i])
		}
	}
	return probes
}

// explainUnanswered replaces a failed probe with its cause, if that is a route outside WireGuard.
func (a *agent) explainUnanswered(peer network.Peer, probe api.TunnelProbe) api.TunnelProbe {
	if !probe.Unanswered {
		return probe
	}
	if err := a.fabric.CheckEncrypted(peer); err != nil {
		return api.TunnelProbe{Unusable: err.Error()}
	}
	return probe
}

func (a *agent) explainUnreachable(peer network.Peer) string {
	if err := peer.CheckReachable(a.fabric.TunnelEndpoint()); err != nil {
		return err.Error()
	}
	return "node " + a.o.Name + " cannot set up its tunnel; its Event PodNetworkUnreachable says why"
}

// describeDisk measures the file system that holds dir, or will once dir is created.
func describeDisk(dir string) api.DiskSpace {
	disk, err := readDiskSpace(dir)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		disk = describeDisk(parent)
	} else if err != nil {
		disk.Error = err.Error()
	}
	disk.Path = dir
	return disk
}

// readExpiry returns when the current certificate expires, or zero if that is unknown.
func readExpiry(config *tls.Config) time.Time {
	var pair *tls.Certificate
	if config.GetCertificate != nil {
		pair, _ = config.GetCertificate(new(tls.ClientHelloInfo))
	} else if len(config.Certificates) > 0 {
		pair = &config.Certificates[0]
	}
	if pair == nil || pair.Leaf == nil {
		return time.Time{}
	}
	return pair.Leaf.NotAfter
}
