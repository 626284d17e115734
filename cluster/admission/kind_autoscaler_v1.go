package admission

import (
	"encoding/json"
	"slices"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// AutoscalerV1 is autoscaling/v1 HorizontalPodAutoscaler, stored as api.Autoscaler.
var AutoscalerV1 = func() api.Kind {
	k := api.Autoscaler
	k.Version, k.New = "v1", func() runtime.Object { return new(autoscalingv1.HorizontalPodAutoscaler) }
	return k
}()

const (
	targetCPUField  = "targetCPUUtilizationPercentage"
	currentCPUField = "currentCPUUtilizationPercentage"
	// v2Annotation prefixes the annotations that carry v2Fields in v1, so that an
	// update through v1 does not lose them. They are never stored.
	v2Annotation = "autoscaling.writ.dev/"
)

// v2Fields are the fields that v1 lacks.
var v2Fields = []struct{ parent, name string }{{"spec", "metrics"}, {"spec", "behavior"}, {"status", "currentMetrics"}, {"status", "conditions"}}

func isAutoscalerV1(o object.Object) bool {
	return o.Kind() == AutoscalerV1.Kind && o.APIVersion() == AutoscalerV1.APIVersion()
}

// ConvertAutoscalerToV2 converts a decoded autoscaling/v1 object in place.
func ConvertAutoscalerToV2(document map[string]any) {
	t := tree(document)
	t["apiVersion"] = api.Autoscaler.APIVersion()
	annotations := t.sub("metadata").sub("annotations")
	for _, f := range v2Fields {
		encoded, _ := annotations[v2Annotation+f.name].(string)
		// A malformed annotation stays, and is rejected as reserved.
		if v, err := object.Unmarshal([]byte(encoded)); err == nil {
			t.make(f.parent).init(f.name, v)
			delete(annotations, v2Annotation+f.name)
		}
	}
	moveCPUIntoMetrics(t.sub("spec"), targetCPUField, "metrics", "target")
	moveCPUIntoMetrics(t.sub("status"), currentCPUField, "currentMetrics", "current")
}

// moveCPUIntoMetrics replaces the v1 field of t by an entry in its v2 metric list.
func moveCPUIntoMetrics(t tree, field, list, member string) {
	percent := t[field]
	delete(t, field)
	metrics, _ := t[list].([]any)
	switch i, value := findCPUMetric(t.list(list), member); {
	case i >= 0 && percent == nil:
		t[list] = slices.Delete(metrics, i, i+1)
	case i >= 0:
		value["averageUtilization"] = percent
	case percent == nil:
	case field == targetCPUField:
		t[list] = append(metrics, newCPUMetric(percent))
	default:
		t[list] = append(metrics, map[string]any{"type": "Resource", "resource": map[string]any{
			"name": "cpu", member: map[string]any{"averageUtilization": percent}}})
	}
}

// ConvertAutoscalerToV1 converts a decoded autoscaling/v2 object in place.
func ConvertAutoscalerToV1(document map[string]any) {
	t := tree(document)
	t["apiVersion"] = AutoscalerV1.APIVersion()
	spec, status := t.sub("spec"), t.sub("status")
	if i, target := findCPUMetric(spec.list("metrics"), "target"); i >= 0 {
		spec[targetCPUField] = target["averageUtilization"]
		if len(spec.list("metrics")) == 1 {
			delete(spec, "metrics")
		}
	}
	if i, current := findCPUMetric(status.list("currentMetrics"), "current"); i >= 0 {
		status[currentCPUField] = current["averageUtilization"]
	}
	for _, f := range v2Fields {
		if v := t.sub(f.parent)[f.name]; v != nil {
			encoded, _ := json.Marshal(v) // decoded JSON always encodes
			t.make("metadata").make("annotations").init(v2Annotation+f.name, string(encoded))
		}
		delete(t.sub(f.parent), f.name)
	}
}

// findCPUMetric returns the index and given member of the CPU utilization metric, or -1.
func findCPUMetric(metrics []tree, member string) (int, tree) {
	for i, m := range metrics {
		if r := m.sub("resource"); r["name"] == "cpu" && r.sub(member).has("averageUtilization") {
			return i, r.sub(member)
		}
	}
	return -1, nil
}

func newCPUMetric(percent any) map[string]any {
	return map[string]any{"type": "Resource", "resource": map[string]any{
		"name": "cpu", "target": map[string]any{"type": "Utilization", "averageUtilization": percent}}}
}
