package facts

import (
	"cmp"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/protection"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// IngressClass is the class that an Ingress asks for, and who serves it.
type IngressClass struct {
	// Name is render.DefaultClass if the Ingress names no class.
	Name string
	// Controllers may serve the Ingress. There is none if no IngressClass matches.
	Controllers []string
	// Choices are the names of the cluster's IngressClasses.
	Choices []string
}

// FindIngressClass returns who will serve an Ingress. isNew says that the plan creates it.
func (s *Set) FindIngressClass(in *networkingv1.Ingress, isNew bool) Fact[IngressClass] {
	listed := s.List(api.IngressClass, "")

	var classes []*networkingv1.IngressClass
	for _, o := range listed.Value {
		if class, err := api.Decode[networkingv1.IngressClass](o); err == nil { // the server has validated it
			classes = append(classes, class)
		}
	}

	name := api.FindIngressClass(in)
	found := IngressClass{Name: cmp.Or(name, render.DefaultClass)}
	if s.IsWrit() && api.IsIngressServed(in, classes) {
		found.Controllers = []string{api.IngressController}
		return Fact[IngressClass]{Value: found}
	}

	// Only a new Ingress gets the default class. Any controller may claim one without a class.
	isDefault := func(c *networkingv1.IngressClass) bool {
		return c.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true"
	}
	getsDefault := isNew && slices.ContainsFunc(classes, isDefault)
	for _, class := range classes {
		found.Choices = append(found.Choices, class.Name)
		if class.Name == name || (name == "" && (!getsDefault || isDefault(class))) {
			found.Controllers = append(found.Controllers, class.Spec.Controller)
		}
	}

	stated := s.Stated.IngressClasses[found.Name]
	if stated != "" && !slices.ContainsFunc(found.Controllers, protection.IsKnownController) {
		found.Controllers = []string{stated}
		return Fact[IngressClass]{Value: found}
	}
	if name != "" && len(found.Controllers) > 0 {
		return Fact[IngressClass]{Value: found}
	}
	return Fact[IngressClass]{Value: found, Unknown: listed.Unknown}
}

// Gateway is a Gateway with its class. Each object is zero if it does not exist.
type Gateway struct {
	Gateway   Fact[object.Object]
	ClassName string
	Class     Fact[object.Object]
}

// FindGateway returns a Gateway and its GatewayClass.
func (s *Set) FindGateway(namespace, name string) Gateway {
	found := Gateway{Gateway: s.Get(object.Key{Group: reference.GatewayGroup, Kind: "Gateway", Namespace: namespace, Name: name})}
	if found.Gateway.Value.IsZero() {
		return found
	}

	found.ClassName = reference.Node{Value: found.Gateway.Value.Tree()}.Text("spec.gatewayClassName")
	found.Class = s.Get(object.Key{Group: reference.GatewayGroup, Kind: "GatewayClass", Name: found.ClassName})
	return found
}

// MayHaveTraefik is false only if the cluster is known to have neither Traefik's class nor its kinds.
func (s *Set) MayHaveTraefik() bool {
	isTraefiks := func(class object.Object) bool {
		return strings.HasPrefix(reference.Node{Value: class.Tree()}.Text("spec.controller"), "traefik.io/")
	}

	classes := s.List(api.IngressClass, "")
	return !classes.IsKnown() || slices.ContainsFunc(classes.Value, isTraefiks) || s.Serves("traefik.io", "Middleware").Value
}
