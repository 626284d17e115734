package api

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Dependency declares that a workload uses a Service, an external destination or an
// instance of a ServiceClass. DNS lookups and connections to undeclared destinations
// are denied. It is namespaced. Users write it, and the control plane writes its
// status.
type Dependency struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec declares the consumer and its target.
	Spec DependencySpec `json:"spec"`
	// Status is the observed state. The control plane writes it.
	Status DependencyStatus `json:"status,omitzero"`
}

// DependencySpec identifies the consumer and its target.
type DependencySpec struct {
	// Consumer is a workload in the same namespace. Its pods get access to the target.
	// Required.
	Consumer WorkloadReference `json:"consumer"`
	// Target is what the consumer uses. Exactly one of its fields service, external
	// and class must be set.
	Target DependencyTarget `json:"target"`
	// Start sets what the consumer's containers wait for before they start: "none"
	// (the default) waits only for the network rules, and "ready" also waits for a
	// ready endpoint of the target.
	// It does not wait for an external host.
	Start string `json:"start,omitempty"`
	// BindingName is the name of the directory below $SERVICE_BINDING_ROOT in which
	// the consumer's pods find the instance's address and credentials. It defaults to
	// the name of the Dependency, and requires target.class or binding.
	BindingName string `json:"bindingName,omitempty"`
	// Env sets environment variables in all of the consumer's containers. A value is the
	// name of an entry of the binding, such as "uri", or text that refers to entries as
	// ${NAME}. A target without a class has the entries host, port and url.
	// The last two need exactly one port. The scheme comes from its appProtocol, name or
	// number, and is otherwise http. After "://", a user name or password is percent-encoded, unless it is
	// written as ${password|raw}. $${ stands for ${. A container can refer to the
	// variables as $(NAME).
	Env *map[string]string `json:"env,omitempty"`
	// Binding makes target.service or target.external stand in for an instance of a
	// class. The providers of an environment in writ.yaml set it.
	Binding *ExistingBinding `json:"binding,omitempty"`
	// DeletionPolicy sets what happens to the PersistentVolumeClaims of a dedicated or
	// shared instance when the instance is removed: "retain" (the default) keeps them,
	// and "delete" deletes them. It is not allowed with other targets.
	// Consumers of a shared instance must agree on it. It also applies to an operator's
	// custom resources, but not to the claims of a StatefulSet's templates.
	DeletionPolicy string `json:"deletionPolicy,omitempty"`
	// Mode is the enforcement mode. The default and only allowed value is "enforce".
	// Observe mode is set per namespace, with the label writ.dev/access-mode.
	Mode string `json:"mode,omitempty"`
}

// WorkloadReference identifies a workload in the same namespace.
type WorkloadReference struct {
	// Kind is the kind of the workload: Deployment, StatefulSet, DaemonSet, CronJob,
	// Job, ReplicaSet, ReplicationController or Pod. Required.
	Kind string `json:"kind"`
	// Name is the name of the workload. Required.
	Name string `json:"name"`
}

// DependencyTarget is a Service, an external destination or an instance of a
// ServiceClass.
type DependencyTarget struct {
	// Service selects a Service in the cluster. It is mutually exclusive with external
	// and class.
	// An ExternalName Service opens its host, or the Service that it stands for. If
	// neither it nor the Dependency lists ports, all TCP ports of the host are open.
	Service *ServiceTarget `json:"service,omitempty"`
	// External selects a host or an address range outside the cluster. It is mutually
	// exclusive with service and class.
	External *ExternalTarget `json:"external,omitempty"`
	// Class is the name of a ServiceClass, an instance of which is the target. It is
	// mutually exclusive with service and external.
	Class string `json:"class,omitempty"`
	// Use is the name of a ServiceInstance in the same namespace. It excludes instance, offer,
	// params and deletionPolicy. It requires class, which rendering adds if the ServiceInstance
	// is among the documents.
	Use string `json:"use,omitempty"`
	// Instance selects the instance of the class. "dedicated" provisions one for this
	// Dependency, "shared" provisions one per namespace, class and key, "exact" uses
	// the Offer named in offer, and "any" uses a visible Offer of the class. The
	// default is "exact" if offer is set, and "dedicated" otherwise. It requires
	// class.
	// "any" takes the Offer with the fewest Dependencies, and keeps it while it qualifies.
	// "exact" does not follow a recreated Offer. Neither takes a provisioned instance.
	Instance string `json:"instance,omitempty"`
	// Offer names the existing Offer to use. It is required if instance is "exact",
	// and not allowed otherwise.
	Offer *OfferReference `json:"offer,omitempty"`
	// Where lists the labels that an Offer must have to be chosen. The key "namespace"
	// matches the Offer's namespace. It is allowed only if instance is "any".
	Where *map[string]string `json:"where,omitempty"`
	// Key distinguishes the shared instances of one class in a namespace. The instance
	// is named CLASS-KEY, or CLASS-shared by default. It is allowed only if instance
	// is "shared".
	Key string `json:"key,omitempty"`
	// Params holds the parameters of a dedicated or shared instance. The ServiceClass
	// defines their schema and defaults. All consumers of a shared instance must agree
	// on them.
	Params *runtime.RawExtension `json:"params,omitempty"`
}

// ServiceTarget is a Service in the same cluster. The Service need not exist yet.
type ServiceTarget struct {
	// Namespace is the namespace of the Service. It defaults to the namespace of the
	// Dependency. A Service in another namespace requires its provider's consent.
	Namespace string `json:"namespace,omitempty"`
	// Name is the name of the Service. Required.
	Name string `json:"name"`
	// Ports lists the Service ports that the consumer may use, by name or number. The
	// default is all ports that the Service lists. The single entry "*" is every TCP and
	// UDP port of the pods behind a headless Service in the same namespace.
	Ports []PortName `json:"ports,omitempty"`
}

// AnyPort stands for every port of a Service's pods, whether or not the Service lists it.
const AnyPort PortName = "*"

// PortName is the name of a Service port, or its number in decimal. In JSON it may be
// a string or a number.
type PortName string

// UnmarshalJSON implements [json.Unmarshaler]. It accepts both 6379 and "6379".
func (p *PortName) UnmarshalJSON(b []byte) error {
	var s string
	if err := json.Unmarshal(b, &s); err == nil {
		*p = PortName(s)
		return nil
	}
	var n uint16
	if err := json.Unmarshal(b, &n); err != nil {
		return err
	}
	*p = PortName(b)
	return nil
}

// DependencyStatus is the observed state of a Dependency. The control plane writes it.
type DependencyStatus struct {
	// Phase summarizes the state: Pending, AwaitingConsent, Denied, Ready or Degraded.
	Phase string `json:"phase,omitempty"`
	// Conditions explain the phase.
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// Consent records the providers' consent to access across namespaces. Clients
	// cannot write it.
	Consent *Consent `json:"consent,omitempty"`
	// Offer is the instance that the Dependency is bound to, if its target is a class.
	Offer *PinnedOffer `json:"offer,omitempty"`
	// Provisioned lists the objects that were provisioned for the Dependency, directly
	// or transitively.
	Provisioned []ProvisionedObject `json:"provisioned,omitempty"`
	// Rotation is the value of the annotation writ.dev/rotate that the conditions reflect.
	Rotation string `json:"rotation,omitempty"`
	// Nodes reports how many nodes have applied the latest network rules.
	Nodes NodeCounts `json:"nodes,omitzero"`
}

// NodeCounts counts the nodes that enforce a Dependency.
type NodeCounts struct {
	// Total is the number of nodes with pods of the consumer or the target.
	Total int32 `json:"total"`
	// Applied is the number of nodes that have confirmed the current rules.
	Applied int32 `json:"applied"`
}

// DeepCopyObject implements [runtime.Object].
func (d *Dependency) DeepCopyObject() runtime.Object { return copyJSON(d) }

// DeepCopy returns an independent copy.
func (d *Dependency) DeepCopy() *Dependency { return copyJSON(d) }
