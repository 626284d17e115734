package isolate

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// hasReplaceableHosts reports whether a route of the copy can be kept from getting the
// environment's requests.
func hasReplaceableHosts(it *item) bool {
	return it.is(api.Ingress) || it.key.Kind == "Middleware" || len(ListHosts(it.Document)) > 0 || servesAnyHost(it)
}

// servesAnyHost reports whether a route of a Gateway could name hosts, and does not.
func servesAnyHost(it *item) bool {
	isAttached := reference.IsGatewayRoute(it.key) && len(reference.ListGateways(it.root)) > 0
	return isAttached && HasKnownHosts(it.key) && len(it.root.Texts("spec.hostnames")) == 0
}

// HasKnownHosts reports whether k is of a kind of route whose hosts Writ knows.
func HasKnownHosts(k object.Key) bool {
	return reference.IsRoute(k) && len(reference.ListHostFields(k)) > 0
}

// ListHosts returns the hosts whose requests a route gets, if Writ knows them.
func ListHosts(d render.Document) []string { return reference.ListRouteHosts(d.Object) }

// replaceHosts gives a route, or what serves routes, the copy's hosts.
func (x *deriver) replaceHosts(it *item) {
	if it.is(api.Ingress) {
		nameAllRules(it)
	}
	if servesAnyHost(it) {
		it.root.Get("spec").SetTexts("hostnames", []string{it.key.Name + ".localhost"})
	}

	for _, field := range reference.ListHostFields(it.key) {
		for _, holder := range it.root.Find(field[0]) {
			holder.ReplaceTexts(field[1], func(_, host string) string { return x.replaceHost(it, holder.Path, host) })
		}
	}

	// Without a namespace, a parent would be looked for in the copy's.
	for _, parent := range it.root.Find("spec.parentRefs") {
		if !parent.Has("namespace") && !x.inventory.hasName(it.key.Namespace, parent.Text("name")) {
			parent.SetText("namespace", x.findOriginal(it.key.Namespace))
		}
	}
}

func (x *deriver) replaceHost(it *item, path, host string) string {
	if it.key.Kind == "Certificate" {
		internal := x.addresses.rewriteService(host, false)
		if internal != host || !strings.Contains(host, ".") {
			return internal
		}
	}

	replaced := x.Settings.ExpandHost(x.Name, host)
	labels := strings.Split(replaced, ".")
	hasLongLabel := slices.ContainsFunc(labels, func(label string) bool { return len(label) > validation.DNS1123LabelMaxLength })
	hint := "change copies.host in " + render.ProjectFile
	if hasLongLabel || len(replaced) > validation.DNS1123SubdomainMaxLength {
		x.reject(it, path, fmt.Sprintf("the copy's host %s is too long for DNS", replaced), "choose a shorter name for the copy, or "+hint)
	}

	if !reference.IsRoute(it.key) {
		return replaced
	}

	_, domain, _ := strings.Cut(replaced, ".")
	switch other := x.addresses.origins[replaced]; {
	case x.addresses.hosts[replaced] != "":
		x.reject(it, path, fmt.Sprintf("the copy's host %s is one of the environment's", replaced), "choose another name for the copy, or "+hint)
	case other != "" && other != host:
		x.reject(it, path, fmt.Sprintf("the hosts %s and %s would both become %s", other, host, replaced), hint+" to use ${host} or ${name}")
	case x.addresses.hosts["*."+domain] != "":
		x.warnf("the copy gets the requests for %s, which the environment's *.%s has had", replaced, domain)
	}
	x.addresses.origins[replaced] = host
	return replaced
}

// nameAllRules keeps an Ingress from getting the requests for other hosts. Rules without a host
// get one below localhost, and the default backend becomes a path of each rule.
func nameAllRules(it *item) {
	spec := it.root.Get("spec")
	if len(spec.Find("rules")) == 0 {
		spec.Append("rules", map[string]any{})
	}

	fallback := spec.Get("defaultBackend")
	for _, rule := range spec.Find("rules") {
		if rule.Text("host") == "" {
			rule.SetText("host", it.key.Name+".localhost")
		}

		hasRoot := slices.ContainsFunc(rule.Find("http.paths"), func(path reference.Node) bool {
			return path.Text("path") == "/" && path.Text("pathType") != "Exact"
		})
		if fallback.Value != nil && !hasRoot {
			rule.EnsureMap("http").Append("paths", map[string]any{"path": "/", "pathType": "Prefix", "backend": fallback.Value})
		}
	}

	spec.Remove("defaultBackend")
	spec.RemoveItems("tls", func(tls reference.Node) bool { return !tls.Has("hosts") })
}
