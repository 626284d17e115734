package quota

import (
	"encoding/json"
	"slices"

	"github.com/writ-dev/writ/cluster/object"
)

// CountPods is how many pods a workload has at one time; at least one where only the
// cluster knows.
func CountPods(o object.Object) int64 {
	var w struct {
		Spec struct {
			Replicas, Parallelism, Completions *int64
		}
	}
	if json.Unmarshal(o.JSON(), &w) != nil {
		return 1
	}
	var given []int64
	for _, n := range []*int64{w.Spec.Replicas, w.Spec.Parallelism, w.Spec.Completions} {
		if n != nil {
			given = append(given, *n)
		}
	}
	if len(given) == 0 {
		return 1
	}
	return slices.Min(given)
}
