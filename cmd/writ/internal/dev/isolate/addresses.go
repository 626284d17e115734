package isolate

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// addresses redirects the host names in settings from the environment to the copy.
type addresses struct {
	inventory *inventory
	settings  render.Copies
	// hosts maps those of the environment's routes to the copy's, and origins is the reverse.
	hosts, origins map[string]string
	// unknown collects the Services that texts name, and that are neither documents nor shared.
	unknown map[object.Key]bool
}

func (x *deriver) mapAddresses(documents []render.Document) *addresses {
	a := &addresses{inventory: x.inventory, settings: x.Settings, hosts: map[string]string{}, origins: map[string]string{}, unknown: map[object.Key]bool{}}
	for _, d := range documents {
		for _, host := range ListHosts(d) {
			a.hosts[host] = x.Settings.ExpandHost(x.Name, host)
		}
	}
	return a
}

// hostName matches a whole dotted name, with what shows that it is the host of a URL or has a
// port. A single word may mean anything in a text.
var hostName = regexp.MustCompile(`(@|https://|//|%[0-9A-Fa-f]{2})?([A-Za-z0-9_-]+(?:\.[A-Za-z0-9_-]+)+)(:[0-9])?`)

func (a *addresses) rewriteText(text string) string {
	if !strings.Contains(text, ".") {
		return text
	}

	return hostName.ReplaceAllStringFunc(text, func(match string) string {
		parts := hostName.FindStringSubmatch(match)
		before, name, after := parts[1], parts[2], parts[3]
		isMailDomain := (before == "@" || before == "%40") && after == ""
		if replaced, ok := a.hosts[strings.ToLower(name)]; ok && !isMailDomain {
			return before + replaced + after
		}

		isAddress := before == "//" || after != "" // https://example.shop is more likely a public host
		return before + a.rewriteService(name, isAddress) + after
	})
}

// rewriteService handles [POD.]SERVICE.NAMESPACE and ...SERVICE.NAMESPACE.svc.... In the
// environment's namespaces, it also redirects a Service that is no document, such as an
// operator's, if the name is sure to be an address.
func (a *addresses) rewriteService(name string, isAddress bool) string {
	parsed, ok := api.ParseServiceName(strings.ToLower(name))
	if !ok || parsed.Namespace == "" {
		return name
	}

	namespace := parsed.Namespace
	service := parsed.Name
	if !a.inventory.hasService(namespace, service) {
		isOwnNamespace := a.inventory.hasNamespace(namespace)
		isQualified := parsed.Suffix == "svc" || strings.HasPrefix(parsed.Suffix, "svc.cluster.")
		isService := isQualified || (isAddress && isOwnNamespace && parsed.IsWholeService())
		isAllowed := namespace == a.inventory.copy || isAPI(namespace, service) || a.settings.Shares(formatServiceEntry(namespace, service))
		if !isService || isAllowed {
			return name
		}

		a.unknown[api.Service.Key(namespace, service)] = true
		if !isOwnNamespace {
			return name
		}
	}

	parsed.Namespace = a.inventory.copy
	return parsed.String()
}

// takeWarnings describes the unknown Services that have been found since the last call.
func (a *addresses) takeWarnings(it *item) (warnings []string) {
	for k := range a.unknown {
		text := fmt.Sprintf("%s names the Service %s/%s, which is outside the copy, and which copies.share does not list", it, k.Namespace, k.Name)
		if a.inventory.hasNamespace(k.Namespace) {
			text = fmt.Sprintf("%s names the Service %s, which is no document, and now looks for it in the copy; to use the environment's, add %s to copies.share",
				it, k.Name, formatServiceEntry(k.Namespace, k.Name))
		}
		warnings = append(warnings, text)
	}

	clear(a.unknown)
	slices.Sort(warnings)
	return warnings
}

// isNameField reports whether a field of a custom resource holds something that only looks
// like a host.
func isNameField(field string) bool {
	isHostField := slices.Contains([]string{"hostName", "serverName", "externalName"}, field)
	isName := field == "name" || strings.HasSuffix(field, "Name") && !isHostField
	return isName || slices.Contains([]string{"apiVersion", "apiGroup", "group", "image", "repository", "key"}, field)
}

// rewriteAddresses changes the hosts of routes, and the addresses in the settings of a document.
// Those in Secrets are left to RewriteSecrets, since they may still be encrypted.
func (x *deriver) rewriteAddresses(it *item) {
	isChanged := false
	rewrite := func(field, text string) string {
		if isNameField(field) && !it.is(api.ConfigMap) {
			return text
		}

		rewritten := x.addresses.rewriteText(text)
		isChanged = isChanged || rewritten != text
		return rewritten
	}

	pod := findPodSpec(it)
	switch {
	case len(reference.ListHostFields(it.key)) > 0:
		it.root.Get("metadata").ReplaceTexts("annotations", rewrite)
		x.replaceHosts(it)
	case pod.Value != nil:
		for _, container := range reference.ListContainers(pod) {
			for _, field := range []string{"env", "args", "command", "lifecycle", "livenessProbe", "readinessProbe", "startupProbe"} {
				container.ReplaceTexts(field, rewrite)
			}
		}
	case it.is(api.ConfigMap):
		it.root.ReplaceTexts("data", rewrite)
	case it.is(api.Service):
		it.root.Get("spec").ReplaceTexts("externalName", func(_, host string) string { return x.addresses.rewriteService(host, false) })
	case it.is(api.DependencyKind):
		it.root.Get("spec").ReplaceTexts("env", rewrite)
		it.root.Get("spec.target.external").ReplaceTexts("host", rewrite)
	case it.is(api.WorkflowKind):
		it.root.Get("spec").ReplaceTexts("params", rewrite)
	case isCustom(it):
		it.root.ReplaceTexts("spec", rewrite)
	}

	if isChanged {
		x.notef("addresses in %s are changed to the copy's", it)
	}
	x.Warnings = append(x.Warnings, x.addresses.takeWarnings(it)...)
}

// RewriteSecrets redirects the addresses in decrypted Secrets, in place.
func (c *Copy) RewriteSecrets(documents []render.Document) (warnings []string, _ error) {
	for i, d := range documents {
		if !api.Secret.Is(d.Object) {
			continue
		}

		it := newItem(d)
		it.root.ReplaceTexts("stringData", func(_, text string) string { return c.addresses.rewriteText(text) })
		it.root.ReplaceTexts("data", func(key, encoded string) string {
			data, err := base64.StdEncoding.DecodeString(encoded)
			isRegistryLogin := strings.HasPrefix(key, ".docker")
			if err != nil || !utf8.Valid(data) || isRegistryLogin {
				return encoded
			}
			return base64.StdEncoding.EncodeToString([]byte(c.addresses.rewriteText(string(data))))
		})

		rewritten, err := object.FromTree(it.tree)
		if err != nil {
			return nil, err
		}
		documents[i].Object = rewritten

		// The names are left out, since they are parts of a Secret's values.
		if len(c.addresses.takeWarnings(it)) > 0 {
			warnings = append(warnings, it.String()+" names a Service that is neither a document nor in copies.share; in a namespace of the environment, that address now leads to the copy")
		}
	}
	return warnings, nil
}
