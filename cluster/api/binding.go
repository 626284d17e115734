package api

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

const (
	// AnnotationBindings on a pod makes its node mount the pod's BindingFiles. The
	// server adds it to new pods of the consumers and providers of a ServiceClass.
	AnnotationBindings = "writ.dev/bindings"
	// AnnotationVariables on a pod template is a digest of the Dependencies that set
	// its variables. Rendering adds it, so that a change of them is a rollout.
	AnnotationVariables = "writ.dev/variables"
	// AnnotationRestarted on a pod template changes when the values of those variables
	// do, as in a rotation. The control plane writes it.
	AnnotationRestarted = "writ.dev/restarted"
	// ManagerBindings is the field manager that does so.
	ManagerBindings = "writ-bindings"
	// ConditionRestarting on a Dependency means that pods of its consumer are being
	// replaced, because they have old values of its variables.
	ConditionRestarting = "Restarting"
	// AnnotationRotate on a Dependency requests a new password whenever its value
	// changes.
	AnnotationRotate = "writ.dev/rotate"
	// RotateNow is a suffix for the value of AnnotationRotate that revokes the old
	// passwords immediately.
	RotateNow = "/now"
	// RotateWithoutDelay is a value of AnnotationRotate for a consumer that retries its login.
	// It gets the password at once, possibly before the provider does.
	RotateWithoutDelay = "writ.dev/without-delay"
	// PathBindingFiles, followed by "namespace/pod", serves a pod's BindingFiles to
	// its node.
	PathBindingFiles = "/writ/v1/binding-files/"
	// BindingRootVariable is the environment variable that holds the directory of a
	// container's bindings.
	BindingRootVariable = "SERVICE_BINDING_ROOT"
	// DefaultBindingRoot is the default value of BindingRootVariable.
	DefaultBindingRoot = "/bindings"
	// ConsumersPath is the directory in which a provider's pods find the credentials
	// that they must accept.
	ConsumersPath = "/var/run/secrets/writ.dev/consumers"
	// IdentityFile is the name of the JWT in a binding.
	IdentityFile = "identity.jwt"
	// IdentityRenewal is how often that token is renewed, which is half of its
	// lifetime.
	IdentityRenewal = 10 * time.Minute
	// DefaultOverlap is how long an old password stays valid, unless its class says otherwise.
	DefaultOverlap = time.Hour
	// BindingRefresh is how often a node fetches a pod's BindingFiles.
	BindingRefresh = 5 * time.Second
)

// Binding ties the Dependency of the same name to an instance of a ServiceClass. It
// holds no secrets. It is namespaced and written only by the control plane.
type Binding struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec identifies the instance and the state of the consumer's credentials.
	Spec BindingSpec `json:"spec"`
}

// BindingSpec is resolved from the Dependency by the control plane.
type BindingSpec struct {
	// DependencyUID is the UID of the Dependency that the Binding belongs to.
	DependencyUID string `json:"dependencyUID"`
	// ConsumerUID is the UID of the consuming workload.
	ConsumerUID string `json:"consumerUID"`
	// Offer is the instance that the Dependency is bound to.
	Offer PinnedOffer `json:"offer"`
	// Chain lists the workloads whose Dependencies led to the Binding, each as
	// "namespace/Kind/name", from the originating workload to the consumer.
	Chain []string `json:"chain"`
	// Credentials lists the credentials that the provider accepts, oldest first.
	Credentials []Credential `json:"credentials"`
	// Active is the generation of the credential that the consumer has. It is 0 until
	// the provider knows the first credential.
	Active int32 `json:"active"`
	// Rotation is the last handled value of the Dependency's writ.dev/rotate
	// annotation.
	Rotation string `json:"rotation,omitempty"`
}

// Credential identifies one user name and password, without containing them.
type Credential struct {
	// Generation is the sequence number of the credential, starting at 1.
	Generation int32 `json:"generation"`
	// ActiveFrom is the time at which the consumer receives the credential.
	ActiveFrom metav1.Time `json:"activeFrom"`
	// Salt is a random value from a rotation. It keeps a generation that is issued again
	// after a restore from having the same user name and password. It is not a secret.
	Salt string `json:"salt,omitempty"`
}

// BindingFiles holds the files that a node mounts into a pod for its bindings. The
// maps of files are from a relative path to the contents.
type BindingFiles struct {
	// Bindings holds one directory for each Dependency of the pod's workload.
	Bindings map[string]string `json:"bindings"`
	// Consumers holds the password of each user that a provider must accept.
	Consumers map[string]string `json:"consumers"`
	// Variables holds the environment variables of the pod's containers.
	Variables map[string]string `json:"variables,omitempty"`
	// Incomplete says why Bindings and Variables must not be used, if so.
	Incomplete string `json:"incomplete,omitempty"`
}

// DeepCopyObject implements [runtime.Object].
func (b *Binding) DeepCopyObject() runtime.Object { return copyJSON(b) }
