package workload

import (
	"cmp"
	"maps"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Index holds what the objects of one cluster say about each other's pods.
type Index struct {
	byKey       map[object.Key]object.Object
	workloads   map[string][]object.Object
	limitRanges map[string][]*corev1.LimitRange
	// injected has the variables that Dependencies and Workflows set in a workload's containers.
	injected map[object.Key][]string
	// minReplicas has the minimum of each autoscaled workload, or unknownCount.
	minReplicas map[object.Key]int
}

// unknownCount is a number of pods that the documents do not decide.
const unknownCount = -1

// NewIndex indexes objects. If several objects have one key, the first is used.
func NewIndex(objects []object.Object) *Index {
	x := &Index{
		byKey:       make(map[object.Key]object.Object, len(objects)),
		workloads:   map[string][]object.Object{},
		limitRanges: map[string][]*corev1.LimitRange{},
		injected:    map[object.Key][]string{},
		minReplicas: map[object.Key]int{},
	}
	for _, o := range objects {
		if _, isRepeated := x.byKey[o.Key()]; !isRepeated {
			x.add(o)
		}
	}
	return x
}

func (x *Index) add(o object.Object) {
	key := o.Key()
	x.byKey[key] = o
	if _, hasPods := reference.FindPodTemplate(key); hasPods {
		x.workloads[key.Namespace] = append(x.workloads[key.Namespace], o)
	}

	switch {
	case api.LimitRange.Is(o):
		if limits := decodeWithDefaults[corev1.LimitRange](api.LimitRange, o); limits != nil {
			x.limitRanges[key.Namespace] = append(x.limitRanges[key.Namespace], limits)
		}
	case api.DependencyKind.Is(o):
		x.addDependency(o)
	case api.WorkflowKind.Is(o):
		x.addWorkflow(o)
	case key == api.Autoscaler.Key(key.Namespace, key.Name):
		if a := decodeWithDefaults[autoscalingv2.HorizontalPodAutoscaler](api.Autoscaler, o); a != nil && a.Spec.MinReplicas != nil {
			x.minReplicas[findScaleTarget(a)] = int(*a.Spec.MinReplicas)
		}
	case reference.FormatKind(key) == "ScaledObject.keda.sh":
		target := reference.Node{Value: o.Tree()}.Get("spec.scaleTargetRef")
		scaled := api.Deployment.Key(cmp.Or(key.Namespace, corev1.NamespaceDefault), target.Text("name"))
		scaled.Kind = cmp.Or(target.Text("kind"), scaled.Kind)
		x.minReplicas[scaled] = unknownCount
	}
}

func (x *Index) addDependency(o object.Object) {
	d, err := api.Decode[api.Dependency](o)
	if err != nil {
		return // validation reports it
	}

	consumer := access.ConsumerKey(d)
	x.injected[consumer] = slices.AppendSeq(x.injected[consumer], maps.Keys(d.Spec.ListVariables()))
	if d.Spec.HasBindingFiles() {
		x.injected[consumer] = append(x.injected[consumer], api.BindingRootVariable)
	}
}

func (x *Index) addWorkflow(o object.Object) {
	w, err := api.Decode[api.Workflow](o)
	if err != nil {
		return // validation reports it
	}

	for _, step := range w.Spec.Steps {
		cronJob := api.CronJob.Key(w.Namespace, step.CronJob)
		x.injected[cronJob] = slices.AppendSeq(x.injected[cronJob], maps.Keys(w.Spec.Params))
	}
}

// decodeWithDefaults returns an object as a cluster would store it, or nil if it is malformed.
func decodeWithDefaults[T corev1.LimitRange | autoscalingv2.HorizontalPodAutoscaler](kind api.Kind, o object.Object) *T {
	stored, err := admission.ToStorageVersion(o)
	if err != nil || stored.APIVersion() != kind.APIVersion() {
		return nil
	}

	stored, err = admission.Default(kind, stored)
	if err != nil {
		return nil
	}

	typed, err := api.Decode[T](stored)
	if err != nil {
		return nil
	}
	return typed
}
