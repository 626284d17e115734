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
	"time"

	"github.com/writ-dev/writ/cluster/api"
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
	}
	if entries, err := os.ReadDir(a.o.VolumeDir); err == nil || errors.Is(err, fs.ErrNotExist) {
		report.Volumes = []string{}
		for _, e := range entries {
			report.Volumes = append(report.Volumes, e.Name())
		}
	}
	if daemon, ok := a.o.Runtime.(pinger); ok {
		ctx, cancel := context.WithTimeout(r.Context(), runtimePingTimeout)
		defer cancel()
		if err := daemon.Ping(ctx); err != nil {
			report.RuntimeError = err.Error()
		}
	}
	report.Time = time.Now()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(report) // the reader is gone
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
