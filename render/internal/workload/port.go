package workload

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/reference"
)

// checkPorts warns of probes and hooks that connect to a port number that the pod does not
// declare. A container without ports says nothing about where it listens.
func (x *Index) checkPorts(c container) (found []api.Problem) {
	if len(c.Ports) == 0 {
		return nil
	}

	for _, h := range c.listHandlers() {
		path, port := h.findLocalPort()
		if port.Type != intstr.Int || port.IntVal <= 0 || port.IntVal > 65535 {
			continue // validation reports unknown names and invalid numbers
		}
		if declaresPort(c.pod, port.IntVal) || x.mentionsPort(c, port.IntVal) {
			continue
		}

		var declared []string
		for _, p := range c.Ports {
			declared = append(declared, strconv.Itoa(int(p.ContainerPort)))
		}
		hint := "use " + strings.Join(declared, " or ") + ", or declare the port if the program listens on it"
		found = append(found, newWarning(CodeUndeclaredPort, path, hint, "no container of the pod declares port %d", port.IntVal))
	}
	return found
}

// findLocalPort returns the port of the pod that a handler connects to, or zero values.
func (h handler) findLocalPort() (path string, port intstr.IntOrString) {
	switch {
	case h.HTTPGet != nil && h.HTTPGet.Host == "":
		return h.path + ".httpGet.port", h.HTTPGet.Port
	case h.TCPSocket != nil && h.TCPSocket.Host == "":
		return h.path + ".tcpSocket.port", h.TCPSocket.Port
	case h.GRPC != nil:
		return h.path + ".grpc.port", intstr.FromInt32(h.GRPC.Port)
	}
	return "", intstr.IntOrString{}
}

func declaresPort(pod *corev1.PodSpec, number int32) bool {
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		if slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.ContainerPort == number }) {
			return true
		}
	}
	return false
}

// mentionsPort reports whether the pod's command lines, variables or ConfigMaps contain a
// number. Programs often serve their health checks on a port that only a setting names.
func (x *Index) mentionsPort(c container, number int32) bool {
	var settings []string
	for _, other := range listContainers(x.byKey[c.owner]) {
		for _, t := range slices.Concat(other.listWords(), other.listValues()) {
			settings = append(settings, t.value)
		}
	}

	for _, r := range api.ListPodReferences(c.owner.Namespace, c.pod) {
		if o, isDefined := x.byKey[r.Key]; isDefined && api.ConfigMap.Is(o) {
			settings = append(settings, reference.Node{Value: o.Tree()}.Texts("data.*")...)
		}
	}

	mention := regexp.MustCompile(`(^|\D)` + strconv.Itoa(int(number)) + `(\D|$)`)
	return slices.ContainsFunc(settings, mention.MatchString)
}
