package routers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// ReadAddress returns the public address that the status of a Service, a route or a Gateway
// shows, or "". The address of a Gateway's route is the name of its Gateway.
func ReadAddress(o object.Object) string {
	root := reference.Node{Value: o.Tree()}
	if parents := root.Find("status.parents.parentRef"); len(parents) > 0 {
		return "that of " + reference.FormatParent(o.Namespace(), parents[0])
	}

	const balancer = "status.loadBalancer.ingress."
	return cmp.Or(slices.Concat(root.Texts(balancer+"ip"), root.Texts(balancer+"hostname"), root.Texts("status.addresses.value"))...)
}

// IdentifyAddress returns a text that is equal for the objects that get one address from the
// controller. A Service and a Gateway have the zero Controller.
func (c Controller) IdentifyAddress(o object.Object) string {
	root := reference.Node{Value: o.Tree()}
	switch {
	case c.Name == api.IngressController: // it serves all classes
		return c.Name
	case !reference.IsRoute(o.Key()):
		return fmt.Sprintln(o.Key(), root.Text("spec.type"), root.Text("spec.gatewayClassName"), IsInternal(o.Meta().Annotations))
	}

	parts := []string{reference.ReadIngressClass(root)}
	for _, parent := range reference.ListGateways(root) {
		parts = append(parts, cmp.Or(parent.Text("namespace"), o.Namespace()), parent.Text("name"))
	}

	annotations := o.Meta().Annotations
	for _, key := range c.addressKeys {
		parts = append(parts, annotations[key])
	}
	if !c.SharesAddress {
		parts = append(parts, cmp.Or(annotations[c.groupKey], o.Key().String()))
	}
	return strings.Join(parts, " ")
}

// IsInternal recognizes the annotations by which clouds keep the load balancer of a Service private.
func IsInternal(annotations map[string]string) bool {
	for name, value := range annotations {
		if strings.Contains(name, "load-balancer") && (strings.EqualFold(value, "internal") || strings.HasSuffix(name, "-internal") && value != "false") {
			return true
		}
	}
	return false
}
