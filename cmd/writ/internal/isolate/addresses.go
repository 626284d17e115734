package isolate

import (
	"encoding/base64"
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
	// hosts maps those of the environment's routes to the copy's, and origins is the reverse.
	hosts, origins map[string]string
}

func (x *deriver) mapAddresses(documents []render.Document) *addresses {
	a := &addresses{inventory: x.inventory, hosts: map[string]string{}, origins: map[string]string{}}
	for _, d := range documents {
		for _, host := range ListHosts(d) {
			if strings.Contains(host, ".") { // a single word may mean anything in a text
				a.hosts[host] = x.Settings.ExpandHost(x.Name, host)
			}
		}
	}
	return a
}

// hostName matches a whole dotted name, and the @ before it.
var hostName = regexp.MustCompile(`@?[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)+`)

func (a *addresses) rewriteText(text string) string {
	if !strings.Contains(text, ".") {
		return text
	}

	return hostName.ReplaceAllStringFunc(text, func(match string) string {
		if replaced, ok := a.hosts[match]; ok { // not the domain of a mail address
			return replaced
		}

		name := strings.TrimPrefix(match, "@")
		return strings.TrimSuffix(match, name) + a.rewriteService(name)
	})
}

// rewriteService handles [POD.]SERVICE.NAMESPACE[.svc...].
func (a *addresses) rewriteService(name string) string {
	labels := strings.Split(name, ".")
	for i := 1; i < min(len(labels), 3); i++ {
		isWhole := i+1 == len(labels) || labels[i+1] == "svc"
		if isWhole && a.inventory.hasService(labels[i], labels[i-1]) {
			labels[i] = a.inventory.copy
			return strings.Join(labels, ".")
		}
	}
	return name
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
	case hostFields[reference.FormatKind(it.key)] != nil:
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
		it.root.Get("spec").ReplaceTexts("externalName", func(_, host string) string { return x.addresses.rewriteService(host) })
	case it.is(api.DependencyKind):
		it.root.Get("spec").ReplaceTexts("env", rewrite)
		it.root.Get("spec.target.external").ReplaceTexts("host", rewrite)
	case it.is(api.WorkflowKind):
		it.root.Get("spec").ReplaceTexts("params", rewrite)
	case isCustom(it):
		it.root.ReplaceTexts("spec", rewrite)
	}

	if isChanged {
		x.notef("the addresses in %s lead to the copy", it)
	}
}

// RewriteSecrets redirects the addresses in decrypted Secrets, in place.
func (c *Copy) RewriteSecrets(documents []render.Document) error {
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
			return err
		}
		documents[i].Object = rewritten
	}
	return nil
}
