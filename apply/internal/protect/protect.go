// Package protect holds the rules that say which objects must not be deleted or
// replaced without consent. Plans enforce them and reviews report them.
package protect

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/builtin"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

const fluxPrune = "kustomize.toolkit.fluxcd.io/prune"

// keepMarkers are the annotations by which Writ, Helm, Argo CD and Flux are told
// never to delete an object.
var keepMarkers = []struct{ name, value string }{
	{api.AnnotationPrune, "keep"},
	{"helm.sh/resource-policy", "keep"},
	{"argocd.argoproj.io/sync-options", "Prune=false"},
	{"argocd.argoproj.io/sync-options", "Prune=confirm"},
	{"argocd.argoproj.io/sync-options", "Delete=false"},
	{"argocd.argoproj.io/sync-options", "Delete=confirm"},
	{fluxPrune, "disabled"},
	{"kustomize.toolkit.fluxcd.io/reconcile", "disabled"},
}

// KeepAnnotations returns the names of the annotations that can forbid a deletion.
func KeepAnnotations() []string {
	var names []string
	for _, m := range keepMarkers {
		names = append(names, m.name)
	}
	return slices.Compact(names)
}

// FindKeepMarker returns the annotation that forbids deleting o, as
// "name: value", or "" if there is none.
func FindKeepMarker(o object.Object) string {
	if o.IsZero() {
		return ""
	}
	for _, m := range keepMarkers {
		text := o.Meta().Annotations[m.name]
		if m.name == fluxPrune { // Flux also reads it as a label
			text += "," + o.Meta().Labels[m.name]
		}
		if hasOption(text, m.value) {
			return m.name + ": " + m.value
		}
	}
	return ""
}

// AllowsReplace reports whether a document consents to its own replacement.
func AllowsReplace(doc object.Object) bool {
	return !doc.IsZero() && doc.Meta().Annotations[api.AnnotationReplace] == "allow"
}

// AllowsPrune reports whether an object consents to the loss of its data by pruning.
func AllowsPrune(o object.Object) bool {
	return !o.IsZero() && o.Meta().Annotations[api.AnnotationPrune] == "allow"
}

// OutlivesDocument reports whether an object is a claim or a volume that stays when it is pruned.
// Those of an instance follow its deletionPolicy instead.
func OutlivesDocument(o object.Object) bool {
	isOfInstance := o.Meta().Annotations[api.AnnotationInstance] != ""
	return (api.PersistentVolumeClaim.Is(o) || api.PersistentVolume.Is(o)) && !AllowsPrune(o) && !isOfInstance
}

// AcceptsRestart reports whether a workload consents to the interruption of its usual rollout.
func AcceptsRestart(doc object.Object) bool {
	return !doc.IsZero() && doc.Meta().Annotations[api.AnnotationAccept] == api.AcceptRestart
}

// IsPrunedLast reports whether o has Argo CD's sync option PruneLast.
func IsPrunedLast(o object.Object) bool {
	return hasOption(o.Meta().Annotations["argocd.argoproj.io/sync-options"], "PruneLast=true")
}

func hasOption(list, option string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(value string) bool { return strings.EqualFold(strings.TrimSpace(value), option) })
}

// statelessGroups are the API groups of add-ons whose objects their documents fully describe.
var statelessGroups = []string{
	api.Group, "apiregistration.k8s.io", "autoscaling.k8s.io", "cert-manager.io", "cilium.io",
	"gateway.networking.k8s.io", "keda.sh", "kyverno.io", "networking.istio.io", "policy.linkerd.io", "security.istio.io",
	"traefik.containo.us", "traefik.io",
}

// statelessMonitors are such kinds of the Prometheus operator.
var statelessMonitors = []string{"AlertmanagerConfig", "PodMonitor", "Probe", "PrometheusRule", "ScrapeConfig", "ServiceMonitor"}

// DescribeDataLoss says which data is lost if an object is deleted or replaced. It returns ""
// only for kinds that are known to hold no data of their own.
func DescribeDataLoss(k object.Key) string {
	is := func(kind api.Kind) bool { return k.Group == kind.Group && k.Kind == kind.Kind }
	_, isBuiltIn := builtin.Namespaced(k.Group, k.Kind)
	switch {
	case is(api.PersistentVolumeClaim):
		return "the data on its volume is lost, unless the volume's reclaim policy is Retain"
	case is(api.PersistentVolume):
		return "the data on it is lost, unless its reclaim policy is Retain"
	case is(api.StatefulSet):
		return "its pods stop, and data that they keep outside retained claims is lost"
	case is(api.Namespace):
		return "all data in the namespace is lost"
	case is(api.Definition):
		return "the data of all its custom resources is lost"
	case isBuiltIn, slices.Contains(statelessGroups, k.Group), reference.IsRoute(k):
		return ""
	case k.Group == "monitoring.coreos.com" && slices.Contains(statelessMonitors, k.Kind):
		return ""
	}
	return "any data that it holds or manages is lost"
}
