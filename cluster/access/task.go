package access

import (
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// FindPrincipal returns the owner reference to the workload whose task o is. It returns nil
// unless o is a Job with [api.AnnotationActsFor] and such a reference.
func FindPrincipal(o object.Object) *object.OwnerReference {
	if !api.Job.Is(o) || !actsForItself(o) {
		return nil
	}

	named := o.Meta().Annotations[api.AnnotationActsFor]
	if named == "" {
		return nil
	}

	for _, r := range o.Meta().OwnerReferences {
		if k, isWorkload := workloadKind(r.Kind); isWorkload && refersTo(&r, k) && r.Kind+"/"+r.Name == named {
			return &r
		}
	}
	return nil
}

// resolveTask returns whom the object at the end of a chain of controllers acts for. A task's
// workload must act for itself, since the right to update it is all that the task's writer has shown.
func resolveTask(s Getter, o object.Object) (Workload, bool) {
	if r := FindPrincipal(o); r != nil {
		kind, _ := workloadKind(r.Kind)
		principal, exists := owner(s, kind, o.Namespace(), r)
		if !exists || !actsForItself(principal) || FindPrincipal(principal) != nil {
			return Workload{}, false
		}
		o = principal
	}
	return Workload{Kind: o.Kind(), Name: o.Name(), UID: o.Meta().UID}, true
}
