package lint

import (
	"fmt"
	"net/netip"
	"path"
	"strings"

	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/mention"
)

func describeUndeclared(u mention.Undeclared) diag.Diagnostic {
	w := u.Workload.Object
	d := diag.Diagnostic{Code: mention.Rule, Pos: u.Workload.Origin.Field(u.Path)}
	subject := fmt.Sprintf("%s of %s %s", u.Setting, w.Kind(), w.Name())
	isCUE := path.Ext(d.Pos.File) == ".cue"

	if u.Named != nil {
		d.Message = fmt.Sprintf("%s has the port name %s of the Service %s, where programs need a number", subject, u.Named.Name, u.Service.Name)
		d.Hint = describeNamedPortFix(u, isCUE)
		return d
	}

	target := "the Service " + u.Service.Name
	if u.External != "" {
		target = "the external host " + u.External
	}
	d.Message = fmt.Sprintf("%s names %s, but no Dependency allows port %d", subject, target, u.Port)

	switch option := u.FormatOption(cue.QuoteLabel); {
	case !u.UsesLibrary():
		d.Hint = fmt.Sprintf("add a Dependency with spec: {consumer: {kind: %s, name: %s}, target: {%s}}", w.Kind(), w.Name(), formatTarget(u))
	case isCUE:
		d.Hint = "add to the app: " + option
	default:
		d.Hint = "add to the app: " + strings.Replace(option, ": ", ": { ", 2) + " } }"
	}
	return d
}

// formatTarget returns the field of a Dependency's target.
func formatTarget(u mention.Undeclared) string {
	if _, err := netip.ParseAddr(u.External); err == nil {
		return fmt.Sprintf("external: {cidr: %s/32, ports: [%d]}", u.External, u.Port)
	}
	if u.External != "" {
		return fmt.Sprintf("external: {host: %s, ports: [%d]}", u.External, u.Port)
	}

	namespace := ""
	if u.Service.Namespace != u.Workload.Object.Namespace() {
		namespace = "namespace: " + u.Service.Namespace + ", "
	}
	return fmt.Sprintf("service: {%sname: %s, ports: [%d]}", namespace, u.Service.Name, u.Port)
}

func describeNamedPortFix(u mention.Undeclared, isCUE bool) string {
	named := u.Named
	if named.Variable == "" || !u.UsesLibrary() {
		return fmt.Sprintf("write %s:%d instead of %[1]s:%[3]s", named.Host, u.Port, named.Name)
	}

	address := u.Service.Name + ":" + named.Name
	if u.Service.Namespace != u.Workload.Object.Namespace() {
		address = u.Service.Namespace + "/" + address
	}
	layout := "dependencies: { %s: { service: %q, env: { %s: %q } } }"
	if isCUE {
		layout = "dependencies: %s: {service: %q, env: %s: %q}"
	}
	return "remove the variable, and set it in the app: " + fmt.Sprintf(layout, cue.QuoteLabel(named.Label), address, cue.QuoteLabel(named.Variable), named.Entry)
}
