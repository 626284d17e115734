// Package protect holds the rules that say which objects must not be deleted or
// replaced without consent. Plans enforce them and reviews report them.
package protect

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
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

// IsPrunedLast reports whether o has Argo CD's sync option PruneLast.
func IsPrunedLast(o object.Object) bool {
	return hasOption(o.Meta().Annotations["argocd.argoproj.io/sync-options"], "PruneLast=true")
}

func hasOption(list, option string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(value string) bool { return strings.EqualFold(strings.TrimSpace(value), option) })
}

// stateless lists, by API group, the kinds that their document fully describes, other than routes.
var stateless = map[string][]string{
	"": {
		"ConfigMap", "Endpoints", "Event", "LimitRange", "Pod", "PodTemplate", "ReplicationController",
		"ResourceQuota", "Secret", "Service", "ServiceAccount",
	},
	"admissionregistration.k8s.io": {
		"MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding", "MutatingWebhookConfiguration",
		"ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding", "ValidatingWebhookConfiguration",
	},
	"apiregistration.k8s.io":       {"APIService"},
	"apps":                         {"ControllerRevision", "DaemonSet", "Deployment", "ReplicaSet"},
	"autoscaling":                  {"HorizontalPodAutoscaler"},
	"batch":                        {"CronJob", "Job"},
	"coordination.k8s.io":          {"Lease"},
	"discovery.k8s.io":             {"EndpointSlice"},
	"events.k8s.io":                {"Event"},
	"flowcontrol.apiserver.k8s.io": {"FlowSchema", "PriorityLevelConfiguration"},
	"networking.k8s.io":            {"IngressClass", "NetworkPolicy"},
	"node.k8s.io":                  {"RuntimeClass"},
	"policy":                       {"PodDisruptionBudget"},
	"rbac.authorization.k8s.io":    {"ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"},
	"scheduling.k8s.io":            {"PriorityClass"},
	"storage.k8s.io":               {"CSIDriver", "StorageClass"},
	"cilium.io":                    {"CiliumNetworkPolicy"},
	"monitoring.coreos.com":        {"PodMonitor", "PrometheusRule"},
	api.Group:                      {"Dependency", "Login", "Monitor", "Offer", "Blueprint", "ServiceClass", "ServiceInstance", "Source", "Workflow"},
}

// DescribeDataLoss says which data is lost if an object is deleted or replaced.
// It returns "" only for kinds that are known to hold no data of their own.
func DescribeDataLoss(k object.Key) string {
	is := func(kind api.Kind) bool { return k.Group == kind.Group && k.Kind == kind.Kind }
	switch {
	case slices.Contains(stateless[k.Group], k.Kind), reference.IsRoute(k):
		return ""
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
	}
	return "any data that it holds or manages is lost"
}
