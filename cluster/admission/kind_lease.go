package admission

import (
	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/writ-dev/writ/cluster/api"
)

var leaseStrategy = strategy{kind: api.Lease, plainFinalizers: true, validate: typed((*problems).validateLease), supported: allFields}

func (p *problems) validateLease(l *coordinationv1.Lease) {
	if d := l.Spec.LeaseDurationSeconds; d != nil {
		p.atLeast(".spec.leaseDurationSeconds", int64(*d), 1)
	}
	if t := l.Spec.LeaseTransitions; t != nil {
		p.atLeast(".spec.leaseTransitions", int64(*t), 0)
	}
}
