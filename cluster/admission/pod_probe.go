package admission

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

// validateProbe checks a probe; ports are the names of the container's ports. once:
// one success is enough, for liveness and startup.
func (p *podRules) validateProbe(at string, probe *corev1.Probe, ports []string, once bool) {
	if probe == nil {
		return
	}
	p.requireOne(at, members(&probe.ProbeHandler))
	p.validateHandler(at, probe.HTTPGet, probe.TCPSocket, probe.Exec, ports)
	if g := probe.GRPC; g != nil {
		p.portNumber(at+".grpc.port", int64(g.Port))
	}
	for _, n := range []struct {
		name string
		v    int32
	}{
		{"initialDelaySeconds", probe.InitialDelaySeconds}, {"timeoutSeconds", probe.TimeoutSeconds}, {"periodSeconds", probe.PeriodSeconds},
		{"failureThreshold", probe.FailureThreshold}, {"successThreshold", probe.SuccessThreshold},
	} {
		p.atLeast(at+"."+n.name, int64(n.v), 0) // 0 means the default
	}
	if once && probe.SuccessThreshold > 1 {
		p.invalid(at+".successThreshold", "must be 1, got %d", probe.SuccessThreshold)
	}
	if g := probe.TerminationGracePeriodSeconds; g != nil {
		p.atLeast(at+".terminationGracePeriodSeconds", *g, 1)
		if !once {
			p.add(api.CodeInvalid, at+".terminationGracePeriodSeconds", "remove it", "must not be set for a readiness probe")
		}
	}
}

func (p *podRules) validateHook(at string, h *corev1.LifecycleHandler, ports []string) {
	if h == nil {
		return
	}
	p.requireOne(at, members(h))
	p.validateHandler(at, h.HTTPGet, h.TCPSocket, h.Exec, ports)
	if s := h.Sleep; s != nil {
		grace := int64(corev1.DefaultTerminationGracePeriodSeconds)
		if g := p.spec.TerminationGracePeriodSeconds; g != nil {
			grace = *g
		}
		if s.Seconds < 0 || s.Seconds > grace {
			p.invalid(at+".sleep.seconds", "must be between 0 and terminationGracePeriodSeconds %d, got %d", grace, s.Seconds)
		}
	}
}

func (p *podRules) validateHandler(at string, h *corev1.HTTPGetAction, t *corev1.TCPSocketAction, e *corev1.ExecAction, ports []string) {
	if h != nil {
		p.validateNamedPort(at+".httpGet.port", h.Port, ports)
		for i, header := range h.HTTPHeaders {
			p.validateFormat(api.IndexPath(at+".httpGet.httpHeaders", i)+".name", header.Name, validation.IsHTTPHeaderName)
		}
	}
	if t != nil {
		p.validateNamedPort(at+".tcpSocket.port", t.Port, ports)
	}
	if e != nil && len(e.Command) == 0 {
		p.required(at+".exec.command", "")
	}
}

// validateNamedPort checks the port that a probe or hook connects to. An API server takes any
// name, but the node looks for it.
func (p *podRules) validateNamedPort(at string, port intstr.IntOrString, names []string) {
	if port.Type == intstr.Int {
		p.portNumber(at, int64(port.IntVal))
		return
	}
	if slices.Contains(names, port.StrVal) {
		return
	}
	if bad := validation.IsValidPortName(port.StrVal); len(bad) > 0 {
		hint := ""
		if _, err := strconv.Atoi(port.StrVal); err == nil {
			hint = "write " + port.StrVal + ", without quotes"
		}
		p.add(api.CodeInvalid, at, hint, "invalid port name %q: %s", port.StrVal, bad[0])
		return
	}
	hint := "name the port in the container's ports, or use its number"
	if near := api.Nearest(port.StrVal, names); near != "" {
		hint = api.DidYouMean(near)
	} else if len(names) > 0 {
		hint = "available: " + strings.Join(names, ", ")
	}
	p.warn(api.CodeNotFound, at, hint, "the container has no port named %q", port.StrVal)
}
