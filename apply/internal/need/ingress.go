package need

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/routers"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/protection"
	"github.com/writ-dev/writ/cluster/reference"
)

const hintIgnore = "list it in the annotation " + protection.AnnotationIgnore

// readDemands returns nothing for an object that takes no annotations of Ingress controllers.
func readDemands(o object.Object) protection.Demands {
	if !api.Ingress.Is(o) && !reference.IsGatewayRoute(o.Key()) {
		return protection.Demands{}
	}
	return protection.ReadDemands(o.Meta().Annotations)
}

// checkProtection requires that a route's controller reads the annotations that restrict access.
func checkProtection(in Input, o Object) []Finding {
	if reference.IsRoute(o.Key()) && protection.HasUnusedPasswords(o.Meta().Annotations) {
		return reportUnmet("add nginx.ingress.kubernetes.io/auth-type: basic", "it names passwords, but no controller asks for them without an auth-type")
	}
	return checkAnnotations(in, o, readDemands(o.Object).Access, "everyone would be served")
}

// checkRouting is like checkProtection for the annotations that change routing.
func checkRouting(in Input, o Object) []Finding {
	return checkAnnotations(in, o, readDemands(o.Object).Routing, "requests would not be routed as written")
}

// checkPlainHTTP requires that plain HTTP does not reach a route that demands HTTPS, or that has
// both a certificate and a protection.
func checkPlainHTTP(in Input, o Object) []Finding {
	demands := readDemands(o.Object)
	annotations := o.Meta().Annotations
	if annotations[api.AnnotationRequiresTLS] == "true" {
		return nil // see checkListenerTLS
	}
	if !api.Ingress.Is(o.Object) {
		return checkAnnotations(in, o, demands.HTTPS, "plain HTTP would be served")
	}

	router := findRouter(in, o)
	c := router.Value.Controller
	hasSpec := reference.Node{Value: o.Tree()}.Has("spec.tls")
	hasTLS := hasSpec || slices.ContainsFunc(c.TLSKeys, func(key string) bool { return annotations[key] != "" })
	isSet := func(a routers.Annotation) bool { return strings.ReplaceAll(annotations[a.Key], " ", "") == a.Value }
	filters := readMiddlewares(in, o.Object)
	if (hasSpec && c.RedirectsHTTP) || slices.ContainsFunc(demands.HTTPS, c.Reads) || slices.ContainsFunc(c.HTTPSOnly, isSet) || filters.redirects {
		return nil
	}

	fix := "add the annotation with which its controller redirects to HTTPS"
	if len(c.HTTPSOnly) > 0 {
		fix = "add the annotation " + c.HTTPSOnly[0].String()
	}
	switch {
	case len(demands.HTTPS) > 0:
		return checkAnnotations(in, o, demands.HTTPS, "plain HTTP would be served")
	case hasSpec && c.ListenKey != "" && annotations[c.ListenKey] == "":
		return reportUnmet(fix, "it asks for TLS, but %s may serve only plain HTTP", c.Name)
	case hasTLS && router.IsKnown() && len(listProtections(in, o.Object)) > 0:
		return reportUnmet(fix, "it has a protection and a certificate, but %s would also serve plain HTTP", c.Name)
	}
	return nil
}

func checkAnnotations(in Input, o Object, keys []string, consequence string) (findings []Finding) {
	if len(keys) == 0 {
		return nil
	}

	if reference.IsGatewayRoute(o.Key()) {
		findings = checkGatewayAnnotations(keys, consequence)
	} else {
		findings = checkIngressAnnotations(findRouter(in, o), keys, consequence)
	}

	for i := range findings {
		findings[i].Path = api.FieldPath(".metadata.annotations", keys[0])
	}
	return findings
}

func findRouter(in Input, o Object) facts.Fact[facts.Router] {
	if o.Live.IsZero() {
		return in.Facts.FindRouter(o.Object, object.Object{})
	}
	return in.Facts.FindRouter(o.Object, o.Object)
}

func checkIngressAnnotations(router facts.Fact[facts.Router], keys []string, consequence string) []Finding {
	c := router.Value.Controller
	ignored := strings.Join(slices.DeleteFunc(slices.Clone(keys), c.Reads), ", ")
	switch {
	case ignored == "" || c.Name == api.IngressController: // admission rejects what Writ's cluster ignores
		return nil
	case !c.IsKnown():
		reason := cmp.Or(router.Unknown, "Writ does not know the controller "+c.Name)
		return reportUnknown(reason, hintController(router.Value), "its controller acts on %s", ignored)
	}

	fix := "use that controller's own means, or the class of a controller that reads the annotation; if the Ingress is right without it, " + hintIgnore
	return reportUnmet(fix, "its controller %s ignores %s, so %s", c.Name, ignored, consequence)
}

// checkIngressController looks for the class of an Ingress.
func checkIngressController(in Input, o Object) []Finding {
	if !api.Ingress.Is(o.Object) {
		return nil
	}

	switch router := findRouter(in, o); {
	case router.Value.IsAbsent:
		return reportUnmet(hintController(router.Value), "no controller will serve it: %s", router.Unknown)
	case !router.IsKnown():
		return reportUnknown(router.Unknown, hintController(router.Value), "a controller serves it")
	}
	return nil
}

func hintController(r facts.Router) string {
	hint := "if you know the controller, or one whose annotations it reads, " + hintState(fmt.Sprintf("ingressClasses: {%s: CONTROLLER}", r.Class))
	if r.Name == "" && len(r.Choices) > 0 {
		return "name one of the classes " + strings.Join(r.Choices, ", ") + "; " + hint
	}
	return hint
}
