package facts

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	security "k8s.io/pod-security-admission/api"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Namespace has the settings that a namespace gives its pods.
type Namespace struct {
	Labels, Annotations labels.Set
}

// ReadNamespace returns the settings of a namespace. document, unless it is zero, is the
// Namespace that the plan has yet to merge into it.
func (s *Set) ReadNamespace(name string, document object.Object) Fact[Namespace] {
	live := s.Get(api.Namespace.Key("", name))

	settings := Namespace{Labels: labels.Set{}}
	for _, o := range []object.Object{live.Value, document} {
		if !o.IsZero() {
			settings.Labels = labels.Merge(settings.Labels, o.Meta().Labels)
			settings.Annotations = labels.Merge(settings.Annotations, o.Meta().Annotations)
		}
	}
	return Fact[Namespace]{Value: settings, Unknown: live.Unknown}
}

// FindPodSecurity returns the level that Pod Security admission enforces in a namespace.
func (s *Set) FindPodSecurity(name string) Fact[security.LevelVersion] {
	namespace := s.ReadNamespace(name, object.Object{})
	level := security.Level(cmp.Or(s.Stated.PodSecurity, string(security.LevelPrivileged)))

	// As on the server, an invalid label counts as restricted.
	policy, _ := security.PolicyToEvaluate(namespace.Value.Labels, security.Policy{Enforce: security.LevelVersion{Level: level, Version: security.LatestVersion()}})
	if s.Stated.PodSecurity != "" {
		namespace.Unknown = ""
	}
	return Fact[security.LevelVersion]{Value: policy.Enforce, Unknown: namespace.Unknown}
}

// The labels and annotations by which Istio and Linkerd choose their pods.
const (
	istioInjection = "istio-injection"
	istioRevision  = "istio.io/rev"
	istioInject    = "sidecar.istio.io/inject"
	istioMode      = "istio.io/dataplane-mode"
	linkerdInject  = "linkerd.io/inject"
)

// FindMesh returns the mesh that pods join in a namespace: one of the values of render.Facts.Mesh.
func (s *Set) FindMesh(namespace Fact[Namespace], pods *corev1.PodTemplateSpec) Fact[string] {
	settings := namespace.Value
	isIstio := settings.Labels[istioInjection] == "enabled" || settings.Labels.Has(istioRevision) || pods.Labels[istioRevision] != ""
	inject := cmp.Or(pods.Labels[istioInject], pods.Annotations[istioInject])
	hasSidecar := (isIstio || s.Stated.Mesh == render.MeshIstio || pods.Labels[istioInject] == "true") &&
		inject != "false" && settings.Labels[istioInjection] != "disabled"

	mode := cmp.Or(pods.Labels[istioMode], settings.Labels[istioMode])
	linkerd := cmp.Or(pods.Annotations[linkerdInject], settings.Annotations[linkerdInject])

	switch {
	case pods.Spec.HostNetwork:
	case linkerd == "enabled" || linkerd == "ingress" || (linkerd == "" && s.Stated.Mesh == render.MeshLinkerd):
		return Fact[string]{Value: render.MeshLinkerd}
	case hasSidecar:
		return Fact[string]{Value: render.MeshIstio}
	case mode == "ambient" || (mode == "" && s.Stated.Mesh == render.MeshIstioAmbient):
		return Fact[string]{Value: render.MeshIstioAmbient}
	case s.Stated.Mesh == "":
		return Fact[string]{Value: render.MeshNone, Unknown: namespace.Unknown}
	}
	return Fact[string]{Value: render.MeshNone}
}

// FindMeshNamespace returns the namespace of a mesh's control plane.
func (s *Set) FindMeshNamespace(mesh string) string {
	if mesh == render.MeshLinkerd {
		return cmp.Or(s.Stated.MeshNamespace, "linkerd")
	}
	return cmp.Or(s.Stated.MeshNamespace, "istio-system")
}
