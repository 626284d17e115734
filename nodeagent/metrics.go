package nodeagent

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/ingress"
	"github.com/writ-dev/writ/nodeagent/pod"
)

// requestTotals adds up the Ingress requests that the data plane reports.
type requestTotals struct {
	mu     sync.Mutex
	totals map[api.RequestRoute]api.RequestCount
}

// serveMetrics serves an api.MetricsReport.
func (a *agent) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	report := api.MetricsReport{Disk: describeDisk(a.o.Dir), VolumeDisk: describeDisk(a.o.VolumeDir), Requests: a.countRequests()}
	used, usageErr := a.o.Runtime.Usage()
	for _, p := range a.pods.hosted() {
		for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
			if u, ok := used[getContainerID(s)]; ok {
				report.Containers = append(report.Containers, api.ContainerUsage{PodUID: string(p.UID), Name: s.Name, CPUSeconds: u.CPU.Seconds(), MemoryBytes: u.Memory})
			}
		}
	}
	var trafficErr error
	report.Dependencies, _, trafficErr = a.ledger.collect(time.Now())
	if err := errors.Join(usageErr, trafficErr); err != nil {
		report.Error = err.Error()
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(report) // the reader is gone
}

func getContainerID(s corev1.ContainerStatus) string {
	return strings.TrimPrefix(s.ContainerID, pod.IDPrefix)
}

// countRequests returns the totals of the present routes. One without requests has
// zeros, so that its first request shows as an increase.
func (a *agent) countRequests() []api.RequestCount {
	a.requests.mu.Lock()
	defer a.requests.mu.Unlock()
	totals := map[api.RequestRoute]api.RequestCount{}
	for _, route := range ingress.ListRoutes(a.publisher.ingresses.all()) {
		totals[route] = a.requests.totals[route].Add(api.RequestCount{RequestRoute: route})
	}
	for _, added := range a.plane.CollectRequests() {
		if total, ok := totals[added.RequestRoute]; ok {
			totals[added.RequestRoute] = total.Add(added)
		}
	}
	a.requests.totals = totals
	return slices.Collect(maps.Values(totals))
}
