package apply

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// warnAboutListeners warns of the routes that ask for TLS, and whose listeners may serve plain HTTP.
func (p *planner) warnAboutListeners() {
	for _, it := range p.items {
		if it.doc.IsZero() || !reference.IsGatewayRoute(it.Key) || it.doc.Meta().Annotations[api.AnnotationRequiresTLS] != "true" {
			continue
		}

		for _, parent := range reference.ListGateways(reference.Node{Value: it.doc.Tree()}) {
			if problem := p.explainPlainHTTP(it.Key, parent); problem != "" {
				p.warnOnce(fmt.Sprintf("%s asks for TLS, but %s", it.Key, problem))
			}
		}
	}
}

// explainPlainHTTP returns "" if no listener of a parent serves a route without TLS.
func (p *planner) explainPlainHTTP(route object.Key, parent reference.Node) string {
	name := reference.FormatParent(route.Namespace, parent)
	gateway := p.facts.FindGateway(cmp.Or(parent.Text("namespace"), route.Namespace), parent.Text("name")).Gateway
	if !gateway.IsKnown() {
		return fmt.Sprintf("it is unknown whether %s serves HTTPS: %s", name, gateway.Unknown)
	}
	if gateway.Value.IsZero() {
		return "" // checkNeeds reports it
	}

	isPlain := func(listener reference.Node) bool {
		return listener.Text("protocol") == "HTTP" && cmp.Or(parent.Text("sectionName"), listener.Text("name")) == listener.Text("name")
	}
	if slices.ContainsFunc(reference.Node{Value: gateway.Value.Tree()}.Find("spec.listeners"), isPlain) {
		return name + " serves plain HTTP; name a listener with the protocol HTTPS"
	}
	return ""
}
