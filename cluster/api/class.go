package api

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/object"
)

// The Problem codes of the provisioning rules.
const (
	// CodeSharedParams means that the consumers of a shared instance disagree on its
	// parameters.
	CodeSharedParams = "DEP006"
	// CodeClosureQuota means that the objects that a Dependency provisions exceed a
	// quota.
	CodeClosureQuota = "DEP007"
	// CodeClosure means that Blueprints do not expand to a finite set of valid
	// objects.
	CodeClosure = "DEP008"
	// CodeBinding means that the variables or the entries of a binding cannot be composed.
	CodeBinding = "DEP011"
)

// The values of a Dependency's target.instance.
const (
	InstanceExact     = "exact"
	InstanceAny       = "any"
	InstanceDedicated = "dedicated"
	InstanceShared    = "shared"
)

// ServiceClass defines a type of service that workloads can request in a Dependency,
// such as a database. It is cluster-scoped and written by an administrator.
// Writing one needs the right to create its objects in all namespaces. Anyone who may
// create Dependencies can use it.
type ServiceClass struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec defines how instances are provisioned and what their consumers receive.
	Spec ServiceClassSpec `json:"spec"`
}

// ServiceClassSpec is the contract between consumers and providers.
type ServiceClassSpec struct {
	// Blueprint is the name of the Blueprint from which instances
	// are provisioned. If it is empty, consumers can use only existing Offers of the
	// class.
	Blueprint string `json:"blueprint,omitempty"`
	// Tenancy lists the types of instance that may be provisioned: "dedicated",
	// "shared" or both. The default is both. It does not restrict ServiceInstances.
	Tenancy []string `json:"tenancy,omitempty"`
	// Params is the OpenAPI v3 schema of an instance's parameters, including their
	// defaults, as in a CRD.
	Params *runtime.RawExtension `json:"params,omitempty"`
	// Versions lets a ServiceInstance choose the version of its server.
	Versions *ClassVersions `json:"versions,omitempty"`
	// Tools are the programs that 'writ dump' and 'writ load' run.
	Tools *ClassTools `json:"tools,omitempty"`
	// Binding describes the files that are mounted into a consumer's pods.
	Binding BindingTemplate `json:"binding,omitzero"`
}

// BindingTemplate describes the files that are mounted into a consumer's pods, in the
// layout of servicebinding.io.
type BindingTemplate struct {
	// Type is the content of the binding's type file and the scheme of its URI. It
	// defaults to the name of the ServiceClass.
	Type string `json:"type,omitempty"`
	// URISuffix is appended to the binding's URI after the port, such as "/app". It is
	// empty by default.
	URISuffix string `json:"uriSuffix,omitempty"`
	// Entries maps the names of additional files to their fixed contents. Each name
	// must be a valid ConfigMap key.
	Entries map[string]string `json:"entries,omitempty"`
	// Templates maps the names of additional files to text that refers to other entries
	// as ${NAME}, such as "http://${host}:${port}".
	Templates map[string]string `json:"templates,omitempty"`
	// Passwords gives each consumer its own user name and password. The default is
	// false.
	// The provider finds a file for each valid user in
	// /var/run/secrets/writ.dev/consumers, named after the user and holding the password.
	// It must follow changes within 10 seconds.
	Passwords bool `json:"passwords,omitempty"`
	// OverlapSeconds is how long an old password stays valid after a rotation, in
	// seconds. The default is 3600 and the minimum is 10.
	OverlapSeconds *int32 `json:"overlapSeconds,omitempty"`
}

// Blueprint is the template for the objects of one instance of a ServiceClass. It is
// cluster-scoped and written by an administrator.
type Blueprint struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec holds the object templates.
	Spec BlueprintSpec `json:"spec"`
}

// BlueprintSpec holds the object templates of a Blueprint. They are plain data with
// placeholders.
type BlueprintSpec struct {
	// Objects lists the manifests of an instance, without namespaces. Any value may be
	// replaced by a placeholder: {"$name": SUFFIX} is the instance's name with an
	// optional suffix, {"$param": NAME} is a parameter, and {"$generate": LABEL},
	// allowed only in a Secret, is a generated value that is stable for the instance
	// and label. {"$oneOf": [NEW, OLD...]} is NEW, unless the live object has one of the
	// other strings there. {"$text": NAME} is a parameter as a string, with commas between
	// the items of a list. {"$image": DEFAULT} is the image that a ServiceInstance selects,
	// or else DEFAULT; an empty result omits the field. Without operator, the list must include a Service and an
	// Offer named {"$name": ""}.
	// Every object is named with $name. The other allowed kinds are ServiceAccount,
	// Secret, ConfigMap, PersistentVolumeClaim, NetworkPolicy, PodDisruptionBudget,
	// Dependency, Monitor, Deployment, StatefulSet and CronJob. Dependencies provision
	// further instances, up to 16 deep and 256 objects. A generated value has 48
	// hexadecimal digits.
	Objects []runtime.RawExtension `json:"objects"`
	// Operator says that objects has custom resources, from which an operator makes the
	// instance. They become part of the consumer's release.
	// Applying it needs the rights to create them and to read the Blueprint, which the
	// role edit lacks.
	Operator *BlueprintOperator `json:"operator,omitempty"`
}

// OfferReference identifies an Offer.
type OfferReference struct {
	// Namespace is the namespace of the Offer. It defaults to the namespace of the
	// Dependency.
	Namespace string `json:"namespace,omitempty"`
	// Name is the name of the Offer, which is also the name of its Service. Required.
	Name string `json:"name"`
}

// PinnedOffer identifies the instance that a Dependency is bound to.
type PinnedOffer struct {
	// OfferReference is the namespace and name of the Offer.
	OfferReference `json:",inline"`
	// UID is the UID of the Offer.
	UID string `json:"uid,omitempty"`
}

// Instance records how an Offer was provisioned, so that it can be torn down without
// its Blueprint.
type Instance struct {
	// Tenancy is the type of the instance: "named", "dedicated" or "shared".
	Tenancy string `json:"tenancy"`
	// DependencyUID is the UID of the Dependency or ServiceInstance that last provisioned the instance.
	DependencyUID string `json:"dependencyUID"`
	// Chain lists the workloads whose Dependencies led to the instance, each as
	// "namespace/Kind/name", starting with the originating workload.
	Chain []string `json:"chain"`
	// DeleteData is true if the instance's PersistentVolumeClaims are deleted with it.
	DeleteData bool `json:"deleteData,omitempty"`
	// Objects lists the objects of the instance in order of creation, except for the
	// Offer.
	Objects []ProvisionedObject `json:"objects,omitempty"`
	// WaitingFor describes what is blocking the teardown of the instance, if anything.
	WaitingFor string `json:"waitingFor,omitempty"`
}

// ProvisionedObject identifies an object of a provisioned instance, in the same
// namespace.
type ProvisionedObject struct {
	// Group is the API group of the object. It is empty for the core group.
	Group string `json:"group,omitempty"`
	// Kind is the kind of the object.
	Kind string `json:"kind"`
	// Name is the name of the object.
	Name string `json:"name"`
	// UID is the UID of the object. It is set in an Offer's status.instance.
	UID string `json:"uid,omitempty"`
	// Retained is true if the object holds data that is kept when the instance is
	// removed. It is set in a Dependency's status.
	Retained bool `json:"retained,omitempty"`
}

// Key returns the key of the object in the given namespace.
func (p ProvisionedObject) Key(namespace string) object.Key {
	return object.Key{Group: p.Group, Kind: p.Kind, Namespace: namespace, Name: p.Name}
}

// Provisions reports whether the target is a named, dedicated or shared instance, which is
// provisioned from a Blueprint.
func (t DependencyTarget) Provisions() bool {
	return t.Class != "" && t.Instance != InstanceExact && t.Instance != InstanceAny && t.Offer == nil
}

// IsOutdated reports whether the Dependency has ConditionOutdated.
func (d *Dependency) IsOutdated() bool {
	return slices.ContainsFunc(d.Status.Conditions, func(c metav1.Condition) bool { return c.Type == ConditionOutdated })
}

// TargetService returns the Service that the Dependency resolves to. It returns nil
// for an external target, and for [InstanceAny] until an instance is chosen.
func (d *Dependency) TargetService() *ServiceTarget {
	switch t := d.Spec.Target; {
	case t.Class == "":
		return t.Service
	case t.Use != "":
		return &ServiceTarget{Namespace: d.Namespace, Name: t.Use}
	case t.Instance == InstanceShared:
		return &ServiceTarget{Namespace: d.Namespace, Name: t.Class + "-" + cmp.Or(t.Key, "shared")}
	case t.Provisions():
		return &ServiceTarget{Namespace: d.Namespace, Name: d.Name}
	case t.Offer != nil:
		return &ServiceTarget{Namespace: cmp.Or(t.Offer.Namespace, d.Namespace), Name: t.Offer.Name}
	case d.Status.Offer != nil:
		return &ServiceTarget{Namespace: d.Status.Offer.Namespace, Name: d.Status.Offer.Name}
	}
	return nil
}

// DeepCopyObject implements [runtime.Object].
func (c *ServiceClass) DeepCopyObject() runtime.Object { return copyJSON(c) }

// DeepCopyObject implements [runtime.Object].
func (b *Blueprint) DeepCopyObject() runtime.Object { return copyJSON(b) }
