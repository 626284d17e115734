package admission

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// containerFields are the supported pod fields for containers, security and
// DNS. Entries for containers also apply to initContainers, and entries for
// livenessProbe to all probes.
const containerFields = `
	activeDeadlineSeconds = 0
	automountServiceAccountToken
	containers[].args[]
	containers[].command[]
	containers[].env[].name
	containers[].env[].value
	containers[].env[].valueFrom.configMapKeyRef.*
	containers[].env[].valueFrom.fieldRef.apiVersion = v1
	containers[].env[].valueFrom.fieldRef.fieldPath
	containers[].env[].valueFrom.secretKeyRef.*
	containers[].envFrom[].configMapRef.*
	containers[].envFrom[].prefix
	containers[].envFrom[].secretRef.*
	containers[].image
	containers[].imagePullPolicy
	containers[].livenessProbe.exec.command[]
	containers[].livenessProbe.failureThreshold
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
	containers[].resources.limits.*
	containers[].resources.requests.*
	containers[].securityContext.allowPrivilegeEscalation = false
	containers[].securityContext.capabilities.add[]
	containers[].securityContext.capabilities.drop[]
	containers[].securityContext.procMount = Default
	containers[].securityContext.readOnlyRootFilesystem
	containers[].securityContext.runAsGroup
	containers[].securityContext.runAsNonRoot
	containers[].securityContext.runAsUser
	containers[].securityContext.seccompProfile.type = RuntimeDefault
	containers[].stdin
	containers[].stdinOnce
	containers[].terminationMessagePath = /dev/termination-log
	containers[].terminationMessagePolicy = File
	containers[].tty
	containers[].workingDir
	dnsPolicy = ClusterFirst
	enableServiceLinks
	hostUsers = true
	hostname
	restartPolicy
	securityContext.runAsGroup
	securityContext.runAsNonRoot
	securityContext.runAsUser
	securityContext.seccompProfile.type = RuntimeDefault
	serviceAccount
	serviceAccountName
	subdomain
	terminationGracePeriodSeconds
`

var containerRefusals = []refusal{
	{".spec.hostNetwork", "", api.CodeHostAccess, "a pod on the host's network would bypass its declared dependencies", "remove it; publish ports with a Service of type NodePort"},
	{".spec.hostPID", "", api.CodeHostAccess, "a pod that sees the host's processes could enter their networks", "remove it"},
	{".spec.hostIPC", "", api.CodeHostAccess, "a pod in the host's IPC namespace could talk past its declared dependencies", "remove it"},
	{".spec.containers[].ports[].hostPort", "", api.CodeHostAccess, "a host port would be reachable by what did not declare it", "remove it; publish ports with a Service of type NodePort"},
	{".spec.containers[].securityContext.privileged", "", api.CodeHostAccess, "a privileged container could switch enforcement off", "remove it"},
	{".spec.containers[].securityContext.allowPrivilegeEscalation", "", api.CodeUnsupported, "not supported by Writ: containers never gain privileges", "use false, or remove it"},
	{".spec.containers[].lifecycle", "", api.CodeUnsupported, "not supported by Writ yet: lifecycle hooks", "remove it; handle SIGTERM in the program"},
	{".spec.containers[].livenessProbe.grpc", "", api.CodeUnsupported, "not supported by Writ yet: gRPC probes", "use httpGet, tcpSocket or exec"},
	{".spec.containers[].restartPolicy", "", api.CodeUnsupported, "not supported by Writ yet: sidecar containers", "move it to containers"},
	{".spec.containers[].terminationMessagePolicy", "", api.CodeUnsupported, "not supported by Writ yet: termination messages", "use File, or remove it"},
	{".spec.imagePullSecrets", "", api.CodeUnsupported, "not supported by Writ yet: images come from the local store", "remove it"},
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
		p.add(api.CodeProbeHost, at, "remove it; a probe goes to the pod itself", "a probe may not name a host")
	}
}

// usual are the capabilities that root has in every container; other users
// have none. Adding them changes nothing.
var usual = []string{"CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "NET_BIND_SERVICE", "SETGID", "SETPCAP", "SETUID"}

// bypass are the capabilities with which a container could get around
// enforcement (rule DEP010).
var bypass = []string{"ALL", "NET_ADMIN", "NET_RAW", "SYS_ADMIN"}

func (p *problems) restrictCapabilities(at string, s *corev1.SecurityContext) {
	if s == nil || s.Capabilities == nil {
		return
	}
	for i, c := range s.Capabilities.Add {
		path := api.IndexPath(at+".capabilities.add", i)
		switch name := strings.TrimPrefix(strings.ToUpper(string(c)), "CAP_"); {
		case slices.Contains(bypass, name):
			p.add(api.CodeHostAccess, path, "remove it"+orTargetKube, "with %s a container could get around its declared dependencies", c)
		case !slices.Contains(usual, name):
			p.add(api.CodeUnsupported, path, "remove it", "not supported by Writ yet: capability %s", c)
		}
	}
}
