package need

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// checkGatewayAnnotations reports the annotations of Ingress controllers. Only Kong also reads them on routes.
func checkGatewayAnnotations(keys []string, consequence string) []Finding {
	ignored := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return strings.HasPrefix(key, "konghq.com/") })
	if len(ignored) == 0 {
		return nil
	}

	return reportUnmet("use a filter or a policy of the Gateway's controller; if the route is right without the annotation, "+hintIgnore,
		"a Gateway ignores %s, so %s", strings.Join(ignored, ", "), consequence)
}

// checkGateways requires that each Gateway of a route exists, has a controller and admits the route.
func checkGateways(in Input, o Object) (findings []Finding) {
	if !reference.IsGatewayRoute(o.Key()) {
		return nil
	}

	route := reference.Node{Value: o.Tree()}
	if len(route.Find("spec.parentRefs")) == 0 {
		return reportUnmet("name a Gateway in spec.parentRefs", "no controller will serve it: it has no parent")
	}

	for _, parent := range listGateways(route) {
		findings = append(findings, checkGateway(in, o, parent)...)
	}
	return findings
}

// listGateways leaves out the parents of other kinds, such as a ListenerSet.
func listGateways(route reference.Node) []reference.Node {
	return slices.DeleteFunc(reference.ListGateways(route), func(parent reference.Node) bool { return cmp.Or(parent.Text("kind"), "Gateway") != "Gateway" })
}

// listListeners returns the listeners of a Gateway that a route's parent selects.
func listListeners(gateway object.Object, parent reference.Node) []reference.Node {
	return slices.DeleteFunc(reference.Node{Value: gateway.Tree()}.Find("spec.listeners"), func(listener reference.Node) bool {
		return cmp.Or(parent.Text("sectionName"), listener.Text("name")) != listener.Text("name")
	})
}

// checkListenerTLS requires that no listener serves plain HTTP for a route that asks for TLS.
func checkListenerTLS(in Input, o Object) (findings []Finding) {
	if !reference.IsGatewayRoute(o.Key()) || o.Meta().Annotations[api.AnnotationRequiresTLS] != "true" {
		return nil
	}

	isPlain := func(listener reference.Node) bool { return listener.Text("protocol") == "HTTP" }
	for _, parent := range listGateways(reference.Node{Value: o.Tree()}) {
		name := reference.FormatParent(o.Namespace(), parent)
		gateway := in.Facts.FindGateway(cmp.Or(parent.Text("namespace"), o.Namespace()), parent.Text("name")).Gateway

		if !gateway.IsKnown() {
			findings = append(findings, reportUnknown(gateway.Unknown, "", "%s serves HTTPS", name)...)
		} else if !gateway.Value.IsZero() && slices.ContainsFunc(listListeners(gateway.Value, parent), isPlain) {
			findings = append(findings, reportUnmet("name a listener for HTTPS; it has "+describeListeners(gateway.Value), "it asks for TLS, but %s serves plain HTTP", name)...)
		}
	}
	return findings
}

func checkGateway(in Input, o Object, parent reference.Node) []Finding {
	namespace := cmp.Or(parent.Text("namespace"), o.Namespace())
	name := namespace + "/" + parent.Text("name")
	found := in.Facts.FindGateway(namespace, parent.Text("name"))

	switch {
	case !found.Gateway.IsKnown():
		return reportUnknown(found.Gateway.Unknown, "", "a controller serves it")
	case found.Gateway.Value.IsZero():
		return reportUnmet("create it, or name one from 'kubectl get gateways -A'", "no controller will serve it: Gateway %s does not exist", name)
	case !found.Class.IsKnown():
		return reportUnknown(found.Class.Unknown, "", "a controller serves it")
	case found.Class.Value.IsZero():
		return reportUnmet("install its controller", "no controller will serve it: Gateway %s has the class %s, which does not exist", name, found.ClassName)
	case !in.isNew(found.Class.Value.Key()) && findCondition(found.Class.Value, "Accepted").Text("status") != "True":
		controller := reference.Node{Value: found.Class.Value.Tree()}.Text("spec.controllerName")
		return reportUnmet("check that it runs, with the Gateway API enabled", "no controller will serve it: %s has not accepted GatewayClass %s", controller, found.ClassName)
	}

	own := in.Facts.ReadNamespace(o.Namespace(), object.Object{})
	for _, listener := range listListeners(found.Gateway.Value, parent) {
		if admitsNamespace(listener, namespace == o.Namespace(), own) && matchesHost(listener.Text("hostname"), reference.ListRouteHosts(o.Object)) {
			return nil
		}
	}
	return reportUnmet("its listeners are "+describeListeners(found.Gateway.Value), "no listener of %s admits it", reference.FormatParent(o.Namespace(), parent))
}

func describeListeners(gateway object.Object) string {
	var texts []string
	for _, listener := range listListeners(gateway, reference.Node{}) {
		texts = append(texts, fmt.Sprintf("%s (%s, hosts: %s, namespaces: %s)", listener.Text("name"), listener.Text("protocol"),
			cmp.Or(listener.Text("hostname"), "*"), cmp.Or(listener.Text("allowedRoutes.namespaces.from"), "Same")))
	}
	return display.ListSome(texts)
}

// isNew reports whether the plan creates an object, which then has no status yet.
func (in Input) isNew(k object.Key) bool {
	return slices.ContainsFunc(in.Objects, func(o Object) bool { return o.Key() == k && o.Live.IsZero() })
}

// findCondition returns the zero Node if the status lacks the condition.
func findCondition(o object.Object, conditionType string) reference.Node {
	for _, condition := range (reference.Node{Value: o.Tree()}).Find("status.conditions") {
		if condition.Text("type") == conditionType {
			return condition
		}
	}
	return reference.Node{}
}

// admitsNamespace gives a listener the benefit of the doubt, since the apply waits for the route's status.
func admitsNamespace(listener reference.Node, isSame bool, namespace facts.Fact[facts.Namespace]) bool {
	switch listener.Text("allowedRoutes.namespaces.from") {
	case "", "Same":
		return isSame
	case "None":
		return false
	case "All":
		return true
	}

	var written metav1.LabelSelector
	fields, _ := listener.Get("allowedRoutes.namespaces.selector").Value.(map[string]any)
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &written); err != nil || !namespace.IsKnown() {
		return true
	}

	selector, err := metav1.LabelSelectorAsSelector(&written)
	return err != nil || selector.Matches(namespace.Value.Labels)
}

// matchesHost reports whether a listener's host name and any host name of a route have a host in common.
func matchesHost(listener string, hosts []string) bool {
	covers := func(wildcard, host string) bool {
		suffix, isWildcard := strings.CutPrefix(wildcard, "*")
		return wildcard == host || (isWildcard && strings.HasSuffix(host, suffix))
	}
	overlaps := func(host string) bool { return covers(listener, host) || covers(host, listener) }
	return listener == "" || len(hosts) == 0 || slices.ContainsFunc(hosts, overlaps)
}
