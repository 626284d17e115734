package policyprobe

import (
	"maps"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	controlPort       = 8080
	ingressDeniedPort = 8081
	egressDeniedPort  = 8082

	// selectorLabel holds the name of a probe pod, which is unique to its run.
	selectorLabel = api.Group + "/policy-probe"
	containerName = "probe"
	documentRoot  = "/www"
	// nobodyID is the user and group of the containers.
	nobodyID int64 = 65534

	// clientSeconds is how long the client waits for the rules to take effect.
	clientSeconds = 20
	// deadlineMargin is how long the pods of a killed run outlive its timeout.
	deadlineMargin = 30 * time.Second
)

func (p *probe) buildServerPolicy() *networkingv1.NetworkPolicy {
	return &networkingv1.NetworkPolicy{
		ObjectMeta: p.buildMetadata(p.serverName),
		Spec: networkingv1.NetworkPolicySpec{
			PodSelector: *selectPod(p.serverName),
			PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress},
			Ingress: []networkingv1.NetworkPolicyIngressRule{{
				From:  []networkingv1.NetworkPolicyPeer{{PodSelector: selectPod(p.clientName)}},
				Ports: buildPolicyPorts(controlPort, egressDeniedPort),
			}},
		},
	}
}

func (p *probe) buildClientPolicy() *networkingv1.NetworkPolicy {
	return &networkingv1.NetworkPolicy{
		ObjectMeta: p.buildMetadata(p.clientName),
		Spec: networkingv1.NetworkPolicySpec{
			PodSelector: *selectPod(p.clientName),
			PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeEgress},
			Egress: []networkingv1.NetworkPolicyEgressRule{{
				To:    []networkingv1.NetworkPolicyPeer{{PodSelector: selectPod(p.serverName)}},
				Ports: buildPolicyPorts(controlPort, ingressDeniedPort),
			}},
		},
	}
}

func (p *probe) buildServerPod() *corev1.Pod {
	pod := p.buildPod(p.serverName, buildCommand(serverScript, listPortArgs()...))
	pod.Spec.Volumes = []corev1.Volume{{
		Name:     "www",
		EmptyDir: &corev1.EmptyDirVolumeSource{},
	}}

	container := &pod.Spec.Containers[0]
	container.WorkingDir = documentRoot
	container.VolumeMounts = []corev1.VolumeMount{{Name: "www", MountPath: documentRoot}}

	// An exec probe stays inside the pod, where no policy applies.
	container.ReadinessProbe = &corev1.Probe{
		Exec:           &corev1.ExecAction{Command: buildCommand(readinessScript, listPortArgs()...)},
		PeriodSeconds:  1,
		TimeoutSeconds: 10,
	}

	return pod
}

func (p *probe) buildClientPod(serverIP string) *corev1.Pod {
	host := serverIP
	if strings.Contains(serverIP, ":") {
		host = "[" + serverIP + "]"
	}

	args := append([]string{host, strconv.Itoa(clientSeconds)}, listPortArgs()...)
	return p.buildPod(p.clientName, buildCommand(clientScript, args...))
}

// buildPod returns a pod that satisfies the restricted Pod Security level.
func (p *probe) buildPod(name string, command []string) *corev1.Pod {
	lifetime := p.options.Timeout + deadlineMargin
	user := new(nobodyID)
	if p.options.IsOpenShift {
		user = nil
	}

	return &corev1.Pod{
		ObjectMeta: p.buildMetadata(name),
		Spec: corev1.PodSpec{
			Containers:                    []corev1.Container{buildContainer(p.options.Image, command)},
			RestartPolicy:                 corev1.RestartPolicyNever,
			NodeSelector:                  map[string]string{corev1.LabelOSStable: "linux"},
			ActiveDeadlineSeconds:         new(int64(lifetime.Seconds())),
			TerminationGracePeriodSeconds: new(int64(0)),
			AutomountServiceAccountToken:  new(false),
			EnableServiceLinks:            new(false),
			SecurityContext: &corev1.PodSecurityContext{
				RunAsNonRoot:   new(true),
				RunAsUser:      user,
				RunAsGroup:     user,
				SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
			},
		},
	}
}

func buildContainer(image string, command []string) corev1.Container {
	return corev1.Container{
		Name:                     containerName,
		Image:                    image,
		ImagePullPolicy:          corev1.PullIfNotPresent,
		Command:                  command,
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{
				corev1.ResourceCPU:    resource.MustParse("10m"),
				corev1.ResourceMemory: resource.MustParse("16Mi"),
			},
			Limits: corev1.ResourceList{
				corev1.ResourceCPU:    resource.MustParse("200m"),
				corev1.ResourceMemory: resource.MustParse("64Mi"),
			},
		},
		SecurityContext: &corev1.SecurityContext{
			AllowPrivilegeEscalation: new(false),
			ReadOnlyRootFilesystem:   new(true),
			Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
		},
	}
}

func (p *probe) buildMetadata(name string) metav1.ObjectMeta {
	labels := map[string]string{}
	maps.Copy(labels, p.options.Labels)
	labels[selectorLabel] = name

	return metav1.ObjectMeta{Name: name, Namespace: p.options.Namespace, Labels: labels}
}

func selectPod(name string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{selectorLabel: name}}
}

func buildPolicyPorts(numbers ...int32) []networkingv1.NetworkPolicyPort {
	var ports []networkingv1.NetworkPolicyPort
	for _, number := range numbers {
		ports = append(ports, networkingv1.NetworkPolicyPort{
			Protocol: new(corev1.ProtocolTCP),
			Port:     new(intstr.FromInt32(number)),
		})
	}
	return ports
}

// listPortArgs returns the ports in the order that clientScript expects.
func listPortArgs() []string {
	return []string{strconv.Itoa(controlPort), strconv.Itoa(ingressDeniedPort), strconv.Itoa(egressDeniedPort)}
}
