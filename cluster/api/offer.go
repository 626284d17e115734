package api

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

const (
	// CodeNotVisible is the rule that another namespace's Service must be offered.
	CodeNotVisible = "DEP003"
	// ReasonDenied is the reason of the Event for a connection that is declared, but
	// lacks its provider's consent.
	ReasonDenied = "DeniedAccess"
	// ApprovalAuto and ApprovalManual are the values of an Offer's approval.
	ApprovalAuto   = "auto"
	ApprovalManual = "manual"
)

// Offer says which workloads of other namespaces may depend on the Service of the
// same name, and pins that Service to one workload.
type Offer struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              OfferSpec   `json:"spec"`
	Status            OfferStatus `json:"status,omitempty,omitzero"`
}

// OfferSpec is the provider's side of its Dependencies.
type OfferSpec struct {
	Backend OfferBackend `json:"backend"`
	// Class makes the Offer an instance of a ServiceClass.
	Class string `json:"class,omitempty"`
	// Visibility lists who may depend on the Service, besides its own namespace:
	// "//namespace:workload", "//namespace:*" or "public".
	Visibility []string `json:"visibility,omitempty"`
	// Approval is "auto" (default), or "manual" if a consumer must also be in Approved.
	Approval string `json:"approval,omitempty"`
	// Approved holds the UIDs of workloads. 'writ offer approve' adds them.
	Approved []string `json:"approved,omitempty"`
}

// OfferBackend is what serves an Offer.
type OfferBackend struct {
	// Workload is the only one whose pods become endpoints of the Service.
	Workload *WorkloadReference `json:"workload,omitempty"`
}

// OfferStatus is written by the control plane.
type OfferStatus struct {
	// Instance is set if the Offer was made from a Blueprint.
	Instance *Instance `json:"instance,omitempty"`
	// Consumers are the workloads of other namespaces that depend on the Offer.
	Consumers []OfferConsumer `json:"consumers,omitempty"`
}

// OfferConsumer is a workload that depends on an Offer.
type OfferConsumer struct {
	// Workload is "namespace/Kind/name", and UID its UID.
	Workload string `json:"workload"`
	UID      string `json:"uid"`
	// Phase is that of its Dependency.
	Phase string `json:"phase"`
}

// Consent records what a Dependency's access to other namespaces rests on.
type Consent struct {
	// Services are the target, and what it stands for if it is an ExternalName.
	Services []ServiceConsent `json:"services,omitempty"`
}

// ServiceConsent ties consent to objects, so that a recreated name inherits none.
type ServiceConsent struct {
	// Namespace and Name identify the Service.
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// By is the user who consented by writing the Dependency, or "upgrade".
	By string `json:"by,omitempty"`
	// OfferUID, ServiceUID and ConsumerUID are the objects that the consent is for.
	OfferUID    string `json:"offerUID,omitempty"`
	ServiceUID  string `json:"serviceUID,omitempty"`
	ConsumerUID string `json:"consumerUID,omitempty"`
}

// DeepCopyObject copies through JSON.
func (o *Offer) DeepCopyObject() runtime.Object { return copyJSON(o) }

// DeepCopy returns an independent copy.
func (o *Offer) DeepCopy() *Offer { return copyJSON(o) }
