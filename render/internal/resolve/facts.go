// Package resolve follows the references between documents: names, keys, ports,
// selectors and host names.
//
// The documents are rarely all that a cluster has. So a reference to nothing is a
// warning only if the documents contradict it, and otherwise a note. Messages never contain
// the values of Secrets.
package resolve

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/builtin"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/internal/content"
)

// Facts is what one document defines and refers to. It is immutable, and can be cached.
type Facts struct {
	key        object.Key
	references []reference.Reference
	// targets starts with the object itself. The others are created from it.
	targets  []target
	pods     *endpoint
	service  *endpoint
	selector *selector
	probes   []probePort
	routes   []route
	hosts    []content.Host
	chart    *chart
	// grant is the spec of a ReferenceGrant.
	grant reference.Node
	// release is the Helm release that rendered the object, if its labels say so.
	release string
	// isUnplaced says that the namespace in key is assumed.
	isUnplaced bool
	// isOperated says that an operator may create any objects from this one.
	isOperated bool
	// strayName is the commonName of a Certificate, if its dnsNames lack it.
	strayName string
}

// Collect reads the facts of a decoded document, in whose texts hosts were found.
func Collect(k object.Key, root reference.Node, hosts []content.Host) *Facts {
	// Rendering leaves a custom resource without a namespace, since it may be cluster-scoped.
	_, isBuiltIn := builtin.Namespaced(k.Group, k.Kind)
	isUnplaced := k.Namespace == "" && !isBuiltIn && !reference.IsClusterScoped(k.Kind)
	if isUnplaced {
		k.Namespace = "default"
	}

	f := &Facts{
		key:        k,
		references: reference.ListInTree(k, root),
		targets:    listTargets(k, root),
		selector:   readSelector(k, root),
		routes:     listRoutes(k, root),
		hosts:      hosts,
		chart:      readChart(k, root),
		release:    readRelease(root.Get("metadata.labels")),
		isOperated: isOperated(k),
		isUnplaced: isUnplaced,
	}
	if path, ok := reference.FindPodTemplate(k); ok {
		f.collectPods(root.Get(path))
	}

	switch reference.FormatKind(k) {
	case "Service":
		f.service = &endpoint{key: k, labels: readLabels(root.Get("metadata.labels")), ports: root.Texts("spec.ports.name")}
	case "ReferenceGrant." + gatewayGroup:
		f.grant = root.Get("spec")
	case "Certificate.cert-manager.io":
		names := root.Texts("spec.dnsNames")
		if name := root.Text("spec.commonName"); len(names) > 0 && !slices.Contains(names, name) && !slices.ContainsFunc(names, content.IsVariable) {
			f.strayName = name
		}
	}
	return f
}

func (f *Facts) collectPods(template reference.Node) {
	f.pods = &endpoint{key: f.key, labels: readLabels(template.Get("metadata.labels"))}
	spec := template.Get("spec")
	for _, container := range reference.ListContainers(spec) {
		f.pods.ports = append(f.pods.ports, container.Texts("ports.name")...)
		for _, probe := range []string{"livenessProbe", "readinessProbe", "startupProbe"} {
			for _, action := range []string{"httpGet.port", "tcpSocket.port"} {
				if port := container.Get(probe).Get(action); isPortName(port.Text("")) {
					f.probes = append(f.probes, probePort{port, container.Text("name"), container.Texts("ports.name")})
				}
			}
		}

		for _, mount := range container.Find("volumeMounts") {
			if mount.Text("subPath") != "" {
				f.collectSubPath(spec, mount)
			}
		}
	}
}

// probePort is a named port of a probe, which only its own container can define.
type probePort struct {
	port      reference.Node
	container string
	defined   []string
}

// collectSubPath counts the subPath of a mount as a key of the mounted ConfigMap or Secret.
func (f *Facts) collectSubPath(spec, mount reference.Node) {
	for _, volume := range spec.Find("volumes") {
		if volume.Text("name") != mount.Text("name") || len(volume.Find("*.items")) > 0 {
			continue
		}
		for i, r := range f.references {
			if r.Path == volume.Path+".configMap.name" || r.Path == volume.Path+".secret.secretName" {
				f.references[i].Keys = append(r.Keys, mount.Get("subPath"))
			}
		}
	}
}

func readLabels(n reference.Node) map[string]string {
	members, _ := n.Value.(map[string]any)
	labels := make(map[string]string, len(members))
	for key, value := range members {
		labels[key], _ = value.(string)
	}
	return labels
}

func isPortName(port string) bool {
	return strings.Trim(port, "0123456789") != "" && !content.IsVariable(port)
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
