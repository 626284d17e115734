package render

import (
	"cmp"
	"maps"
	"strings"

	"go.yaml.in/yaml/v3"
)

// The values of Facts.Mesh.
const (
	MeshNone         = "none"
	MeshIstio        = "istio"
	MeshIstioAmbient = "istio-ambient"
	MeshLinkerd      = "linkerd"
)

// DefaultClass is the key of Facts.IngressClasses for the Ingresses that name no class.
const DefaultClass = "default"

// Facts is kubernetes.facts in writ.yaml. It states what a plan cannot find out about the
// cluster. A fact that the plan can read outranks its statement.
type Facts struct {
	// IngressClasses has the controller of each class, such as k8s.io/ingress-nginx.
	IngressClasses map[string]string `json:"ingressClasses,omitempty"`
	// Mesh is the service mesh of the namespaces whose labels and annotations name none.
	Mesh string `json:"mesh,omitempty"`
	// MeshNamespace is the namespace of the mesh's control plane.
	MeshNamespace string `json:"meshNamespace,omitempty"`
	// PodSecurity is the level that is enforced in the namespaces without a label for it.
	PodSecurity string `json:"podSecurity,omitempty"`
}

// override returns the facts with the facts of an environment on top.
func (f Facts) override(over Facts) Facts {
	merged := Facts{
		IngressClasses: over.IngressClasses,
		Mesh:           cmp.Or(over.Mesh, f.Mesh),
		MeshNamespace:  cmp.Or(over.MeshNamespace, f.MeshNamespace),
		PodSecurity:    cmp.Or(over.PodSecurity, f.PodSecurity),
	}

	if len(f.IngressClasses) > 0 {
		merged.IngressClasses = maps.Clone(f.IngressClasses)
		maps.Copy(merged.IngressClasses, over.IngressClasses)
	}
	return merged
}

func (r *projectReader) readFacts(n *yaml.Node, at string) (f Facts) {
	r.fields(n, at, []string{"ingressClasses", "mesh", "meshNamespace", "podSecurity"}, func(key string, v *yaml.Node) {
		switch at := at + "." + key; key {
		case "ingressClasses":
			f.IngressClasses = r.readIngressClasses(v, at)
		case "mesh":
			f.Mesh = r.readChoice(v, at, MeshNone, MeshIstio, MeshIstioAmbient, MeshLinkerd)
		case "meshNamespace":
			f.MeshNamespace = r.readNonEmpty(v, at)
			if f.MeshNamespace != "" && !projectName.MatchString(f.MeshNamespace) {
				r.fail(nodePos(v), at, "is not the name of a namespace", "write a name such as istio-system")
			}
		case "podSecurity":
			f.PodSecurity = r.readChoice(v, at, "privileged", "baseline", "restricted")
		}
	})
	return f
}

func (r *projectReader) readIngressClasses(n *yaml.Node, at string) map[string]string {
	controllers := map[string]string{}
	r.fields(n, at, nil, func(class string, v *yaml.Node) {
		controller := r.readNonEmpty(v, at+"."+class)
		if controller != "" && !strings.Contains(controller, "/") {
			r.fail(nodePos(v), at+"."+class, "is not the name of a controller", "write the spec.controller of the IngressClass, such as k8s.io/ingress-nginx")
		}
		controllers[class] = controller
	})
	return controllers
}
