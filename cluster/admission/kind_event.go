package admission

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

var eventStrategy = strategy{kind: api.EventKind, plainFinalizers: true, validate: typed((*problems).validateEvent), supported: allFields}

func (p *problems) validateEvent(e *corev1.Event) {
	if ns := e.InvolvedObject.Namespace; ns != "" && e.Namespace != "" && ns != e.Namespace {
		p.invalid(".involvedObject.namespace", "must be the event's own namespace %q, not %q", e.Namespace, ns)
	}
	p.atLeast(".count", int64(e.Count), 0)
}
