package admission

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/phrase"
)

func (p *podRules) validateInitContainer(at string, c *corev1.Container) {
	p.validateContainer(at, c)
	sidecar := c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
	if sidecar {
		return
	}
	fields := map[string]bool{
		"livenessProbe": c.LivenessProbe != nil, "readinessProbe": c.ReadinessProbe != nil, "startupProbe": c.StartupProbe != nil, "lifecycle": c.Lifecycle != nil,
	}
	for _, name := range sortedKeys(fields) {
		if fields[name] {
			p.add(api.CodeImmutable, at+"."+name, "remove it, or make it a sidecar with restartPolicy: Always", "an init container runs to completion and must not have %s", name)
		}
	}
}

func (p *podRules) validateContainer(at string, c *corev1.Container) {
	p.requireName(at+".name", c.Name, validation.IsDNS1123Label)
	// Two in one list are reported by the schema.
	if other, twice := p.containers[c.Name]; twice && c.Name != "" && strings.Contains(other, ".initContainers[") != strings.Contains(at, ".initContainers[") {
		p.add(api.CodeDuplicate, at+".name", "use a unique name", "name %q is already used by %s", c.Name, other)
	}
	p.containers[c.Name] = at
	switch image := c.Image; {
	case image == "":
		p.required(at+".image", "")
	case strings.TrimSpace(image) != image:
		p.add(api.CodeInvalid, at+".image", "remove the whitespace", "%q is not an image reference", image)
	}
	ports := p.validatePorts(at+".ports", c.Ports)
	for i := range c.Env {
		p.validateEnv(api.IndexPath(at+".env", i), &c.Env[i])
	}
	for i, e := range c.EnvFrom {
		here := api.IndexPath(at+".envFrom", i)
		p.requireOne(here, map[string]bool{"configMapRef": e.ConfigMapRef != nil, "secretRef": e.SecretRef != nil})
		p.validateOptional(here+".prefix", e.Prefix, validation.IsRelaxedEnvVarName)
		if m := e.ConfigMapRef; m != nil {
			p.requireName(here+".configMapRef.name", m.Name, validation.IsDNS1123Subdomain)
		}
		if s := e.SecretRef; s != nil {
			p.requireName(here+".secretRef.name", s.Name, validation.IsDNS1123Subdomain)
		}
	}
	p.validateResources(at+".resources", c.Resources)
	p.validateProbe(at+".livenessProbe", c.LivenessProbe, ports, true)
	p.validateProbe(at+".startupProbe", c.StartupProbe, ports, true)
	p.validateProbe(at+".readinessProbe", c.ReadinessProbe, ports, false)
	if l := c.Lifecycle; l != nil {
		p.validateHook(at+".lifecycle.postStart", l.PostStart, ports)
		p.validateHook(at+".lifecycle.preStop", l.PreStop, ports)
	}
	p.validateMounts(at+".volumeMounts", c.VolumeMounts)
	for i, d := range c.VolumeDevices {
		p.requireVolume(api.IndexPath(at+".volumeDevices", i)+".name", d.Name)
	}
	p.validateContainerSecurity(at+".securityContext", c.SecurityContext)
	p.oneOf(at+".restartPolicy", string(deref(c.RestartPolicy)), "Always", "OnFailure", "Never")
}

// validatePorts returns the names of the ports.
func (p *podRules) validatePorts(at string, ports []corev1.ContainerPort) []string {
	var names []string
	for i, port := range ports {
		here := api.IndexPath(at, i)
		p.portNumber(here+".containerPort", int64(port.ContainerPort))
		if port.HostPort != 0 {
			p.portNumber(here+".hostPort", int64(port.HostPort))
			if p.spec.HostNetwork && port.HostPort != port.ContainerPort {
				p.invalid(here+".hostPort", "must be the containerPort %d with hostNetwork", port.ContainerPort)
			}
			on := fmt.Sprint(port.HostIP, " ", cmp.Or(string(port.Protocol), "TCP"), " ", port.HostPort)
			if other := p.hostPorts[on]; other != "" {
				p.add(api.CodeDuplicate, here+".hostPort", "use another hostPort", "%d is already used by %s", port.HostPort, other)
			}
			p.hostPorts[on] = here
		}
		if port.Name == "" {
			continue
		}
		p.validateFormat(here+".name", port.Name, validation.IsValidPortName)
		if slices.Contains(names, port.Name) {
			p.add(api.CodeDuplicate, here+".name", "use a unique name", "duplicate port name %q", port.Name)
		}
		names = append(names, port.Name)
	}
	return names
}

func (p *podRules) validateEnv(at string, e *corev1.EnvVar) {
	p.requireName(at+".name", e.Name, validation.IsRelaxedEnvVarName)
	s := e.ValueFrom
	if s == nil {
		return
	}
	if e.Value != "" {
		p.add(api.CodeInvalid, at, "keep one", "must not have both value and valueFrom")
	}
	p.requireOne(at+".valueFrom", members(s))
	if f := s.FieldRef; f != nil {
		p.validateFieldRef(at+".valueFrom.fieldRef", f, fieldPaths, "env")
	}
	if r := s.ResourceFieldRef; r != nil {
		p.validateResourceFieldRef(at+".valueFrom.resourceFieldRef", r)
	}
	if k := s.ConfigMapKeyRef; k != nil {
		p.requireName(at+".valueFrom.configMapKeyRef.name", k.Name, validation.IsDNS1123Subdomain)
		p.requireName(at+".valueFrom.configMapKeyRef.key", k.Key, validation.IsConfigMapKey)
	}
	if k := s.SecretKeyRef; k != nil {
		p.requireName(at+".valueFrom.secretKeyRef.name", k.Name, validation.IsDNS1123Subdomain)
		p.requireName(at+".valueFrom.secretKeyRef.key", k.Key, validation.IsConfigMapKey)
	}
}

// fieldPaths are the pod's fields that env may take.
var fieldPaths = []string{
	"metadata.name", "metadata.namespace", "metadata.uid", "spec.nodeName",
	"spec.serviceAccountName", "status.hostIP", "status.hostIPs", "status.podIP", "status.podIPs",
}

func (p *podRules) validateFieldRef(at string, ref *corev1.ObjectFieldSelector, allowed []string, user string) {
	p.oneOf(at+".apiVersion", ref.APIVersion, "v1")
	at, field := at+".fieldPath", ref.FieldPath
	for _, prefix := range []string{"metadata.labels['", "metadata.annotations['"} {
		if key, ok := strings.CutPrefix(field, prefix); ok && strings.HasSuffix(key, "']") {
			p.check(at, field, content.IsLabelKey(strings.ToLower(strings.TrimSuffix(key, "']"))))
			return
		}
	}
	if slices.Contains(allowed, field) {
		return
	}
	hint := "use " + phrase.JoinOr(allowed) + ", or metadata.labels['KEY']"
	if near := api.Nearest(field, allowed); near != "" {
		hint = api.DidYouMean(near)
	}
	p.add(api.CodeUnsupported, at, hint, "pod field %q is not supported in %s", field, user)
}

func (p *podRules) validateResources(at string, q corev1.ResourceRequirements) {
	for _, list := range []struct {
		name string
		m    corev1.ResourceList
	}{{".requests", q.Requests}, {".limits", q.Limits}} {
		for _, name := range slices.Sorted(maps.Keys(list.m)) {
			here := api.FieldPath(at+list.name, string(name))
			v := list.m[name]
			if v.Sign() < 0 {
				p.invalid(here, "must not be negative, got %s", v.String())
			}
			if (name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage) && v.MilliValue()%1000 != 0 {
				p.warn(api.CodeInvalid, here, "use M or Mi for megabytes; m means millibytes", "%s is not a whole number of bytes", v.String())
			}
			p.validateResourceName(here, string(name))
			if isExtendedResource(name) && v.MilliValue()%1000 != 0 {
				p.invalid(here, "must be an integer, got %s", v.String())
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(q.Requests)) {
		request := q.Requests[name]
		exact := isExtendedResource(name) || strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix)
		switch limit, ok := q.Limits[name]; {
		case exact && !ok:
			p.add(api.CodeRequired, api.FieldPath(at+".limits", string(name)), "set a limit equal to the request", "is required: %s cannot be overcommitted", name)
		case exact && request.Cmp(limit) != 0:
			p.invalid(api.FieldPath(at+".requests", string(name)), "must equal the limit %s: %s cannot be overcommitted", limit.String(), name)
		case ok && request.Cmp(limit) > 0:
			p.invalid(api.FieldPath(at+".requests", string(name)), "%s exceeds the limit %s", request.String(), limit.String())
		}
	}
}

// validateResourceName checks what a container can ask for: the standard names have no
// prefix, all others have one.
func (p *problems) validateResourceName(at, name string) {
	standard := []string{"cpu", "memory", "ephemeral-storage"}
	switch {
	case slices.Contains(standard, name), strings.HasPrefix(name, "hugepages-"):
	case strings.Contains(name, "/"):
		p.validateFormat(at, name, content.IsLabelKey)
	default:
		hint := "use " + phrase.JoinOr(standard) + ", or a domain-prefixed name"
		if near := api.Nearest(name, standard); near != "" {
			hint = api.RenameTo(near)
		}
		p.add(api.CodeInvalid, at, hint, "unknown container resource %q", name)
	}
}

func isExtendedResource(name corev1.ResourceName) bool {
	return strings.Contains(string(name), "/") && !strings.Contains(string(name), corev1.ResourceDefaultNamespacePrefix)
}

func (p *problems) validateResourceFieldRef(at string, r *corev1.ResourceFieldSelector) {
	if !strings.HasPrefix(r.Resource, "limits.hugepages-") && !strings.HasPrefix(r.Resource, "requests.hugepages-") {
		p.requireEnum(at+".resource", r.Resource, "limits.cpu", "limits.memory", "limits.ephemeral-storage", "requests.cpu", "requests.memory", "requests.ephemeral-storage")
	}
	switch divisor := r.Divisor; {
	case divisor.IsZero():
	case strings.HasSuffix(r.Resource, ".cpu"):
		p.oneOf(at+".divisor", divisor.String(), "1m", "1")
	default:
		p.oneOf(at+".divisor", divisor.String(), "1", "1k", "1M", "1G", "1T", "1P", "1E", "1Ki", "1Mi", "1Gi", "1Ti", "1Pi", "1Ei")
	}
}
