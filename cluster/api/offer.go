package api

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

const (
	// CodeNotVisible is the Problem code for a Dependency on another namespace's
	// Service that is not offered to the consumer.
	CodeNotVisible = "DEP003"
	// ReasonDenied is the reason of the Event that records a connection that is
	// declared but lacks its provider's consent.
	ReasonDenied = "DeniedAccess"
	// ApprovalAuto is the approval mode of an Offer that admits every consumer that
	// its visibility matches.
	ApprovalAuto = "auto"
	// ApprovalManual is the approval mode of an Offer whose consumers must also be
	// approved individually.
	ApprovalManual = "manual"
)

// Offer declares which workloads in other namespaces may depend on the Service of the
// same name, and pins that Service to one workload. It is namespaced. The user who
// provides the Service writes it, or the control plane provisions it from a Blueprint.
type Offer struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec declares the workload behind the Service and who may use it.
	Spec OfferSpec `json:"spec"`
	// Status is the observed state. The control plane writes it.
	Status OfferStatus `json:"status,omitzero"`
}

// OfferSpec holds the terms on which a provider offers a Service.
type OfferSpec struct {
	// Backend identifies the workload that serves the Service. Required.
	Backend OfferBackend `json:"backend"`
	// Class is the name of the ServiceClass that the Offer is an instance of.
	// Optional.
	Class string `json:"class,omitempty"`
	// Visibility lists the workloads in other namespaces that may depend on the
	// Service. Each entry is "//NAMESPACE:WORKLOAD", "//NAMESPACE:*" or "public". By
	// default only the Offer's own namespace has access.
	Visibility []string `json:"visibility,omitempty"`
	// Approval is "auto" (the default), which admits every consumer that visibility
	// matches, or "manual", which also requires the consumer to be listed in approved.
	Approval string `json:"approval,omitempty"`
	// Approved lists the UIDs of the approved consumer workloads. 'writ offer approve'
	// adds them.
	Approved []string `json:"approved,omitempty"`
}

// OfferBackend identifies what serves an Offer.
type OfferBackend struct {
	// Workload is the only workload whose pods become endpoints of the Service.
	// Required.
	Workload *WorkloadReference `json:"workload,omitempty"`
}

// OfferStatus is the observed state of an Offer. The control plane writes it.
type OfferStatus struct {
	// Instance records how the Offer was provisioned. It is set only if the Offer was
	// created from a Blueprint.
	Instance *Instance `json:"instance,omitempty"`
	// Consumers lists the workloads in other namespaces that depend on the Offer.
	Consumers []OfferConsumer `json:"consumers,omitempty"`
}

// OfferConsumer is a workload that depends on an Offer.
type OfferConsumer struct {
	// Workload is the consumer, as "namespace/Kind/name".
	Workload string `json:"workload"`
	// UID is the UID of the consumer workload.
	UID string `json:"uid"`
	// Phase is the phase of the consumer's Dependency: Pending, AwaitingConsent,
	// Denied, Ready or Degraded.
	Phase string `json:"phase"`
}

// Consent records the basis of a Dependency's access to other namespaces.
type Consent struct {
	// Services has an entry for the target Service and, if that is an ExternalName
	// Service, for the Service that it resolves to.
	Services []ServiceConsent `json:"services,omitempty"`
}

// ServiceConsent ties the consent for one Service to object UIDs, so that an object
// that is recreated under the same name does not inherit it.
type ServiceConsent struct {
	// Namespace is the namespace of the Service.
	Namespace string `json:"namespace"`
	// Name is the name of the Service.
	Name string `json:"name"`
	// By is the user who consented by writing the Dependency, or "upgrade" if the
	// Dependency was stored before consent was required. It is empty if the Service
	// has an Offer.
	By string `json:"by,omitempty"`
	// OfferUID is the UID of the Offer that gives the consent, if any.
	OfferUID string `json:"offerUID,omitempty"`
	// ApprovedByUID is the UID of the last Offer that approved the consumer manually and
	// did not revoke that. It gives no access.
	ApprovedByUID string `json:"approvedByUID,omitempty"`
	// ServiceUID is the UID of the Service, if the consent was given without an Offer.
	ServiceUID string `json:"serviceUID,omitempty"`
	// ConsumerUID is the UID of the consumer workload that the consent is for.
	ConsumerUID string `json:"consumerUID,omitempty"`
}

// DeepCopyObject implements [runtime.Object].
func (o *Offer) DeepCopyObject() runtime.Object { return copyJSON(o) }

// DeepCopy returns an independent copy.
func (o *Offer) DeepCopy() *Offer { return copyJSON(o) }
