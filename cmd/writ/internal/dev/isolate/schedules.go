package isolate

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ScheduledKinds run on a schedule unless their spec.suspend is true.
var ScheduledKinds = []object.Key{
	api.CronJob.Key("", ""),
	api.WorkflowKind.Key("", ""),
	{Group: "argoproj.io", Kind: "CronWorkflow"},
	{Group: "postgresql.cnpg.io", Kind: "ScheduledBackup"},
	{Group: "sparkoperator.k8s.io", Kind: "ScheduledSparkApplication"},
}

// suspendSchedules keeps the copy from repeating the environment's jobs, which may reach the
// same external hosts. It includes Workflows without a schedule, since they may get one later.
func (x *deriver) suspendSchedules() {
	var names []string
	for _, it := range x.items {
		spec, _ := it.tree["spec"].(map[string]any)
		if spec == nil || !slices.Contains(ScheduledKinds, object.Key{Group: it.key.Group, Kind: it.key.Kind}) {
			continue
		}

		if spec["suspend"] != true && (spec["schedule"] != nil || spec["schedules"] != nil) {
			names = append(names, it.String())
		}
		spec["suspend"] = true
	}

	if len(names) > 0 {
		x.notef("a copy's schedules start suspended; to resume one, set its spec.suspend to false in the cluster: %s", strings.Join(names, ", "))
	}
}
