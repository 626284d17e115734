package admission

import (
	appsv1 "k8s.io/api/apps/v1"

	"github.com/writ-dev/writ/cluster/api"
)

var controllerRevisionStrategy = strategy{
	kind:      api.ControllerRevision,
	validate:  typed(func(p *problems, r *appsv1.ControllerRevision) { p.atLeast(".revision", r.Revision, 0) }),
	update:    typedUpdate(func(p *problems, n, o *appsv1.ControllerRevision) { p.fixed(".data", n.Data, o.Data) }),
	supported: allFields,
}
