package access

import (
	"cmp"
	"strconv"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/blueprint"
	"github.com/writ-dev/writ/cluster/object"
)

// The control plane never creates an operator's custom resources. They become documents of
// the consumer's release, so applying it needs the right to create them.

// OperatorPlan is what a Dependency on an operator's class becomes.
type OperatorPlan struct {
	// Objects are those of the instance.
	Objects []object.Object
	// Target and Binding replace the Dependency's class.
	Target  api.DependencyTarget
	Binding api.ExistingBinding
}

// FindClassOperator returns the operator that serves a class, or nil.
func FindClassOperator(s Getter, name string) *api.BlueprintOperator {
	class := Find[api.ServiceClass](s, api.ServiceClassKind.Key("", name))
	if class == nil {
		return nil
	}
	if b := Find[api.Blueprint](s, api.BlueprintKind.Key("", class.Spec.Blueprint)); b != nil {
		return b.Spec.Operator
	}
	return nil
}

// ExpandOperated expands an instance of a class for which FindClassOperator finds an operator.
func ExpandOperated(s State, d *Declaration) (*OperatorPlan, []api.Problem) {
	provisions, problems := (&closure{s: s, allowsOperator: true}).run(d)
	if len(problems) > 0 {
		return nil, problems
	}

	operator := FindClassOperator(s, d.Spec.Class)
	fill := func(text string) string { return blueprint.FillName(text, d.Name) }
	instance := &api.OperatorInstance{Selector: map[string]string{}, TargetPort: cmp.Or(operator.TargetPort, operator.Port)}
	for key, value := range operator.Selector {
		instance.Selector[key] = fill(value)
	}

	port := api.PortName(strconv.Itoa(int(operator.Port)))
	plan := &OperatorPlan{
		Target:  api.DependencyTarget{Service: &api.ServiceTarget{Name: fill(operator.Service), Ports: []api.PortName{port}}},
		Binding: api.ExistingBinding{Class: d.Spec.Class, Secret: fill(operator.Secret), Keys: operator.Keys, Entries: operator.Entries, Operator: instance},
	}

	for _, o := range provisions[0].Objects {
		marked, err := markOperatorObject(o, d, operator)
		if err != nil {
			return nil, rejectClass(api.CodeClosure, "", "%s: %v", o.Key(), err)
		}

		plan.Objects = append(plan.Objects, marked)
		if blueprint.IsCustom(o) {
			instance.Resources = append(instance.Resources, api.ProvisionedObject{Group: o.Group(), Kind: o.Kind(), Name: o.Name()})
		}
	}
	return plan, nil
}

func markOperatorObject(o object.Object, d *Declaration, operator *api.BlueprintOperator) (object.Object, error) {
	annotations := d.ListMarks(o)
	if blueprint.IsCustom(o) {
		annotations[api.AnnotationReadyCondition] = cmp.Or(operator.ReadyCondition, "Ready")
	}
	return addAnnotations(o, annotations)
}

// ListMarks returns the annotations that an object of the instance has as a document of a release.
func (d *Declaration) ListMarks(o object.Object) map[string]string {
	annotations := map[string]string{api.AnnotationInstance: d.Spec.Class + "/" + d.Name}
	if HoldsInstanceData(o) && !d.DeletesData() {
		AddKeepMarkers(annotations)
	}
	return annotations
}

// HoldsInstanceData reports whether an object of an instance is retained with its data.
// Secrets count, because the data on a claim may need their values, and an operator
// deletes its claims with its custom resource.
func HoldsInstanceData(o object.Object) bool {
	return api.PersistentVolumeClaim.Is(o) || api.Secret.Is(o) || blueprint.IsCustom(o)
}

// AddKeepMarkers adds the annotations that keep Writ, Argo CD and Flux from pruning an object.
func AddKeepMarkers(annotations map[string]string) {
	annotations[api.AnnotationPrune] = "keep"
	annotations["argocd.argoproj.io/sync-options"] = "Prune=false,Delete=false"
	annotations["kustomize.toolkit.fluxcd.io/prune"] = "disabled"
}
