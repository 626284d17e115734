package api

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/object"
)

// The rules of provisioning.
const (
	// CodeSharedParams: the consumers of a shared instance must agree on its parameters.
	CodeSharedParams = "DEP006"
	// CodeClosureQuota: all that a Dependency provisions must fit the quota.
	CodeClosureQuota = "DEP007"
	// CodeClosure: Blueprints must expand to a finite set of valid objects.
	CodeClosure = "DEP008"
)

// The values of a Dependency's target.instance.
const (
	InstanceExact     = "exact"
	InstanceAny       = "any"
	InstanceDedicated = "dedicated"
	InstanceShared    = "shared"
)

// ServiceClass is a kind of service that workloads can ask for, such as a database.
type ServiceClass struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              ServiceClassSpec `json:"spec"`
}

// ServiceClassSpec is the contract between consumers and providers.
type ServiceClassSpec struct {
	// Blueprint makes dedicated and shared instances. Without one, there are only Offers.
	Blueprint string `json:"blueprint,omitempty"`
	// Tenancy limits provisioning to "dedicated" or "shared"; empty allows both.
	Tenancy []string `json:"tenancy,omitempty"`
	// Params is the schema of the parameters, as in a CRD, with their defaults.
	Params  *runtime.RawExtension `json:"params,omitempty"`
	Binding BindingTemplate       `json:"binding,omitempty,omitzero"`
}

// BindingTemplate describes the files that a consumer gets.
type BindingTemplate struct {
	// Type is the binding's type and the scheme of its URI. It defaults to the class's name.
	Type string `json:"type,omitempty"`
	// URISuffix follows the port in the URI.
	URISuffix string `json:"uriSuffix,omitempty"`
	// Entries are further files with fixed contents.
	Entries map[string]string `json:"entries,omitempty"`
	// Passwords gives each consumer a user name and a password of its own.
	Passwords bool `json:"passwords,omitempty"`
	// OverlapSeconds is how long a replaced password stays valid; the default is 3600.
	OverlapSeconds *int32 `json:"overlapSeconds,omitempty"`
}

// Blueprint lists the objects of one instance of a ServiceClass.
type Blueprint struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              BlueprintSpec `json:"spec"`
}

// BlueprintSpec is pure data.
type BlueprintSpec struct {
	// Objects may have {"$name": suffix}, {"$param": name} or {"$generate": label} in
	// place of any value. They include a Service and an Offer named {"$name": ""}.
	Objects []runtime.RawExtension `json:"objects"`
}

// OfferReference names an Offer.
type OfferReference struct {
	// Namespace defaults to the dependency's.
	Namespace string `json:"namespace,omitempty"`
	// Name is that of the Offer and of its Service.
	Name string `json:"name"`
}

// PinnedOffer is the instance that a Dependency was bound to.
type PinnedOffer struct {
	OfferReference `json:",inline"`
	// UID is the Offer's.
	UID string `json:"uid,omitempty"`
}

// Instance records how an Offer was provisioned, so that teardown needs no Blueprint.
type Instance struct {
	// Tenancy is "dedicated" or "shared".
	Tenancy string `json:"tenancy"`
	// DependencyUID is the Dependency that last provisioned it.
	DependencyUID string `json:"dependencyUID"`
	// Chain lists the workloads that led to it, as "namespace/Kind/name", the originator first.
	Chain []string `json:"chain"`
	// DeleteData says that its PersistentVolumeClaims go with it.
	DeleteData bool `json:"deleteData,omitempty"`
	// Objects are in order of creation, without the Offer.
	Objects []ProvisionedObject `json:"objects,omitempty"`
	// WaitingFor is what teardown waits for.
	WaitingFor string `json:"waitingFor,omitempty"`
}

// ProvisionedObject is a part of an instance, in the same namespace.
type ProvisionedObject struct {
	// Group, Kind and Name identify the object.
	Group string `json:"group,omitempty"`
	Kind  string `json:"kind"`
	Name  string `json:"name"`
	// UID is set in an Instance.
	UID string `json:"uid,omitempty"`
	// Retained, in a Dependency's status, marks data that outlives the instance.
	Retained bool `json:"retained,omitempty"`
}

// Key names the object.
func (p ProvisionedObject) Key(namespace string) object.Key {
	return object.Key{Group: p.Group, Kind: p.Kind, Namespace: namespace, Name: p.Name}
}

// Provisions reports whether the target is made from a Blueprint.
func (t DependencyTarget) Provisions() bool {
	return t.Class != "" && t.Instance != InstanceExact && t.Instance != InstanceAny && t.Offer == nil
}

// IsOutdated reports whether the Dependency has ConditionOutdated.
func (d *Dependency) IsOutdated() bool {
	return slices.ContainsFunc(d.Status.Conditions, func(c metav1.Condition) bool { return c.Type == ConditionOutdated })
}

// TargetService returns the Service that the Dependency leads to. It is nil for an
// external target, and for "any" until an instance is chosen.
func (d *Dependency) TargetService() *ServiceTarget {
	switch t := d.Spec.Target; {
	case t.Class == "":
		return t.Service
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

// DeepCopyObject copies through JSON.
func (c *ServiceClass) DeepCopyObject() runtime.Object { return copyJSON(c) }

// DeepCopyObject copies through JSON.
func (b *Blueprint) DeepCopyObject() runtime.Object { return copyJSON(b) }
