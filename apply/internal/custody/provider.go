package custody

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// DescribeProvider names the server behind a Dependency on a class, or behind the Secret that
// it is compiled to. It returns "" for an object without a provider.
func DescribeProvider(o object.Object) string {
	if o.IsZero() {
		return ""
	}
	if entries := lower.ReadBindingEntries(o); entries != nil {
		return formatAddress(entries["host"], entries["port"], entries)
	}

	d := render.DecodeDependency(o)
	if d == nil || d.Spec.NameClass() == "" {
		return ""
	}

	target, service := d.Spec.Target, d.TargetService()
	switch {
	case target.External != nil:
		host := cmp.Or(target.External.Host, strings.TrimSuffix(target.External.CIDR, "/32"))
		return formatAddress(host, strings.Trim(fmt.Sprint(target.External.Ports), "[]"), d.Spec.Binding.Entries)
	case target.Service != nil:
		host := "Service " + cmp.Or(service.Namespace, d.Namespace) + "/" + service.Name
		return formatAddress(host, strings.Trim(fmt.Sprint(service.Ports), "[]"), d.Spec.Binding.Entries)
	case target.Provisions():
		return "the provisioned " + target.Class + " instance " + service.Name
	case target.Offer != nil:
		return "Offer " + service.Namespace + "/" + service.Name
	}
	return "any Offer of class " + target.Class
}

// formatAddress names a server, and the part of it that a consumer uses.
func formatAddress(host, port string, entries map[string]string) string {
	address := strings.TrimSuffix(host+":"+port, ":")
	return strings.TrimSuffix(address+"/"+cmp.Or(entries["database"], entries["bucket"]), "/")
}
