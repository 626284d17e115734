package apiserver

import (
	"cmp"
	"strings"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/object"
)

var (
	ingressPrinter      = printer{[]column{colName, text("Class"), text("Hosts"), text("Address"), text("Ports"), colAge}, typed(ingressCells)}
	ingressClassPrinter = printer{[]column{colName, text("Controller"), text("Parameters"), colAge}, typed(ingressClassCells)}
)

func ingressCells(v *networkingv1.Ingress, o object.Object, now time.Time) []any {
	var hosts, addresses []string
	for _, r := range v.Spec.Rules {
		if r.Host != "" {
			hosts = append(hosts, r.Host)
		}
	}
	if len(hosts) == 0 {
		hosts = []string{"*"}
	}
	for _, a := range v.Status.LoadBalancer.Ingress {
		addresses = append(addresses, cmp.Or(a.IP, a.Hostname))
	}
	ports := "80"
	if len(v.Spec.TLS) > 0 {
		ports = "80, 443"
	}
	return []any{v.Name, textOr(v.Spec.IngressClassName, "<none>"), someOf(hosts, 3), strings.Join(addresses, ","), ports, age(o, now)}
}

func ingressClassCells(v *networkingv1.IngressClass, o object.Object, now time.Time) []any {
	parameters := "<none>"
	if p := v.Spec.Parameters; p != nil {
		parameters = schema.GroupKind{Group: textOr(p.APIGroup, ""), Kind: p.Kind}.String() + "/" + p.Name
	}
	return []any{v.Name, v.Spec.Controller, parameters, age(o, now)}
}
