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

// AddPorts adds the new ports of a desired Service to doc, the document of the live one.
func AddPorts(doc map[string]any, live, desired object.Object) error {
	before, after := buildForm(live, object.Object{}), buildForm(desired, object.Object{})
	if before == nil || after == nil {
		return fmt.Errorf("widen %s: it is not a valid Service", live.Key())
	}

	var ports []corev1.ServicePort
	for _, port := range after.Spec.Ports {
		if _, exists := before.findPort(port); !exists {
			ports = append(ports, port)
		}
	}

	added := slices.Clone(ports)
	for _, port := range before.Spec.Ports {
		_, stays := after.findPort(port)
		if !stays || slices.ContainsFunc(added, func(p corev1.ServicePort) bool { return p.Name == port.Name }) {
			port = retirePort(port, added)
		}
		ports = append(ports, port)
	}
	return setPorts(doc, ports)
}

// KeepPorts returns the document of a Service with some ports of the live one beside its own.
func KeepPorts(desired, live object.Object, numbers []int32) (object.Object, error) {
	before, after := buildForm(live, object.Object{}), buildForm(desired, object.Object{})
	if before == nil || after == nil {
		return desired, fmt.Errorf("keep the ports of %s: it is not a valid Service", live.Key())
	}

	ports := slices.Clone(after.Spec.Ports)
	for _, port := range before.Spec.Ports {
		if _, stays := after.findPort(port); !stays && slices.Contains(numbers, port.Port) {
			ports = append(ports, retirePort(port, after.Spec.Ports))
		}
	}

	doc := desired.Tree()
	if err := setPorts(doc, ports); err != nil {
		return desired, err
	}
	return object.FromTree(doc)
}

// retirePort frees the name of a port, and its node port unless no other needs that.
func retirePort(port corev1.ServicePort, others []corev1.ServicePort) corev1.ServicePort {
	isHeir := func(p corev1.ServicePort) bool {
		return p.NodePort == port.NodePort || p.NodePort == 0 && p.Name == port.Name
	}
	if slices.ContainsFunc(others, isHeir) {
		port.NodePort = 0
	}

	protocol := strings.ToLower(string(cmp.Or(port.Protocol, corev1.ProtocolTCP)))
	port.Name = fmt.Sprintf("%s%d-%s", access.RetiringPrefix, port.Port, protocol)
	return port
}

// setPorts names a port that has no name, since a Service with several ports needs that.
func setPorts(doc map[string]any, ports []corev1.ServicePort) error {
	for i := range ports {
		ports[i].Name = cmp.Or(ports[i].Name, fmt.Sprint("port-", ports[i].Port))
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
