package resolve

import (
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render/internal/content"
	"github.com/writ-dev/writ/render/internal/typo"
)

const (
	namespacePath   = ".metadata.namespace"
	destinationPath = ".spec.destination.namespace"
)

// followNamespaces returns a link for each namespace of a document that nothing creates: its
// own if it is the first document there, and the destination of an Application's chart.
func (x *Index) followNamespaces(d *document) (links []link) {
	if len(x.siblings[api.Namespace.Key("", "")]) == 0 {
		return nil // all namespaces come from elsewhere
	}

	if name := d.key.Namespace; x.byNamespace[name][0] == d && !d.isFloating() && !x.hasNamespace(name) {
		links = append(links, x.describeMissingNamespace(namespacePath, name, "define it, or correct the name"))
	}
	if c := d.chart; c != nil && c.isLocalDownload && c.namespace != d.key.Namespace && !x.hasNamespace(c.namespace) {
		links = append(links, x.describeMissingNamespace(destinationPath, c.namespace, "define it, or add the sync option CreateNamespace=true"))
	}
	return links
}

func (x *Index) describeMissingNamespace(path, name, hint string) link {
	v := verdict{hint: hint}
	if near := typo.Find(name, listNames(x.siblings[api.Namespace.Key("", "")])); near != "" {
		v = newMistake(api.DidYouMean(near))
	}
	return newUnresolvedLink(path, v, "no document defines Namespace %s", name)
}

func (x *Index) hasNamespace(name string) bool {
	isUnknown := name == "" || content.IsVariable(name) || len(x.patterns["Namespace"]) > 0
	return isUnknown || isSystemNamespace(name) || x.created[name] || len(x.byKey[api.Namespace.Key("", name)]) > 0
}
