package render

import (
	"cmp"
	"maps"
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
	IngressClasses map[string]string `json:"ingressClasses,omitempty" yaml:"ingressClasses" is:"controller" doc:"The controller of each IngressClass. The name default stands for Ingresses without a class."`
	Mesh           string            `json:"mesh,omitempty" yaml:"mesh" enum:"none istio istio-ambient linkerd" doc:"The service mesh of the namespaces that name none."`
	MeshNamespace  string            `json:"meshNamespace,omitempty" yaml:"meshNamespace" is:"name" doc:"The namespace of the mesh's control plane."`
	PodSecurity    string            `json:"podSecurity,omitempty" yaml:"podSecurity" enum:"privileged baseline restricted" doc:"The level of the namespaces without a label for it."`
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
