package admission

import (
	"github.com/writ-dev/writ/cluster/api"
)

var dependencyStrategy = strategy{
	kind:            api.DependencyKind,
	plainFinalizers: true,
	defaults:        defaultDependency,
	validate:        typed((*problems).dependency),
	supported:       allFields,
}

// Grants are derived from Dependencies and written by the cluster only.
var grantStrategy = strategy{kind: api.GrantKind, plainFinalizers: true, supported: allFields}

func defaultDependency(t tree) {
	namespace, _ := t.sub("metadata")["namespace"].(string)
	spec := t.make("spec")
	spec.fill("start", "none")
	spec.fill("mode", "enforce")
	if target := spec.sub("target"); target["offer"] != nil {
		target.fill("instance", api.InstanceExact)
	} else if target["class"] != nil && target["use"] == nil {
		target.fill("instance", api.InstanceDedicated)
	}
	if s := spec.sub("target").sub("service"); s != nil && namespace != "" {
		s.fill("namespace", namespace)
	}
}
