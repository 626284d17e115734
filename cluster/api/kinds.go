// Package api defines the Go types of Writ's own kinds, in the API group writ.dev, and
// lists all kinds that a Writ server serves. Built-in Kubernetes kinds use the types
// of k8s.io/api unchanged.
//
// A [Kind] describes a served kind, and [Kinds] lists them. Objects are exchanged as
// immutable [object.Object] values: [Encode] creates one from a typed value, and
// [Decode] returns its typed form. [Client] is the interface for reading and writing
// objects, which package cluster/client implements over HTTPS.
//
// Users write [Dependency], [Offer], [Monitor] and [Workflow] objects. Administrators
// write [Source], [ServiceClass], [Blueprint] and [Login] objects. An apply records a
// [Release] and a [ReleaseRevision], and only the control plane writes [Grant] and
// [Binding] objects.
//
// The values that Decode returns are shared, and must be copied before they are
// modified. This package holds data and small helpers: objects are validated by
// package cluster/admission, and acted on by the controllers.
package api

import (
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/object"
)

// Kind describes one served kind.
type Kind struct {
	// Group, Version and Kind identify the kind. Group is empty for the core group.
	Group, Version, Kind string
	// Resource is the plural name in URLs, and Singular is its singular form.
	Resource, Singular string
	// ShortNames are abbreviations of Resource, such as "deploy".
	ShortNames []string
	// Categories are the groups of resources that the kind belongs to, such as "all".
	Categories []string
	// Namespaced is false for a cluster-scoped kind.
	Namespaced bool
	// Status and Scale report whether the kind has the subresource of that name.
	Status, Scale bool
	// Custom reports whether a CRD defines the kind.
	Custom bool
	// Schema returns the OpenAPI v3 schema of a custom kind, which is shared and must
	// not be modified. Both Schema and its result may be nil.
	Schema func() map[string]any
	// System reports whether the kind is written only by the control plane, and is
	// read-only for clients.
	System bool
	// New returns an empty typed object.
	New func() runtime.Object
}

// GVK returns the group, version and kind.
func (k Kind) GVK() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: k.Group, Version: k.Version, Kind: k.Kind}
}

// GVR returns the group, version and resource.
func (k Kind) GVR() schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: k.Group, Version: k.Version, Resource: k.Resource}
}

// APIVersion returns "v1" or "group/version".
func (k Kind) APIVersion() string { return k.GVK().GroupVersion().String() }

// HasName reports whether a word of a command line names the kind: in the singular or plural,
// with or without its group, or by a short name. It ignores case.
func (k Kind) HasName(word string) bool {
	word = strings.ToLower(word)
	name := strings.TrimSuffix(word, "."+k.Group)
	return name == k.Resource || name == k.Singular || name == strings.ToLower(k.Kind) || slices.Contains(k.ShortNames, word)
}

// Key returns the key of an object of this kind. It ignores namespace if the kind is
// cluster-scoped.
func (k Kind) Key(namespace, name string) object.Key {
	if !k.Namespaced {
		namespace = ""
	}
	return object.Key{Group: k.Group, Kind: k.Kind, Namespace: namespace, Name: name}
}

// Is reports whether o is of this kind, in any API version.
func (k Kind) Is(o object.Object) bool { return o.Group() == k.Group && o.Kind() == k.Kind }

// The built-in kinds that a server serves. [Kinds] lists them all.
var (
	Namespace             = Kind{Version: "v1", Kind: "Namespace", Resource: "namespaces", Singular: "namespace", ShortNames: []string{"ns"}, Status: true, New: func() runtime.Object { return new(corev1.Namespace) }}
	Node                  = Kind{Version: "v1", Kind: "Node", Resource: "nodes", Singular: "node", ShortNames: []string{"no"}, Status: true, New: func() runtime.Object { return new(corev1.Node) }}
	Pod                   = Kind{Version: "v1", Kind: "Pod", Resource: "pods", Singular: "pod", ShortNames: []string{"po"}, Categories: []string{"all"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(corev1.Pod) }}
	Service               = Kind{Version: "v1", Kind: "Service", Resource: "services", Singular: "service", ShortNames: []string{"svc"}, Categories: []string{"all"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(corev1.Service) }}
	ConfigMap             = Kind{Version: "v1", Kind: "ConfigMap", Resource: "configmaps", Singular: "configmap", ShortNames: []string{"cm"}, Namespaced: true, New: func() runtime.Object { return new(corev1.ConfigMap) }}
	Secret                = Kind{Version: "v1", Kind: "Secret", Resource: "secrets", Singular: "secret", Namespaced: true, New: func() runtime.Object { return new(corev1.Secret) }}
	ResourceQuota         = Kind{Version: "v1", Kind: "ResourceQuota", Resource: "resourcequotas", Singular: "resourcequota", ShortNames: []string{"quota"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(corev1.ResourceQuota) }}
	LimitRange            = Kind{Version: "v1", Kind: "LimitRange", Resource: "limitranges", Singular: "limitrange", ShortNames: []string{"limits"}, Namespaced: true, New: func() runtime.Object { return new(corev1.LimitRange) }}
	PodTemplateKind       = Kind{Version: "v1", Kind: "PodTemplate", Resource: "podtemplates", Singular: "podtemplate", Namespaced: true, New: func() runtime.Object { return new(corev1.PodTemplate) }}
	ServiceAccount        = Kind{Version: "v1", Kind: "ServiceAccount", Resource: "serviceaccounts", Singular: "serviceaccount", ShortNames: []string{"sa"}, Namespaced: true, New: func() runtime.Object { return new(corev1.ServiceAccount) }}
	EventKind             = Kind{Version: "v1", Kind: "Event", Resource: "events", Singular: "event", ShortNames: []string{"ev"}, Namespaced: true, New: func() runtime.Object { return new(corev1.Event) }}
	Deployment            = Kind{Group: "apps", Version: "v1", Kind: "Deployment", Resource: "deployments", Singular: "deployment", ShortNames: []string{"deploy"}, Categories: []string{"all"}, Namespaced: true, Status: true, Scale: true, New: func() runtime.Object { return new(appsv1.Deployment) }}
	ReplicaSet            = Kind{Group: "apps", Version: "v1", Kind: "ReplicaSet", Resource: "replicasets", Singular: "replicaset", ShortNames: []string{"rs"}, Categories: []string{"all"}, Namespaced: true, Status: true, Scale: true, New: func() runtime.Object { return new(appsv1.ReplicaSet) }}
	DaemonSet             = Kind{Group: "apps", Version: "v1", Kind: "DaemonSet", Resource: "daemonsets", Singular: "daemonset", ShortNames: []string{"ds"}, Categories: []string{"all"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(appsv1.DaemonSet) }}
	StatefulSet           = Kind{Group: "apps", Version: "v1", Kind: "StatefulSet", Resource: "statefulsets", Singular: "statefulset", ShortNames: []string{"sts"}, Categories: []string{"all"}, Namespaced: true, Status: true, Scale: true, New: func() runtime.Object { return new(appsv1.StatefulSet) }}
	ControllerRevision    = Kind{Group: "apps", Version: "v1", Kind: "ControllerRevision", Resource: "controllerrevisions", Singular: "controllerrevision", Namespaced: true, New: func() runtime.Object { return new(appsv1.ControllerRevision) }}
	ReplicationController = Kind{Version: "v1", Kind: "ReplicationController", Resource: "replicationcontrollers", Singular: "replicationcontroller", ShortNames: []string{"rc"}, Categories: []string{"all"}, Namespaced: true, Status: true, Scale: true, New: func() runtime.Object { return new(corev1.ReplicationController) }}
	Job                   = Kind{Group: "batch", Version: "v1", Kind: "Job", Resource: "jobs", Singular: "job", Categories: []string{"all"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(batchv1.Job) }}
	CronJob               = Kind{Group: "batch", Version: "v1", Kind: "CronJob", Resource: "cronjobs", Singular: "cronjob", ShortNames: []string{"cj"}, Categories: []string{"all"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(batchv1.CronJob) }}
	Endpoints             = Kind{Version: "v1", Kind: "Endpoints", Resource: "endpoints", Singular: "endpoints", ShortNames: []string{"ep"}, Namespaced: true, New: func() runtime.Object { return new(corev1.Endpoints) }}
	EndpointSlice         = Kind{Group: "discovery.k8s.io", Version: "v1", Kind: "EndpointSlice", Resource: "endpointslices", Singular: "endpointslice", Namespaced: true, New: func() runtime.Object { return new(discoveryv1.EndpointSlice) }}
	Lease                 = Kind{Group: "coordination.k8s.io", Version: "v1", Kind: "Lease", Resource: "leases", Singular: "lease", Namespaced: true, New: func() runtime.Object { return new(coordinationv1.Lease) }}
	Role                  = Kind{Group: rbacv1.GroupName, Version: "v1", Kind: "Role", Resource: "roles", Singular: "role", Namespaced: true, New: func() runtime.Object { return new(rbacv1.Role) }}
	ClusterRole           = Kind{Group: rbacv1.GroupName, Version: "v1", Kind: "ClusterRole", Resource: "clusterroles", Singular: "clusterrole", New: func() runtime.Object { return new(rbacv1.ClusterRole) }}
	RoleBinding           = Kind{Group: rbacv1.GroupName, Version: "v1", Kind: "RoleBinding", Resource: "rolebindings", Singular: "rolebinding", Namespaced: true, New: func() runtime.Object { return new(rbacv1.RoleBinding) }}
	ClusterRoleBinding    = Kind{Group: rbacv1.GroupName, Version: "v1", Kind: "ClusterRoleBinding", Resource: "clusterrolebindings", Singular: "clusterrolebinding", New: func() runtime.Object { return new(rbacv1.ClusterRoleBinding) }}
	AdmissionPolicy       = Kind{Group: "admissionregistration.k8s.io", Version: "v1", Kind: "ValidatingAdmissionPolicy", Resource: "validatingadmissionpolicies", Singular: "validatingadmissionpolicy", Categories: []string{"api-extensions"}, Status: true, New: func() runtime.Object { return new(admissionv1.ValidatingAdmissionPolicy) }}
	PolicyBinding         = Kind{Group: "admissionregistration.k8s.io", Version: "v1", Kind: "ValidatingAdmissionPolicyBinding", Resource: "validatingadmissionpolicybindings", Singular: "validatingadmissionpolicybinding", Categories: []string{"api-extensions"}, New: func() runtime.Object { return new(admissionv1.ValidatingAdmissionPolicyBinding) }}
	Autoscaler            = Kind{Group: "autoscaling", Version: "v2", Kind: "HorizontalPodAutoscaler", Resource: "horizontalpodautoscalers", Singular: "horizontalpodautoscaler", ShortNames: []string{"hpa"}, Categories: []string{"all"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(autoscalingv2.HorizontalPodAutoscaler) }}
	PriorityClass         = Kind{Group: "scheduling.k8s.io", Version: "v1", Kind: "PriorityClass", Resource: "priorityclasses", Singular: "priorityclass", ShortNames: []string{"pc"}, New: func() runtime.Object { return new(schedulingv1.PriorityClass) }}
	DisruptionBudget      = Kind{Group: "policy", Version: "v1", Kind: "PodDisruptionBudget", Resource: "poddisruptionbudgets", Singular: "poddisruptionbudget", ShortNames: []string{"pdb"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(policyv1.PodDisruptionBudget) }}
	NetworkPolicy         = Kind{Group: "networking.k8s.io", Version: "v1", Kind: "NetworkPolicy", Resource: "networkpolicies", Singular: "networkpolicy", ShortNames: []string{"netpol"}, Namespaced: true, New: func() runtime.Object { return new(networkingv1.NetworkPolicy) }}
	Ingress               = Kind{Group: "networking.k8s.io", Version: "v1", Kind: "Ingress", Resource: "ingresses", Singular: "ingress", ShortNames: []string{"ing"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(networkingv1.Ingress) }}
	IngressClass          = Kind{Group: "networking.k8s.io", Version: "v1", Kind: "IngressClass", Resource: "ingressclasses", Singular: "ingressclass", New: func() runtime.Object { return new(networkingv1.IngressClass) }}
	PersistentVolumeClaim = Kind{Version: "v1", Kind: "PersistentVolumeClaim", Resource: "persistentvolumeclaims", Singular: "persistentvolumeclaim", ShortNames: []string{"pvc"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(corev1.PersistentVolumeClaim) }}
	PersistentVolume      = Kind{Version: "v1", Kind: "PersistentVolume", Resource: "persistentvolumes", Singular: "persistentvolume", ShortNames: []string{"pv"}, Status: true, New: func() runtime.Object { return new(corev1.PersistentVolume) }}
	StorageClass          = Kind{Group: "storage.k8s.io", Version: "v1", Kind: "StorageClass", Resource: "storageclasses", Singular: "storageclass", ShortNames: []string{"sc"}, New: func() runtime.Object { return new(storagev1.StorageClass) }}
	DependencyKind        = Kind{Group: Group, Version: Version, Kind: "Dependency", Resource: "dependencies", Singular: "dependency", ShortNames: []string{"dep"}, Categories: []string{"all"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(Dependency) }}
	OfferKind             = Kind{Group: Group, Version: Version, Kind: "Offer", Resource: "offers", Singular: "offer", Namespaced: true, Status: true, New: func() runtime.Object { return new(Offer) }}
	MonitorKind           = Kind{Group: Group, Version: Version, Kind: "Monitor", Resource: "monitors", Singular: "monitor", Namespaced: true, New: func() runtime.Object { return new(Monitor) }}
	WorkflowKind          = Kind{Group: Group, Version: Version, Kind: "Workflow", Resource: "workflows", Singular: "workflow", Namespaced: true, Status: true, New: func() runtime.Object { return new(Workflow) }}
	ServiceClassKind      = Kind{Group: Group, Version: Version, Kind: "ServiceClass", Resource: "serviceclasses", Singular: "serviceclass", New: func() runtime.Object { return new(ServiceClass) }}
	ServiceInstanceKind   = Kind{Group: Group, Version: Version, Kind: "ServiceInstance", Resource: "serviceinstances", Singular: "serviceinstance", ShortNames: []string{"instance", "instances"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(ServiceInstance) }}
	BlueprintKind         = Kind{Group: Group, Version: Version, Kind: "Blueprint", Resource: "blueprints", Singular: "blueprint", New: func() runtime.Object { return new(Blueprint) }}
	BindingKind           = Kind{Group: Group, Version: Version, Kind: "Binding", Resource: "bindings", Singular: "binding", Namespaced: true, System: true, New: func() runtime.Object { return new(Binding) }}
	GrantKind             = Kind{Group: Group, Version: Version, Kind: "Grant", Resource: "grants", Singular: "grant", System: true, New: func() runtime.Object { return new(Grant) }}
	ReleaseKind           = Kind{Group: Group, Version: Version, Kind: "Release", Resource: "releases", Singular: "release", Namespaced: true, New: func() runtime.Object { return new(Release) }}
	RevisionKind          = Kind{Group: Group, Version: Version, Kind: "ReleaseRevision", Resource: "releaserevisions", Singular: "releaserevision", Namespaced: true, New: func() runtime.Object { return new(ReleaseRevision) }}
	LoginKind             = Kind{Group: Group, Version: Version, Kind: "Login", Resource: "logins", Singular: "login", New: func() runtime.Object { return new(Login) }}
	SourceKind            = Kind{Group: Group, Version: Version, Kind: "Source", Resource: "sources", Singular: "source", ShortNames: []string{"src"}, Namespaced: true, Status: true, New: func() runtime.Object { return new(Source) }}
)

// Kinds lists the built-in kinds in apply order: each comes before the kinds that
// depend on it. It does not include [Definition] or custom kinds.
var Kinds = []Kind{
	Namespace, ResourceQuota, LimitRange, Node, Lease, ServiceAccount, ClusterRole, Role, ClusterRoleBinding, RoleBinding, Secret, ConfigMap, AdmissionPolicy, PolicyBinding, PriorityClass, DisruptionBudget, NetworkPolicy,
	StorageClass, PersistentVolume, PersistentVolumeClaim, Service, Endpoints, EndpointSlice, IngressClass, Ingress,
	BlueprintKind, ServiceClassKind, ServiceInstanceKind, OfferKind, DependencyKind, BindingKind, GrantKind, PodTemplateKind, Deployment, ReplicaSet, DaemonSet, StatefulSet, ControllerRevision, ReplicationController, Job, CronJob, Autoscaler, Pod, MonitorKind, WorkflowKind, EventKind, ReleaseKind, RevisionKind, SourceKind, LoginKind,
}

// Lookup returns the entry of [Kinds] with the given group and kind, and whether there
// is one.
func Lookup(group, kind string) (Kind, bool) {
	for i := range Kinds { // by index: a Kind is large
		if k := &Kinds[i]; k.Group == group && k.Kind == kind {
			return *k, true
		}
	}
	return Kind{}, false
}

// ByResource returns the entry of [Kinds] with the given group and plural resource
// name, and whether there is one.
func ByResource(group, resource string) (Kind, bool) {
	for i := range Kinds {
		if k := &Kinds[i]; k.Group == group && k.Resource == resource {
			return *k, true
		}
	}
	return Kind{}, false
}

// Decode returns the typed form of o, such as a *corev1.Pod. The result is cached in o
// and shared: callers must deep-copy it before they modify it. Decode ignores unknown
// fields, and does not check that T matches the kind of o.
func Decode[T any](o object.Object) (*T, error) {
	if v, ok := o.Decoded().(*T); ok {
		return v, nil
	}
	v := new(T)
	if err := o.Decode(v); err != nil {
		return nil, fmt.Errorf("decode %s: %w", o.Key(), err)
	}
	o.SetDecoded(v)
	return v, nil
}

// Encode converts a typed value, such as a *corev1.Pod, to an object with the
// apiVersion and kind of k. The value must encode as a JSON object.
func Encode(k Kind, typed any) (object.Object, error) {
	b, err := object.Marshal(typed)
	if err != nil {
		return object.Object{}, fmt.Errorf("encode %s: %w", k.Kind, err)
	}
	v, err := object.Unmarshal(b)
	if err != nil {
		return object.Object{}, err
	}

	tree, isObject := v.(map[string]any)
	if !isObject {
		return object.Object{}, fmt.Errorf("encode %s: %T does not encode as a JSON object", k.Kind, typed)
	}

	tree["apiVersion"], tree["kind"] = k.APIVersion(), k.Kind
	return object.FromTree(tree)
}
