package content

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/internal/typo"
)

// Host is a host name that may be that of a Service.
type Host struct {
	// Path is the field whose text has it. Namespace and Port are empty if not written.
	Path, Service, Namespace, Port string
	// IsQualified says that it has the label svc, so that it can only be a Service.
	IsQualified bool
}

const clusterDomain = "svc.cluster.local"

// collectHosts finds the hosts of URLs, and names in the cluster's domain. It runs on every
// string, so it uses no regular expressions.
func (w *walker) collectHosts(text string) {
	if !mayHaveHost(text) || w.isBelow("dnsNames", "commonName") {
		return
	}

	for line := range strings.Lines(text) {
		if !mayHaveHost(line) {
			continue
		}
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsFuncSeq(line, func(r rune) bool { return strings.ContainsRune(" \t\r\n\"'`,;=[]", r) }) {
			w.collectHost(word)
		}
	}
}

func mayHaveHost(text string) bool {
	return strings.Contains(text, ".svc") || strings.Contains(text, "://") || strings.Contains(text, ".cluster.local")
}

func (w *walker) collectHost(word string) {
	_, address, isURL := strings.Cut(word, "://")
	if !isURL {
		address = word
	}
	address, _, _ = strings.Cut(address[strings.LastIndex(address, "@")+1:], "/")
	name, port, _ := strings.Cut(address, ":")
	if name == "" || name[0] == '.' || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789.-") != "" || lang.HasUnknown(name) {
		return
	}
	if strings.Trim(port, "0123456789") != "" {
		port = ""
	}

	labels := strings.Split(strings.TrimSuffix(name, "."), ".")
	suffix := strings.Join(labels[max(len(labels)-3, 0):], ".")
	at := slices.Index(labels, "svc")
	service, isService := api.ParseServiceName(name)
	switch {
	case typo.IsLikely(suffix, clusterDomain):
		w.warn(CodeSuspicious, w.formatPath(), "end the host name with "+clusterDomain, "%s looks like a misspelling of the cluster's domain", suffix)
	case suffix == clusterDomain && at == 1 && (isURL || port != ""):
		w.warn(CodeSuspicious, w.formatPath(), "use the form SERVICE.NAMESPACE."+clusterDomain, "the host name %s has no namespace", name)
	case at < 0 && len(labels) == 4 && strings.HasSuffix(suffix, ".cluster.local") && labels[1] != "pod" && labels[1] != "dns":
		w.warn(CodeSuspicious, w.formatPath(), "use the form SERVICE.NAMESPACE."+clusterDomain, "the host name %s lacks the label svc", name)
	case service.IsQualified():
		w.Hosts = append(w.Hosts, Host{Path: w.formatPath(), Service: service.Name, Namespace: service.Namespace, Port: port, IsQualified: true})
	case isURL && isService && service.IsWholeService() && name != "localhost" && !w.isBelow("annotations"):
		w.Hosts = append(w.Hosts, Host{Path: w.formatPath(), Service: service.Name, Namespace: service.Namespace, Port: port})
	}
}
