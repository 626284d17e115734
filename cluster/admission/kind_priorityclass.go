package admission

import (
	"strings"

	schedulingv1 "k8s.io/api/scheduling/v1"

	"github.com/writ-dev/writ/cluster/api"
)

var priorityClassStrategy = strategy{
	kind:     api.PriorityClass,
	defaults: func(t tree) { t.init("preemptionPolicy", "PreemptLowerPriority") },
	validate: typed((*problems).validatePriorityClass),
	update: typedUpdate(func(p *problems, n, o *schedulingv1.PriorityClass) {
		p.fixed(".value", n.Value, o.Value)
		p.fixed(".preemptionPolicy", n.PreemptionPolicy, o.PreemptionPolicy)
	}),
	supported: allFields,
}

// SystemClasses are the priorities that every cluster has, above all others.
var SystemClasses = map[string]int32{"system-cluster-critical": 2000000000, "system-node-critical": 2000001000}

// maxPriority is the highest priority that people may give.
const maxPriority = 1000000000

func (p *problems) validatePriorityClass(c *schedulingv1.PriorityClass) {
	rejectEmpty(p, ".preemptionPolicy", c.PreemptionPolicy)
	value, system := SystemClasses[c.Name]
	switch {
	case system && c.Value != value:
		p.invalid(".value", "the value of %s must be %d", c.Name, value)
	case system:
	case strings.HasPrefix(c.Name, "system-"):
		p.add(api.CodeImmutable, ".metadata.name", "use another name", "priority class names with 'system-' prefix are reserved for system use only")
	case c.Value > maxPriority:
		p.add(api.CodeImmutable, ".value", "", "maximum allowed value of a user defined priority is %d", maxPriority)
	}
}
