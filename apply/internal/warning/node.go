package warning

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/scheduler"
)

// checkNodes warns of the workloads whose pods fit on no node.
func checkNodes(in Input) (warnings []string, _ error) {
	var forecast *scheduler.NodeForecast
	for _, o := range in.listWritten() {
		spec, count := workload.ReadPods(o)
		willHavePods := count != 0 || api.CronJob.Is(o) || api.DaemonSet.Is(o)
		if spec == nil || !willHavePods {
			continue
		}

		if forecast == nil {
			nodes, isComplete, err := listPlanned[corev1.Node](in, api.Node, "")
			if !isComplete {
				return nil, err
			}
			forecast = scheduler.NewNodeForecast(nodes)
		}

		if why := forecast.Explain(spec); why != "" {
			warnings = append(warnings, fmt.Sprintf("%s: no node can run its pods (%s)", o.Key(), why))
		}
	}
	return warnings, nil
}
