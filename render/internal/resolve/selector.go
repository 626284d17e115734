package resolve

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/internal/content"
	"github.com/writ-dev/writ/render/internal/typo"
)

// endpoint is what a selector can select: a Service, or the pods of a workload.
type endpoint struct {
	key    object.Key
	labels map[string]string
	// ports are the names of its ports.
	ports []string
}

// endpoints indexes by label. The label without a key has all of a namespace.
type endpoints map[label][]*endpoint

type label struct{ namespace, key, value string }

const (
	anyNamespace     = "*"
	unknownNamespace = "?"
)

func (all endpoints) add(e *endpoint, isFloating bool) {
	if e == nil {
		return
	}

	namespaces := []string{e.key.Namespace, anyNamespace}
	if isFloating {
		namespaces = append(namespaces, unknownNamespace)
	}
	for _, namespace := range namespaces {
		whole := label{namespace: namespace}
		all[whole] = append(all[whole], e)
		for key, value := range e.labels {
			if content.IsVariable(value) {
				value = lang.Unknown
			}
			l := label{namespace, key, value}
			all[l] = append(all[l], e)
		}
	}
}

func (all endpoints) selectIn(namespace string, s *selector) []*endpoint {
	rarest := label{namespace: namespace}
	for _, key := range s.keys {
		if l := (label{namespace, key, s.labels[key]}); len(all[l]) <= len(all[rarest]) {
			rarest = l
		}
	}
	candidates := slices.Concat(all[rarest], all[label{namespace, rarest.key, lang.Unknown}])
	return slices.DeleteFunc(candidates, func(e *endpoint) bool { return len(s.listMismatches(e)) > 0 })
}

// selector has only the labels whose values documents decide. So it may select more than
// the written one, but never less.
type selector struct {
	path       string
	labels     map[string]string
	keys       []string
	namespaces []string
	ports      []reference.Node
	ofServices bool
}

func readSelector(k object.Key, root reference.Node) *selector {
	fields, ok := reference.FindSelector(k)
	if !ok {
		return nil
	}

	written := root.Get(fields.Labels)
	s := &selector{path: written.Path, labels: readLabels(written), ofServices: fields.OfServices}
	s.keys = slices.DeleteFunc(written.Keys(), func(key string) bool { return content.IsVariable(key + s.labels[key]) })
	if len(s.keys) == 0 || root.Text("spec.type") == "ExternalName" {
		return nil
	}

	if fields.Ports != "" {
		s.ports = root.Find(fields.Ports)
	}
	s.namespaces = root.Texts("spec.namespaceSelector.matchNames")
	if root.IsTrue("spec.namespaceSelector.any") || slices.ContainsFunc(s.namespaces, content.IsVariable) {
		s.namespaces = []string{anyNamespace}
	} else if len(s.namespaces) == 0 {
		s.namespaces = []string{k.Namespace}
	}
	return s
}

func (s *selector) listMismatches(e *endpoint) (keys []string) {
	for _, key := range s.keys {
		if have, ok := e.labels[key]; !ok || have != s.labels[key] && !content.IsVariable(have) {
			keys = append(keys, key)
		}
	}
	return keys
}

func (x *Index) followSelector(d *document) []link {
	s := d.selector
	if s == nil {
		return nil
	}
	all := x.pods
	format := "no container of %s has a port named %q"
	if s.ofServices {
		all = x.services
		format = "no port of %s is named %q"
	}

	var selected []*endpoint
	for _, namespace := range s.namespaces {
		selected = append(selected, all.selectIn(namespace, s)...)
	}
	if len(selected) == 0 && d.isFloating() {
		selected = all.selectIn(anyNamespace, s)
	} else if len(selected) == 0 {
		selected = all.selectIn(unknownNamespace, s)
	}
	if len(selected) == 0 {
		l := x.describeEmptySelector(d, all)
		l.field = s.path
		return []link{l}
	}

	var owners, ports []string
	for _, e := range selected {
		owners = append(owners, e.key.String())
		ports = append(ports, e.ports...)
	}
	links := []link{{path: s.path}}
	for _, port := range s.ports {
		// The port of a monitor is a name even if it looks like a number.
		if isPortName(port.Text("")) || d.service == nil && !content.IsVariable(port.Text("")) {
			links = append(links, followPortName(port, ports, format, formatNames(owners)))
		}
	}
	return links
}

func (x *Index) describeEmptySelector(d *document, all endpoints) link {
	s := d.selector
	noun := "pod"
	if s.ofServices {
		noun = "Service"
	}

	var v verdict
	if len(s.namespaces) == 1 && x.isClosed(s.namespaces[0]) && !slices.ContainsFunc(s.keys, isRuntimeLabel) {
		v = newMistake("use the labels of a " + noun + " in the namespace " + s.namespaces[0])
	}
	for _, namespace := range s.namespaces {
		for _, e := range all[label{namespace: namespace}] {
			wrong := s.listMismatches(e)
			key := wrong[0]
			have, hasLabel := e.labels[key]
			isNamesake := e.key.Name == d.key.Name
			if len(wrong) == 1 && hasLabel && (isNamesake || typo.IsLikely(s.labels[key], have)) {
				return newBrokenLink(api.FieldPath(s.path, key), api.DidYouMean(have), "no %s among the documents has the label %s: %s", noun, key, s.labels[key])
			}
			if isNamesake && !slices.ContainsFunc(wrong, isRuntimeLabel) {
				v = newMistake(fmt.Sprintf("make it agree with %s in the labels %s", e.key, formatNames(wrong)))
			}
		}
	}
	return newUnresolvedLink(s.path, v, "selects no %s among the documents", noun)
}

// isRuntimeLabel reports whether controllers or leader elections add such a label to pods.
func isRuntimeLabel(key string) bool {
	return containsAny(strings.ToLower(key), "pod-name", "pod-index", "job-name", "-hash", "deploymentconfig", "role", "active", "leader", "master", "primary", api.Group)
}
