package api

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

const (
	// CodeInstance is the Problem code for a Dependency that does not fit the instance that it names.
	CodeInstance = "DEP013"
	// CodeDataVersion is the Problem code for an image that cannot open an instance's data.
	CodeDataVersion = "DEP014"

	// AnnotationDataVersion on an instance's claim is the version of the server that created its data.
	AnnotationDataVersion = "writ.dev/data-version"

	// AnnotationImplied marks a ServiceInstance that rendering has made of a Dependency on a
	// dedicated or shared instance. Its value is "dedicated" or "shared". It also marks the
	// Dependencies that rendering gives a chart.
	AnnotationImplied = "writ.dev/implied"
	// ImpliedByChart marks a Dependency of a chart's workload on a Service of that chart, which it may never call.
	ImpliedByChart = "chart"
	// ImpliedByAddress marks such a Dependency if the workload's settings have the Service's address.
	ImpliedByAddress = "address"
	// ImpliedByRole marks a Dependency on the API of a workload to which its chart gives a role.
	ImpliedByRole = "role"

	// InstanceNamed is the tenancy of an instance that a ServiceInstance declares.
	InstanceNamed = "named"
)

// ServiceInstance declares one instance of a ServiceClass, such as a database. Its name
// identifies its data, and Dependencies of its namespace refer to it in target.use. It takes
// over a dedicated or shared instance of the same name. It is namespaced and written by users.
// After its deletion, the instance runs until its last Dependency is gone.
type ServiceInstance struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec declares the class, the version and the parameters.
	Spec ServiceInstanceSpec `json:"spec"`
	// Status is the observed state. The control plane writes it.
	Status ServiceInstanceStatus `json:"status,omitzero"`
}

// ServiceInstanceSpec says what to provision.
type ServiceInstanceSpec struct {
	// Class is the name of the ServiceClass. Required.
	Class string `json:"class"`
	// Version selects the server's image, such as "18" or "18.1". The class's own image
	// is used if it has that version, and by default.
	Version string `json:"version,omitempty"`
	// Image replaces the server's image. It needs the same programs and user as the class's image.
	Image string `json:"image,omitempty"`
	// Params holds the parameters. The ServiceClass defines their schema and defaults.
	Params *runtime.RawExtension `json:"params,omitempty"`
	// DeletionPolicy sets what happens to the data when the instance is removed: "retain"
	// (the default) keeps it, and "delete" deletes it.
	DeletionPolicy string `json:"deletionPolicy,omitempty"`
}

// ServiceInstanceStatus is the observed state of a ServiceInstance.
type ServiceInstanceStatus struct {
	// Conditions has the condition Outdated if a change of the class could not be applied.
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// Provisioned lists the objects of the instance, and of the instances that it depends on.
	Provisioned []ProvisionedObject `json:"provisioned,omitempty"`
}

// ClassVersions relates the versions of a class's server to images and to stored data.
type ClassVersions struct {
	// Image is the image of an instance that sets a version, with ${version} in its place. Required.
	Image string `json:"image"`
	// Patterns are regular expressions for images. In the first that matches, the first group
	// is the version of the data format: numbers with dots between them. A plan refuses an
	// image whose format differs from the format of the instance's data.
	Patterns []string `json:"patterns,omitempty"`
	// OpensOlder says that a server upgrades data of an older format by itself.
	OpensOlder bool `json:"opensOlder,omitempty"`
}

// DeepCopyObject implements [runtime.Object].
func (i *ServiceInstance) DeepCopyObject() runtime.Object { return copyJSON(i) }
