package admission

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podsecurity"
)

// containerFields are the supported pod fields for containers, security and
// DNS. Entries for containers also apply to initContainers, and entries for
// livenessProbe to all probes.
const containerFields = `
	activeDeadlineSeconds
	automountServiceAccountToken
	containers[].args[]
	containers[].command[]
	containers[].envFrom[].configMapRef.*
	containers[].envFrom[].prefix
	containers[].envFrom[].secretRef.*
	containers[].env[].name
	containers[].env[].value
	containers[].env[].valueFrom.configMapKeyRef.*
	containers[].env[].valueFrom.fieldRef.apiVersion = v1
	containers[].env[].valueFrom.fieldRef.fieldPath
	containers[].env[].valueFrom.resourceFieldRef.*
	containers[].env[].valueFrom.secretKeyRef.*
	containers[].image
	containers[].imagePullPolicy
	containers[].lifecycle.postStart.exec.command[]
	containers[].lifecycle.postStart.httpGet.host
	containers[].lifecycle.postStart.httpGet.httpHeaders[].*
	containers[].lifecycle.postStart.httpGet.path
	containers[].lifecycle.postStart.httpGet.port
	containers[].lifecycle.postStart.httpGet.scheme
	containers[].lifecycle.postStart.sleep.seconds
	containers[].lifecycle.preStop.exec.command[]
	containers[].lifecycle.preStop.httpGet.host
	containers[].lifecycle.preStop.httpGet.httpHeaders[].*
	containers[].lifecycle.preStop.httpGet.path
	containers[].lifecycle.preStop.httpGet.port
	containers[].lifecycle.preStop.httpGet.scheme
	containers[].lifecycle.preStop.sleep.seconds
	containers[].lifecycle.stopSignal
	containers[].livenessProbe.exec.command[]
	containers[].livenessProbe.failureThreshold
	containers[].livenessProbe.grpc.port
	containers[].livenessProbe.grpc.service
	containers[].livenessProbe.httpGet.host
	containers[].livenessProbe.httpGet.httpHeaders[].*
	containers[].livenessProbe.httpGet.path
	containers[].livenessProbe.httpGet.port
	containers[].livenessProbe.httpGet.scheme
	containers[].livenessProbe.initialDelaySeconds
	containers[].livenessProbe.periodSeconds
	containers[].livenessProbe.successThreshold
	containers[].livenessProbe.tcpSocket.host
	containers[].livenessProbe.tcpSocket.port
	containers[].livenessProbe.terminationGracePeriodSeconds
	containers[].livenessProbe.timeoutSeconds
	containers[].name
	containers[].ports[].containerPort
	containers[].ports[].name
	containers[].ports[].protocol = TCP UDP
	containers[].resizePolicy[].*
	containers[].resources.limits.*
	containers[].resources.requests.*
	containers[].restartPolicy = Always
	containers[].securityContext.allowPrivilegeEscalation
	containers[].securityContext.appArmorProfile.type = RuntimeDefault Unconfined
	containers[].securityContext.capabilities.add[]
	containers[].securityContext.capabilities.drop[]
	containers[].securityContext.procMount = Default
	containers[].securityContext.readOnlyRootFilesystem
	containers[].securityContext.runAsGroup
	containers[].securityContext.runAsNonRoot
	containers[].securityContext.runAsUser
	containers[].securityContext.seLinuxOptions.*
	containers[].securityContext.seccompProfile.type = RuntimeDefault
	containers[].securityContext.windowsOptions.gmsaCredentialSpec
	containers[].securityContext.windowsOptions.gmsaCredentialSpecName
	containers[].securityContext.windowsOptions.runAsUserName
	containers[].stdin
	containers[].stdinOnce
	containers[].terminationMessagePath
	containers[].terminationMessagePolicy
	containers[].tty
	containers[].workingDir
	dnsConfig.*
	dnsPolicy
	enableServiceLinks
	hostAliases[].*
	hostUsers = true
	hostname
	imagePullSecrets[].name
	os.name = linux
	readinessGates[].conditionType
	restartPolicy
	securityContext.appArmorProfile.type = RuntimeDefault Unconfined
	securityContext.fsGroup
	securityContext.fsGroupChangePolicy
	securityContext.runAsGroup
	securityContext.runAsNonRoot
	securityContext.runAsUser
	securityContext.seLinuxChangePolicy
	securityContext.seLinuxOptions.*
	securityContext.seccompProfile.type = RuntimeDefault
	securityContext.supplementalGroupsPolicy
	securityContext.supplementalGroups[]
	securityContext.sysctls[].*
	securityContext.windowsOptions.gmsaCredentialSpec
	securityContext.windowsOptions.gmsaCredentialSpecName
	securityContext.windowsOptions.runAsUserName
	serviceAccount
	serviceAccountName
	subdomain
	terminationGracePeriodSeconds
`

var containerRefusals = []refusal{
	{".spec.hostNetwork", "", api.CodeHostAccess, "a pod on the host network would bypass its declared dependencies", "remove it; publish ports with a Service of type NodePort"},
	{".spec.hostPID", "", api.CodeHostAccess, "a pod in the host PID namespace could enter other network namespaces", "remove it"},
	{".spec.hostIPC", "", api.CodeHostAccess, "a pod in the host IPC namespace could bypass its declared dependencies", "remove it"},
	{".spec.containers[].ports[].hostPort", "", api.CodeHostAccess, "a host port would be reachable without a declared dependency", "remove it; publish ports with a Service of type NodePort"},
	{".spec.containers[].securityContext.privileged", "", api.CodeHostAccess, "a privileged container could disable dependency enforcement", "remove it"},
}

// restrictPodRuntime rejects unsafe sysctls, and a restartPolicy on anything but
// a sidecar. at is the path of the pod spec.
func (p *problems) restrictPodRuntime(at string, s *corev1.PodSpec) {
	sysctls := deref(s.SecurityContext).Sysctls
	// As on Kubernetes, malformed names are reported first and alone.
	wellFormed := !slices.ContainsFunc(sysctls, func(s corev1.Sysctl) bool { return !isSysctlName(s.Name) })
	for i, sysctl := range sysctls {
		if wellFormed && !podsecurity.IsSafeSysctl(sysctl.Name) {
			p.add(api.CodeUnsupported, api.IndexPath(at+".securityContext.sysctls", i)+".name", "remove it"+orTargetKube, "not supported by Writ: unsafe sysctl %s", sysctl.Name)
		}
	}
	for i := range s.Containers {
		if deref(s.Containers[i].RestartPolicy) == corev1.ContainerRestartPolicyAlways {
			p.add(api.CodeUnsupported, api.IndexPath(at+".containers", i)+".restartPolicy", "remove it, or move the sidecar to initContainers", "not supported by Writ yet: restartPolicy of a regular container")
		}
	}
}

// restrictContainer rejects container settings that nodes cannot or must not run.
func (p *problems) restrictContainer(at string, c *corev1.Container) {
	p.restrictImage(at+".image", c.Image)
	if w := c.WorkingDir; w != "" && !strings.HasPrefix(w, "/") {
		p.invalid(at+".workingDir", "must be an absolute path, not %q", w)
	}
	restrictHosts := func(name string, h *corev1.HTTPGetAction, t *corev1.TCPSocketAction) {
		if h != nil {
			p.restrictProbeHost(at+name+".httpGet.host", h.Host)
		}
		if t != nil {
			p.restrictProbeHost(at+name+".tcpSocket.host", t.Host)
		}
	}
	if x := c.LivenessProbe; x != nil {
		restrictHosts(".livenessProbe", x.HTTPGet, x.TCPSocket)
	}
	if x := c.StartupProbe; x != nil {
		restrictHosts(".startupProbe", x.HTTPGet, x.TCPSocket)
	}
	if x := c.ReadinessProbe; x != nil {
		restrictHosts(".readinessProbe", x.HTTPGet, x.TCPSocket)
	}
	if x := deref(c.Lifecycle).PostStart; x != nil {
		restrictHosts(".lifecycle.postStart", x.HTTPGet, x.TCPSocket)
	}
	if x := deref(c.Lifecycle).PreStop; x != nil {
		restrictHosts(".lifecycle.preStop", x.HTTPGet, x.TCPSocket)
	}
	p.restrictCapabilities(at+".securityContext", c.SecurityContext)
}

// reference is [registry[:port]/]repository[:tag][@digest], after the grammar
// of the OCI distribution specification.
var reference = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?(:[0-9]+)?/)?` +
		`[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*(/[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*)*` +
		`(:[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?(@[a-z0-9]+:[a-f0-9]{32,})?$`)
})

func (p *problems) restrictImage(at, image string) {
	if image != "" && (len(image) > 512 || !reference().MatchString(image)) {
		hint := ""
		if lower := strings.ToLower(image); lower != image && reference().MatchString(lower) {
			hint = "write the repository in lower case"
		}
		p.add(api.CodeInvalid, at, hint, "%q is not an image reference", image)
	}
}

// restrictProbeHost refuses probes of anything but the pod itself: the node makes
// them, so they could reach what the pod may not.
func (p *problems) restrictProbeHost(at, host string) {
	if host != "" {
		p.add(api.CodeProbeHost, at, "remove it; probes connect to the pod IP", "a probe must not set host")
	}
}

// bypass are the capabilities with which a container could get around
// enforcement (rule DEP010).
var bypass = []string{"ALL", "NET_ADMIN", "NET_RAW", "SYS_ADMIN"}

func (p *problems) restrictCapabilities(at string, s *corev1.SecurityContext) {
	if s == nil || s.Capabilities == nil {
		return
	}
	for i, c := range s.Capabilities.Add {
		path := api.IndexPath(at+".capabilities.add", i)
		_, supported := podsecurity.LookupCapability(string(c))
		switch name := strings.TrimPrefix(strings.ToUpper(string(c)), "CAP_"); {
		case slices.Contains(bypass, name):
			p.add(api.CodeHostAccess, path, "remove it"+orTargetKube, "with %s a container could bypass its declared dependencies", c)
		case !supported:
			p.add(api.CodeUnsupported, path, "remove it"+orTargetKube, "not supported by Writ yet: capability %s", c)
		}
	}
}
