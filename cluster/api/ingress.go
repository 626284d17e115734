package api

import (
	"slices"
	"strings"
	"unicode"

	networkingv1 "k8s.io/api/networking/v1"
)

const (
	// AnnotationShareHosts on an Ingress lists the namespaces that may also route its
	// hosts, separated by commas; "*" is all of them.
	AnnotationShareHosts = "writ.dev/share-hosts"
	// AnnotationDeniedHosts is set by the server on an Ingress. It lists the hosts that
	// are no longer shared with its namespace, and so are not served.
	AnnotationDeniedHosts = "writ.dev/denied-hosts"
	// AnyHost represents the host of an Ingress rule that names none.
	AnyHost = "*"
	// IngressController is the spec.controller of an IngressClass that Writ serves.
	IngressController = "writ.dev/ingress"
)

// FindIngressClass returns the name of the class that an Ingress asks for, or "".
func FindIngressClass(in *networkingv1.Ingress) string {
	if in.Spec.IngressClassName != nil {
		return *in.Spec.IngressClassName
	}
	return in.Annotations["kubernetes.io/ingress.class"]
}

// IsIngressServed reports whether Writ's cluster serves an Ingress. It serves all but
// those whose class exists and names another controller, so that manifests written for
// a class such as "nginx" work unchanged.
func IsIngressServed(in *networkingv1.Ingress, classes []*networkingv1.IngressClass) bool {
	name := FindIngressClass(in)
	return !slices.ContainsFunc(classes, func(c *networkingv1.IngressClass) bool {
		isDefault := c.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true"
		isSelected := c.Name == name || name == "" && isDefault
		return isSelected && c.Spec.Controller != IngressController
	})
}

// ListIngressHosts returns the sorted, deduplicated hosts of an Ingress's rules and
// TLS entries. They include [AnyHost] if the Ingress has no rules, or a rule without a
// host.
func ListIngressHosts(in *networkingv1.Ingress) []string {
	var hosts []string
	for _, rule := range in.Spec.Rules {
		hosts = append(hosts, rule.Host)
	}
	if len(hosts) == 0 || slices.Contains(hosts, "") {
		hosts = append(hosts, AnyHost)
	}
	for _, t := range in.Spec.TLS {
		hosts = append(hosts, t.Hosts...)
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Compact(hosts), func(host string) bool { return host == "" })
}

// FindWildcardHost returns the wildcard that matches host by replacing its first
// label: "*.example.com" for "www.example.com".
func FindWildcardHost(host string) string {
	_, parent, _ := strings.Cut(host, ".")
	return "*." + parent
}

// Namespaces is a list of namespace names, in which "*" matches all namespaces.
type Namespaces []string

// Contains reports whether the list covers a namespace.
func (n Namespaces) Contains(namespace string) bool {
	return slices.Contains(n, namespace) || slices.Contains(n, "*")
}

// ListHostSharers returns the namespaces in the Ingress's [AnnotationShareHosts].
func ListHostSharers(in *networkingv1.Ingress) Namespaces {
	return SplitList(in.Annotations[AnnotationShareHosts])
}

// ListDeniedHosts returns the hosts in the Ingress's [AnnotationDeniedHosts].
func ListDeniedHosts(in *networkingv1.Ingress) []string {
	return SplitList(in.Annotations[AnnotationDeniedHosts])
}

// SplitList splits the value of an annotation at commas and white space.
func SplitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// PortErrorRouteConflict is the error of the ports in an Ingress's status while an older
// Ingress has one of its routes.
const PortErrorRouteConflict = "writ.dev/RouteConflict"

// HasRouteConflict reports whether the status of an Ingress has [PortErrorRouteConflict].
func HasRouteConflict(in *networkingv1.Ingress) bool {
	for _, entry := range in.Status.LoadBalancer.Ingress {
		for _, port := range entry.Ports {
			if port.Error != nil && *port.Error == PortErrorRouteConflict {
				return true
			}
		}
	}
	return false
}
