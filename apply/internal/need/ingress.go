package need

import (
	"fmt"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/protection"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

const hintIgnore = "list it in the annotation " + protection.AnnotationIgnore

// checkProtection requires that a route's controller reads the annotations that restrict access.
func checkProtection(in Input, o Object) []Finding {
	if !takesAnnotations(o) {
		return nil
	}

	annotations := o.Meta().Annotations
	if protection.HasUnusedPasswords(annotations) {
		return reportUnmet("add nginx.ingress.kubernetes.io/auth-type: basic", "it names passwords, but no controller asks for them without an auth-type")
	}

	keys, _ := protection.ListRestrictions(annotations)
	return checkAnnotations(in, o, keys, "everyone would be served")
}

// checkRedirect is like checkProtection for the annotations that demand HTTPS.
func checkRedirect(in Input, o Object) []Finding {
	if !takesAnnotations(o) {
		return nil
	}

	_, keys := protection.ListRestrictions(o.Meta().Annotations)
	return checkAnnotations(in, o, keys, "plain HTTP may be served")
}

func takesAnnotations(o Object) bool {
	return api.Ingress.Is(o.Object) || reference.IsGatewayRoute(o.Key())
}

func checkAnnotations(in Input, o Object, keys []string, consequence string) (findings []Finding) {
	if len(keys) == 0 {
		return nil
	}

	if reference.IsGatewayRoute(o.Key()) {
		findings = checkGatewayAnnotations(keys, consequence)
	} else {
		findings = checkIngressAnnotations(findClass(in, o), keys, consequence)
	}

	for i := range findings {
		findings[i].Path = api.FieldPath(".metadata.annotations", keys[0])
	}
	return findings
}

func findClass(in Input, o Object) facts.Fact[facts.IngressClass] {
	ingress, err := api.Decode[networkingv1.Ingress](o.Object)
	if err != nil {
		return facts.Fact[facts.IngressClass]{Unknown: err.Error()}
	}
	return in.Facts.FindIngressClass(ingress, o.Live.IsZero())
}

func checkIngressAnnotations(class facts.Fact[facts.IngressClass], keys []string, consequence string) []Finding {
	reason := class.Unknown
	if reason == "" && len(class.Value.Controllers) == 0 {
		reason = describeMissingClass(class.Value)
	}

	for _, controller := range class.Value.Controllers {
		ignored := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return protection.ReadsAnnotation(controller, key) })
		switch {
		case len(ignored) == 0 || controller == api.IngressController: // admission rejects what Writ's cluster ignores
		case !protection.IsKnownController(controller):
			reason = "Writ does not know the controller " + controller
		case class.Value.Name == render.DefaultClass && len(class.Value.Controllers) > 1:
			return reportUnmet("name the class of a controller that reads it: the cluster has "+strings.Join(class.Value.Choices, ", "),
				"it has no class, so %s may serve it and ignore %s; %s", controller, strings.Join(ignored, ", "), consequence)
		default:
			return reportUnmet("use that controller's own means, or the class of a controller that reads the annotation; if the Ingress is safe without it, "+hintIgnore,
				"its controller %s ignores %s, so %s", controller, strings.Join(ignored, ", "), consequence)
		}
	}

	if reason == "" {
		return nil
	}
	fix := "if you know the controller, or one whose annotations it reads, " + hintController(class.Value)
	return reportUnknown(reason, fix, "its controller enforces %s", strings.Join(keys, ", "))
}

// checkIngressController looks for the class of an Ingress.
func checkIngressController(in Input, o Object) []Finding {
	if !api.Ingress.Is(o.Object) {
		return nil
	}

	class := findClass(in, o)
	switch {
	case !class.IsKnown():
		return reportUnknown(class.Unknown, "if you know the controller, "+hintController(class.Value), "a controller serves it")
	case len(class.Value.Controllers) == 0:
		fix := "install a controller"
		if len(class.Value.Choices) > 0 {
			fix = "name one of the classes " + strings.Join(class.Value.Choices, ", ")
		}
		return reportUnmet(fix+"; if a controller needs no IngressClass, "+hintController(class.Value), "no controller will serve it: %s", describeMissingClass(class.Value))
	case class.Value.Name == render.DefaultClass && len(class.Value.Controllers) > 1:
		return reportUnmet("name one of the classes "+strings.Join(class.Value.Choices, ", "), "it has no class, and only a new Ingress gets the default, so several controllers or none may serve it")
	}
	return nil
}

func describeMissingClass(class facts.IngressClass) string {
	if class.Name == render.DefaultClass {
		return "the cluster has no IngressClass"
	}
	return "the cluster has no IngressClass " + class.Name
}

func hintController(class facts.IngressClass) string {
	return hintState(fmt.Sprintf("ingressClasses: {%s: CONTROLLER}", class.Name))
}
