package api

const (
	// AnnotationInstance is the "class/name" of the instance that an object of a release
	// was generated for.
	AnnotationInstance = "writ.dev/instance"
	// AnnotationReadyCondition on a custom resource names the condition that must be
	// true for it to be ready.
	AnnotationReadyCondition = "writ.dev/ready-condition"
)

// BlueprintOperator describes what an operator makes of a Blueprint's custom resources. In
// service, secret and the selector's values, ${name} stands for the instance's name.
type BlueprintOperator struct {
	// Service is the name of the Service that consumers connect to. Required.
	Service string `json:"service"`
	// Port is its port. Required.
	Port int32 `json:"port"`
	// TargetPort is the port of its pods. The default is port.
	TargetPort int32 `json:"targetPort,omitempty"`
	// Selector has labels of its pods, for the NetworkPolicies that are written before
	// the Service exists. Required.
	Selector map[string]string `json:"selector"`
	// Secret is the name of the Secret with the credentials. Required.
	Secret string `json:"secret"`
	// Keys maps the binding's entries to keys of that Secret. The default is username
	// and password.
	Keys map[string]string `json:"keys,omitempty"`
	// Entries holds the other entries of the binding.
	Entries map[string]string `json:"entries,omitempty"`
	// ReadyCondition is the condition of the custom resources that is true when the
	// instance serves. The default is "Ready".
	ReadyCondition string `json:"readyCondition,omitempty"`
}

// OperatorInstance records which objects of a release make an operator serve a Dependency.
type OperatorInstance struct {
	// Resources lists the custom resources, in the namespace of the Dependency.
	Resources []ProvisionedObject `json:"resources"`
	// Selector has labels of the pods behind the target.
	Selector map[string]string `json:"selector"`
	// TargetPort is their port.
	TargetPort int32 `json:"targetPort"`
}
