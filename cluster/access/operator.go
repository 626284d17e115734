package access

import (
	"cmp"
	"strconv"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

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

// FindOperator returns the operator that a Dependency asks for an instance, or nil.
func FindOperator(s Getter, d *api.Dependency) *api.BlueprintOperator {
	if !d.Spec.Target.Provisions() {
		return nil
	}
	class := Find[api.ServiceClass](s, api.ServiceClassKind.Key("", d.Spec.Target.Class))
	if class == nil {
		return nil
	}
	if b := Find[api.Blueprint](s, api.BlueprintKind.Key("", class.Spec.Blueprint)); b != nil {
		return b.Spec.Operator
	}
	return nil
}

// ExpandOperator expands a Dependency for which FindOperator finds one.
func ExpandOperator(s State, d *api.Dependency) (*OperatorPlan, []api.Problem) {
	c := &closure{s: s, allowsOperator: true, generate: func(_, label string) string { return label }}
	problems := c.expand(d, nil)
	if len(problems) == 0 {
		problems = c.checkSharing()
	}
	if len(problems) > 0 {
		return nil, problems
	}

	operator, name := FindOperator(s, d), d.TargetService().Name
	fill := func(text string) string { return blueprint.FillName(text, name) }
	instance := &api.OperatorInstance{Selector: map[string]string{}, TargetPort: cmp.Or(operator.TargetPort, operator.Port)}
	for key, value := range operator.Selector {
		instance.Selector[key] = fill(value)
	}

	port := api.PortName(strconv.Itoa(int(operator.Port)))
	plan := &OperatorPlan{
		Target:  api.DependencyTarget{Service: &api.ServiceTarget{Name: fill(operator.Service), Ports: []api.PortName{port}}},
		Binding: api.ExistingBinding{Class: d.Spec.Target.Class, Secret: fill(operator.Secret), Keys: operator.Keys, Entries: operator.Entries, Operator: instance},
	}

	for _, o := range c.provisions[0].Objects {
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

func markOperatorObject(o object.Object, d *api.Dependency, operator *api.BlueprintOperator) (object.Object, error) {
	annotations := map[string]string{api.AnnotationInstance: d.Spec.Target.Class + "/" + d.TargetService().Name}
	if blueprint.IsCustom(o) {
		annotations[api.AnnotationReadyCondition] = cmp.Or(operator.ReadyCondition, "Ready")
	}
	if HoldsInstanceData(o) && d.Spec.DeletionPolicy != "delete" {
		AddKeepMarkers(annotations)
	}

	tree := o.Tree()
	for name, value := range annotations {
		if err := unstructured.SetNestedField(tree, value, "metadata", "annotations", name); err != nil {
			return o, err
		}
	}
	return object.FromTree(tree)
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
