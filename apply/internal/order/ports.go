package order

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// A Service has both its old and its new ports during a rollout, and their names must differ.
//
// On Writ's cluster a Dependency follows the name, so the new port gets it at once. Kubernetes finds
// a port's pods by the name, and needs time to learn a new one. There the new port first comes under
// a spare name, and the two ports then exchange their names.

// AddPorts adds the new ports of a desired Service to doc, the document of the live one.
func AddPorts(doc map[string]any, live, desired object.Object, isKubernetes bool) error {
	before, after := buildForm(live, object.Object{}), buildForm(desired, object.Object{})
	if before == nil || after == nil {
		return fmt.Errorf("widen %s: it is not a valid Service", live.Key())
	}

	added := listAddedPorts(before, after)
	if isKubernetes {
		return setPorts(doc, addSparePorts(before.Spec.Ports, added))
	}

	ports := slices.Clone(added)
	for _, port := range before.Spec.Ports {
		if after.lacks(port) || findNamesake(added, port) != nil {
			port = retirePort(port, added)
		}
		ports = append(ports, port)
	}
	return setPorts(doc, ports)
}

func listAddedPorts(before, after *form) (added []corev1.ServicePort) {
	for _, port := range after.Spec.Ports {
		if before.lacks(port) {
			added = append(added, port)
		}
	}
	return added
}

// addSparePorts takes no name and no node port from the live ports.
func addSparePorts(live, added []corev1.ServicePort) []corev1.ServicePort {
	ports := slices.Clone(live)
	for _, port := range added {
		if holder := findNamesake(live, port); holder != nil {
			port.Name = nameRetiringPort(*holder)
		}
		for findNamesake(ports, port) != nil { // an earlier exchange has left that name to another port
			port.Name += "-2"
		}
		if slices.ContainsFunc(live, func(p corev1.ServicePort) bool { return p.NodePort == port.NodePort }) {
			port.NodePort = 0
		}
		ports = append(ports, port)
	}
	return ports
}

// hasSparePort reports whether a desired port is live under a spare name, which Kubernetes may not know yet.
func (s *service) hasSparePort() bool {
	return slices.ContainsFunc(s.live.Spec.Ports, func(port corev1.ServicePort) bool {
		return !s.final.lacks(port) && access.IsRetiringPort(port)
	})
}

// findNamesake returns the entry of ports that has the name of port, or nil. An empty name matches none.
func findNamesake(ports []corev1.ServicePort, port corev1.ServicePort) *corev1.ServicePort {
	i := slices.IndexFunc(ports, func(p corev1.ServicePort) bool { return p.Name == port.Name })
	if i < 0 || port.Name == "" {
		return nil
	}
	return &ports[i]
}

// KeepPorts returns the document of a Service with some ports of the live one beside its own.
func KeepPorts(desired, live object.Object, numbers []int32, isKubernetes bool) (object.Object, error) {
	before, after := buildForm(live, object.Object{}), buildForm(desired, object.Object{})
	if before == nil || after == nil {
		return desired, fmt.Errorf("keep the ports of %s: it is not a valid Service", live.Key())
	}

	ports := slices.Clone(after.Spec.Ports)
	for _, port := range before.Spec.Ports {
		if !after.lacks(port) || !slices.Contains(numbers, port.Port) {
			continue
		}

		kept := retirePort(port, after.Spec.Ports)
		if isKubernetes {
			kept.Name = cmp.Or(findKnownName(port, before, after), kept.Name)
		}
		ports = append(ports, kept)
	}

	doc := desired.Tree()
	if err := setPorts(doc, ports); err != nil {
		return desired, err
	}
	return object.FromTree(doc)
}

// findKnownName returns a name for a kept port that Kubernetes knows after [AddPorts], or "". That
// is its own name, or else the name that its heir gives up.
func findKnownName(port corev1.ServicePort, before, after *form) string {
	heir := findNamesake(after.Spec.Ports, port)
	if heir == nil {
		return nameExplicitly(port)
	}

	for _, former := range addSparePorts(before.Spec.Ports, listAddedPorts(before, after)) {
		if isSamePort(former, *heir) && findNamesake(after.Spec.Ports, former) == nil {
			return former.Name
		}
	}
	return ""
}

// retirePort frees the name of a port, and its node port unless no other needs that.
func retirePort(port corev1.ServicePort, others []corev1.ServicePort) corev1.ServicePort {
	isHeir := func(p corev1.ServicePort) bool {
		return p.NodePort == port.NodePort || p.NodePort == 0 && p.Name == port.Name
	}
	if slices.ContainsFunc(others, isHeir) {
		port.NodePort = 0
	}

	port.Name = nameRetiringPort(port)
	return port
}

func nameRetiringPort(port corev1.ServicePort) string {
	protocol := strings.ToLower(string(cmp.Or(port.Protocol, corev1.ProtocolTCP)))
	return fmt.Sprintf("%s%d-%s", access.RetiringPrefix, port.Port, protocol)
}

// nameExplicitly names a port that has no name, since a Service with several ports needs that.
func nameExplicitly(port corev1.ServicePort) string {
	return cmp.Or(port.Name, fmt.Sprint("port-", port.Port))
}

func setPorts(doc map[string]any, ports []corev1.ServicePort) error {
	for i := range ports {
		ports[i].Name = nameExplicitly(ports[i])
		ports[i].TargetPort = findTarget(ports[i])
	}

	encoded, err := json.Marshal(ports)
	if err != nil {
		return err
	}
	list, err := object.Unmarshal(encoded)
	if err != nil {
		return err
	}
	return unstructured.SetNestedField(doc, list, "spec", "ports")
}

// listPortNumbers returns the numbers of the ports of a Service that a Dependency names.
func listPortNumbers(service object.Object, names []api.PortName) (numbers []any) {
	if len(names) == 0 {
		return nil
	}

	for _, port := range buildForm(service, object.Object{}).selectPorts(names) {
		numbers = append(numbers, fmt.Sprint(port.Port))
	}
	return numbers
}
