package facts

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/routers"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// Router is who serves a route.
type Router struct {
	routers.Controller
	// Class is the name of the Ingress's class, or render.DefaultClass. Choices lists the cluster's IngressClasses.
	Class   string
	Choices []string
	// IsAbsent says that the cluster is known to lack the class or the Gateway.
	IsAbsent bool
}

// FindRouter returns who will serve a route. stored is the route as the server has it, with the
// class that it got by default. It is zero for a new route.
func (s *Set) FindRouter(route, stored object.Object) Fact[Router] {
	if api.Ingress.Is(route) {
		return s.findIngressRouter(route, stored)
	}

	parents := reference.ListGateways(reference.Node{Value: route.Tree()})
	if len(parents) == 0 { // the other kinds belong to one controller each
		return Fact[Router]{Value: Router{Controller: routers.Find(route.Group() + "/")}}
	}
	return s.FindGatewayRouter(route.Namespace(), parents[0])
}

// FindGatewayRouter returns the controller of one parent of a route in namespace.
func (s *Set) FindGatewayRouter(namespace string, parent reference.Node) Fact[Router] {
	k := object.Key{Namespace: cmp.Or(parent.Text("namespace"), namespace), Name: parent.Text("name")}
	found := s.FindGateway(k.Namespace, k.Name)

	name := ""
	if !found.Class.Value.IsZero() {
		name = reference.Node{Value: found.Class.Value.Tree()}.Text("spec.controllerName")
	}
	router := Fact[Router]{Value: Router{Controller: routers.FindForGateway(name, k)}}
	if name == "" {
		unread := cmp.Or(found.Gateway.Unknown, found.Class.Unknown)
		router.Value.IsAbsent = unread == ""
		router.Unknown = cmp.Or(unread, reference.FormatParent(namespace, parent)+" or its class does not exist")
	}
	return router
}

func (s *Set) findIngressRouter(route, stored object.Object) Fact[Router] {
	name := reference.ReadIngressClass(reference.Node{Value: route.Tree()})
	if name == "" && !stored.IsZero() {
		name = reference.ReadIngressClass(reference.Node{Value: stored.Tree()})
	}

	listed := s.List(api.IngressClass, "")
	found := Router{Class: cmp.Or(name, render.DefaultClass)}
	for _, o := range listed.Value {
		found.Choices = append(found.Choices, o.Name())

		// Kubernetes gives only a new Ingress the default class.
		isDefault := o.Meta().Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true"
		if o.Name() == name || (name == "" && isDefault && (stored.IsZero() || s.IsWrit())) {
			found.readClass(o)
		}
	}

	switch stated := s.Stated.IngressClasses[found.Class]; {
	case s.IsWrit():
		found.Controller = routers.Find(cmp.Or(found.Name, api.IngressController))
	case stated != "" && !found.IsKnown():
		found.Controller = routers.Find(stated)
	case found.Name != "":
	case gkeClasses[name] != "" && !(reference.Node{Value: route.Tree()}).Has("spec.ingressClassName") && s.isGKE(name, listed):
		found.Controller = routers.Find(gkeClasses[name])
	case !listed.IsKnown():
		return Fact[Router]{Value: found, Unknown: listed.Unknown}
	case name == "":
		return Fact[Router]{Value: found, Unknown: "it has no class, and gets none by default"}
	default:
		found.IsAbsent = true
		return Fact[Router]{Value: found, Unknown: "the cluster has no IngressClass " + name}
	}
	return Fact[Router]{Value: found}
}

// gkeClasses has the values of the annotation for the class that GKE serves. It ignores the field.
var gkeClasses = map[string]string{"": routers.GKE, "gce": routers.GKE, "gce-internal": routers.RegionalGKE, "gce-regional-external": routers.RegionalGKE}

// isGKE reports whether GKE's controller serves a class. An unread default class would come first.
func (s *Set) isGKE(class string, classes Fact[[]object.Object]) bool {
	return (class != "" || classes.IsKnown()) && s.Serves("cloud.google.com", "BackendConfig").Value
}

// readClass also notes where the pods are. The charts give a class two labels of its pods.
func (r *Router) readClass(class object.Object) {
	r.Controller = routers.Find(reference.Node{Value: class.Tree()}.Text("spec.controller"))
	r.Home = class.Meta().Annotations["meta.helm.sh/release-namespace"]

	const labelInstance = "app.kubernetes.io/instance"
	if own := class.Meta().Labels; r.Pods != nil && own[routers.LabelName] != "" && own[labelInstance] != "" {
		r.Pods = []labels.Set{{routers.LabelName: own[routers.LabelName], labelInstance: own[labelInstance]}}
	}
}

// FindRouterPods returns the pods of a router. own are workloads of the release. Anybody can
// label a pod, so pods in several namespaces are no answer.
func (s *Set) FindRouterPods(r Router, own []object.Object) Fact[render.Caller] {
	if s.IsOffline() {
		return Fact[render.Caller]{Unknown: offline}
	}

	selectors := map[string]labels.Set{}
	for _, selector := range r.Pods {
		candidates := slices.Clone(own)
		for _, kind := range []api.Kind{api.Deployment, api.DaemonSet, api.Pod} {
			found := s.listLive(kind, api.ListOptions{Namespace: r.Home, LabelSelector: selector.String()})
			if unread := s.explain(found.err, "list", kind.Resource+" in other namespaces"); unread != "" {
				return Fact[render.Caller]{Unknown: unread}
			}
			candidates = append(candidates, found.items...)
		}

		for _, o := range candidates {
			pods, _ := api.PodTemplate(o)
			if pods == nil || !selector.AsSelector().Matches(labels.Set(pods.Labels)) || o.Namespace() != cmp.Or(r.Home, o.Namespace()) {
				continue
			}
			if pods.Spec.HostNetwork {
				return Fact[render.Caller]{Unknown: "the pods of " + r.Name + " use the addresses of their nodes"}
			}
			selectors[o.Namespace()] = selector
		}
	}

	switch namespaces := slices.Sorted(maps.Keys(selectors)); len(namespaces) {
	case 0:
		return Fact[render.Caller]{Unknown: "Writ finds no pods of " + r.Name}
	case 1:
		return Fact[render.Caller]{Value: render.Caller{Namespace: namespaces[0], Selector: selectors[namespaces[0]]}}
	default:
		return Fact[render.Caller]{Unknown: "the namespaces " + strings.Join(namespaces, ", ") + " all have pods with the labels of " + r.Name}
	}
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
