package admission

import (
	"encoding/json"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

var autoscalerStrategy = strategy{
	kind: api.Autoscaler,
	defaults: inSpec(func(spec tree) {
		spec.init("minReplicas", 1)
		if len(spec.list("metrics")) == 0 {
			spec.init("metrics", []any{newCPUMetric(json.Number("80"))})
		}
	}),
	written:  (*problems).rejectEmptyPolicies,
	validate: typed((*problems).validateAutoscaler),
	supported: `
spec.behavior.scaleDown.policies[].*
spec.behavior.scaleDown.selectPolicy
spec.behavior.scaleDown.stabilizationWindowSeconds
spec.behavior.scaleUp.policies[].*
spec.behavior.scaleUp.selectPolicy
spec.behavior.scaleUp.stabilizationWindowSeconds
spec.maxReplicas
spec.metrics[].containerResource.*
spec.metrics[].resource.*
spec.metrics[].type = Resource ContainerResource
spec.minReplicas
spec.scaleTargetRef.*`,
	restrict: typed((*problems).restrictAutoscaler),
}

func (p *problems) validateAutoscaler(a *autoscalingv2.HorizontalPodAutoscaler) {
	s := &a.Spec
	p.requireName(".spec.scaleTargetRef.kind", s.ScaleTargetRef.Kind, pathSegment)
	p.requireName(".spec.scaleTargetRef.name", s.ScaleTargetRef.Name, pathSegment)
	if v := s.ScaleTargetRef.APIVersion; !strings.Contains(v, "/") && s.ScaleTargetRef.Kind != api.ReplicationController.Kind {
		p.add(api.CodeInvalid, ".spec.scaleTargetRef.apiVersion", "use the apiVersion that the "+s.ScaleTargetRef.Kind+" has, such as apps/v1", "must have an API group")
	}
	least := int32(1)
	if s.MinReplicas != nil {
		least = *s.MinReplicas
		p.atLeast(".spec.minReplicas", int64(least), 0)
	}
	if least == 0 && !slices.ContainsFunc(s.Metrics, func(m autoscalingv2.MetricSpec) bool { return m.Object != nil || m.External != nil }) {
		p.invalid(".spec.minReplicas", "must be at least 1 without an Object or External metric")
	}
	p.atLeast(".spec.maxReplicas", int64(s.MaxReplicas), 1)
	if s.MaxReplicas >= 1 && s.MaxReplicas < least {
		p.invalid(".spec.maxReplicas", "must be at least minReplicas %d, got %d", least, s.MaxReplicas)
	}
	fields := map[autoscalingv2.MetricSourceType]string{
		"Object": "object", "Pods": "pods", "Resource": "resource", "ContainerResource": "containerResource", "External": "external",
	}
	for i := range s.Metrics {
		m, at := &s.Metrics[i], api.IndexPath(".spec.metrics", i)
		p.requireEnum(at+".type", string(m.Type), "Resource", "ContainerResource", "Pods", "Object", "External")
		there := members(m)
		p.requireOne(at, there)
		if want := fields[m.Type]; want != "" && !there[want] {
			p.add(api.CodeRequired, at+"."+want, "", "is required with type %s", m.Type)
		}
		if m.Resource != nil {
			p.requireValue(at+".resource.name", string(m.Resource.Name))
			p.validateTarget(at+".resource.target", &m.Resource.Target)
		}
		if m.ContainerResource != nil {
			p.requireName(at+".containerResource.container", m.ContainerResource.Container, validation.IsDNS1123Label)
			p.validateTarget(at+".containerResource.target", &m.ContainerResource.Target)
		}
		if m.Pods != nil {
			p.validatePodsMetric(at+".pods", m.Pods)
		}
		if m.Object != nil && m.Object.Target.Value == nil && m.Object.Target.AverageValue == nil {
			p.required(at+".object.target.value", "")
		}
		if m.External != nil && m.External.Target.Value == nil && m.External.Target.AverageValue == nil {
			p.required(at+".external.target.value", "")
		}
	}
	if b := s.Behavior; b != nil {
		p.validateScalingRules(".spec.behavior.scaleUp", b.ScaleUp)
		p.validateScalingRules(".spec.behavior.scaleDown", b.ScaleDown)
	}
}

// The longest periods that the behavior of an autoscaler may speak of, in seconds.
const (
	maxStabilization = 3600
	maxPeriod        = 1800
)

func (p *problems) validateScalingRules(at string, s *autoscalingv2.HPAScalingRules) {
	if s == nil {
		return
	}
	if w := s.StabilizationWindowSeconds; w != nil && (*w < 0 || *w > maxStabilization) {
		p.invalid(at+".stabilizationWindowSeconds", "must be between 0 and %d, got %d", maxStabilization, *w)
	}
	rejectEmpty(p, at+".selectPolicy", s.SelectPolicy)
	for i, x := range s.Policies {
		path := api.IndexPath(at+".policies", i)
		p.requireEnum(path+".type", string(x.Type), "Pods", "Percent")
		p.atLeast(path+".value", int64(x.Value), 1)
		if x.PeriodSeconds < 1 || x.PeriodSeconds > maxPeriod {
			p.invalid(path+".periodSeconds", "must be between 1 and %d, got %d", maxPeriod, x.PeriodSeconds)
		}
	}
}

func (p *problems) rejectEmptyPolicies(t tree) {
	for _, direction := range []string{"scaleUp", "scaleDown"} {
		if list, ok := t.sub("spec").sub("behavior").sub(direction)["policies"].([]any); ok && len(list) == 0 {
			p.required(".spec.behavior."+direction+".policies", "add a policy, or remove the field to use the defaults")
		}
	}
}

func (p *problems) validatePodsMetric(at string, m *autoscalingv2.PodsMetricSource) {
	p.requireName(at+".metric.name", m.Metric.Name, pathSegment)
	if v := m.Target.AverageValue; v == nil {
		p.required(at+".target.averageValue", "")
	} else if v.Sign() <= 0 {
		p.invalid(at+".target.averageValue", "must be positive")
	}
}

func (p *problems) validateTarget(at string, t *autoscalingv2.MetricTarget) {
	p.requireEnum(at+".type", string(t.Type), "Utilization", "AverageValue", "Value")
	p.requireOne(at, map[string]bool{"averageUtilization": t.AverageUtilization != nil, "averageValue": t.AverageValue != nil})
	if t.AverageUtilization != nil {
		p.atLeast(at+".averageUtilization", int64(*t.AverageUtilization), 1)
	}
	if t.AverageValue != nil && t.AverageValue.Sign() <= 0 {
		p.invalid(at+".averageValue", "must be positive")
	}
}

func (p *problems) restrictAutoscaler(a *autoscalingv2.HorizontalPodAutoscaler) {
	ref := a.Spec.ScaleTargetRef
	if ref.Kind != "" && !slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Scale && k.Kind == ref.Kind && k.APIVersion() == ref.APIVersion }) {
		p.add(api.CodeUnsupported, ".spec.scaleTargetRef", "name a workload with replicas, such as a Deployment of apps/v1",
			"not supported by Writ: scaling a %s of %q", ref.Kind, ref.APIVersion)
	}
	for i, m := range a.Spec.Metrics {
		if r := m.Resource; r != nil {
			p.restrictMetricResource(api.IndexPath(".spec.metrics", i)+".resource.name", string(r.Name))
		}
		if r := m.ContainerResource; r != nil {
			p.restrictMetricResource(api.IndexPath(".spec.metrics", i)+".containerResource.name", string(r.Name))
		}
	}
}

func (p *problems) restrictMetricResource(at, name string) {
	if name != "cpu" && name != "memory" {
		p.add(api.CodeUnsupported, at, "use cpu or memory", "unsupported resource metric %q", name)
	}
}
