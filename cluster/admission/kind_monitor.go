package admission

import (
	"net/url"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

const maxEndpointPath = 256

var monitorStrategy = strategy{
	kind:            api.MonitorKind,
	plainFinalizers: true,
	defaults:        inSpec(defaultMonitor),
	validate:        typed((*problems).validateMonitor),
	supported:       allFields,
}

func defaultMonitor(spec tree) {
	if e := spec.sub("metrics"); e != nil {
		e.fill("path", "/metrics")
	}
	if e := spec.sub("status"); e != nil {
		e.fill("path", "/statusz")
	}
}

// validateMonitor leaves the alerts to package alerting, which links PromQL.
func (p *problems) validateMonitor(m *api.Monitor) {
	p.validateWorkloadReference(".spec.workload", m.Spec.Workload)
	p.validateMonitorEndpoint(".spec.metrics", m.Spec.Metrics)
	p.validateMonitorEndpoint(".spec.status", m.Spec.Status)
}

func (p *problems) validateMonitorEndpoint(at string, e *api.MonitorEndpoint) {
	if e == nil {
		return
	}
	switch {
	case e.Port == intstr.IntOrString{}:
		p.required(at+".port", "use the name or number of a container port")
	case e.Port.Type == intstr.String:
		p.check(at+".port", e.Port.StrVal, validation.IsValidPortName(e.Port.StrVal))
	default:
		p.portNumber(at+".port", int64(e.Port.IntVal))
	}
	isPlain := strings.HasPrefix(e.Path, "/") && !strings.HasPrefix(e.Path, "//") && (&url.URL{Path: e.Path}).EscapedPath() == e.Path
	if len(e.Path) > maxEndpointPath {
		p.invalid(at+".path", "has %d bytes, and the limit is %d", len(e.Path), maxEndpointPath)
	} else if e.Path != "" && !isPlain {
		p.add(api.CodeInvalid, at+".path", "use a path such as /metrics, without host, query or escapes", "invalid path %q", e.Path)
	}
}
