package api

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/object"
)

// Group and Version are the API group and version of Writ's own kinds.
const (
	Group   = "writ.dev"
	Version = "v1alpha1"
)

// The field managers that Writ's programs record in metadata.managedFields.
const (
	// ManagerSystem is the field manager of the controllers and the rest of the
	// control plane.
	ManagerSystem = "writ-controllers"
	// ManagerApply is the field manager of the writ command when it applies releases.
	ManagerApply = "writ"
)

// Annotations, conditions and Event reasons that Writ reads or writes.
const (
	// AnnotationPrune controls what happens to an object that is removed from its
	// release. With "keep", the object is orphaned instead of deleted. With "allow",
	// Git sync deletes a PersistentVolumeClaim or PersistentVolume without approval.
	AnnotationPrune = "writ.dev/prune"
	// AnnotationReplace, set to "allow" in a document, lets a plan replace the
	// object even if that loses data.
	AnnotationReplace = "writ.dev/replace"
	// AnnotationAccept, set to AcceptRestart on a workload, accepts the interruption that
	// each of its rollouts causes.
	AnnotationAccept = "writ.dev/accept"
	// AcceptRestart is the only value of AnnotationAccept.
	AcceptRestart = "restart"
	// AnnotationIgnoreFields in a document lists the paths of fields that keep
	// their live values.
	AnnotationIgnoreFields = "writ.dev/ignore-fields"
	// AnnotationWait, set to "false" in a document, makes an apply report the object as
	// not verified instead of waiting for it.
	AnnotationWait = "writ.dev/wait"
	// AnnotationSettle on a workload is how long a new container without a probe must
	// keep running before an apply counts it as ready, such as "30s".
	AnnotationSettle = "writ.dev/settle"
	// AnnotationHookRun on a hook's object identifies the apply that created it, as
	// NAMESPACE/RELEASE/REVISION/PHASE/DIGEST.
	AnnotationHookRun = "writ.dev/hook-run"
	// AnnotationTransient, set to "true" on a Dependency, says that its consumer
	// exists only while it runs, as a hook does.
	AnnotationTransient = "writ.dev/transient-consumer"
	// AnnotationIncomplete on a Release is the digest of the bundle whose apply
	// stopped partway, on a cluster without transactions.
	AnnotationIncomplete = "writ.dev/incomplete"
	// AnnotationRelease is set on Kubernetes objects that a user who can edit their
	// release's record might not be allowed to change. It names the release as
	// NAMESPACE/NAME, followed by digests of the documents that were last applied.
	AnnotationRelease = "writ.dev/release"
	// AnnotationAuthor on a ReleaseRevision is the user who wrote it, as a SourceUser
	// in JSON. The server sets it, unless the user is in system:masters.
	AnnotationAuthor = "writ.dev/author"
	// ConditionOutdated on a Dependency explains why the latest change of its
	// ServiceClass has not been applied to its instance.
	ConditionOutdated = "Outdated"
	// ConditionGranted on a Pod means that every Grant that names the pod was
	// committed no later than this condition. The node agent starts no container until
	// it is set.
	ConditionGranted = "writ.dev/Granted"
	// MessageAwaitingGrants is the waiting message of a container until its node
	// enforces the pod's grants.
	MessageAwaitingGrants = "the cluster has not resolved the pod's dependencies yet"
	// AnnotationFrom is the consumer workload, such as "Deployment/web", on an Event
	// that records denied access.
	AnnotationFrom = "writ.dev/from"
	// AnnotationTo is the target, as "namespace/service:port", on such an Event.
	AnnotationTo = "writ.dev/to"
	// AnnotationNotPublic on such an Event says why the workload's Dependency on any
	// public host does not cover the target.
	AnnotationNotPublic = "writ.dev/not-public"
	// ReasonUndeclared is the reason of the Event that records denied access to an
	// undeclared target.
	ReasonUndeclared = "UndeclaredAccess"
	// ReasonClosed is the reason of the Event that records declared access that a
	// NetworkPolicy blocks.
	ReasonClosed = "ClosedByNetworkPolicy"
)

// Dependency declares that a workload uses a Service, an external destination or an
// instance of a ServiceClass. DNS lookups and connections to undeclared destinations
// are denied. It is namespaced. Users write it, and the control plane writes its
// status.
type Dependency struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// Spec declares the consumer and its target.
	Spec DependencySpec `json:"spec"`
	// Status is the observed state. The control plane writes it.
	Status DependencyStatus `json:"status,omitempty,omitzero"`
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
	Nodes NodeCounts `json:"nodes,omitempty,omitzero"`
}

// NodeCounts counts the nodes that enforce a Dependency.
type NodeCounts struct {
	// Total is the number of nodes with pods of the consumer or the target.
	Total int32 `json:"total"`
	// Applied is the number of nodes that have confirmed the current rules.
	Applied int32 `json:"applied"`
}

// Grant holds the network rules that nodes enforce for one Dependency, or for a
// workload's access to its own Services. It allows traffic from the consumer's pods
// to the target unless a NetworkPolicy blocks it. It is cluster-scoped and written
// only by the control plane.
type Grant struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// Spec holds the resolved network rules.
	Spec GrantSpec `json:"spec"`
}

// GrantSpec holds network rules that are resolved from the live pods and endpoints.
type GrantSpec struct {
	// Dependency is the Dependency that the Grant enforces, as "namespace/name". It is
	// empty for a workload's access to its own Services, and for access that observe
	// mode allows.
	Dependency string `json:"dependency"`
	// DependencyUID is the UID of the Dependency that the Grant enforces, if any.
	DependencyUID string `json:"dependencyUID"`
	// ConsumerNamespace is the namespace of the consumer.
	ConsumerNamespace string `json:"consumerNamespace"`
	// Consumer is the consuming workload, as "Kind/name", such as "Deployment/web".
	Consumer string `json:"consumer"`
	// ServiceNamespace is the namespace of the target Service.
	ServiceNamespace string `json:"serviceNamespace"`
	// ServiceName is the name of the target Service.
	ServiceName string `json:"serviceName"`
	// ClusterIP is the cluster IP of the target Service. It is empty or "None" if the
	// Service has none or does not exist yet.
	ClusterIP string `json:"clusterIP,omitempty"`
	// Headless says that clusterIP is the stable address of a headless Service. A connection
	// to that address keeps its port.
	Headless bool `json:"headless,omitempty"`
	// Ports lists the allowed ports of the target Service, with their endpoints.
	Ports []GrantPort `json:"ports,omitempty"`
	// From lists the pods of the consumer.
	From []GrantSource `json:"from,omitempty"`
	// Alias is the ExternalName Service that resolves to the target, if any, as
	// "namespace/name".
	Alias string `json:"alias,omitempty"`
	// External lists destinations outside the pod network. An entry without ports allows
	// all ports.
	External []ExternalTarget `json:"external,omitempty"`
	// Public lists the destinations whose host is "*", for any public host. An agent
	// that predates the field ignores it, and so allows nothing. In external, such an
	// agent would take that host to include private addresses.
	Public []ExternalTarget `json:"public,omitempty"`
	// Limits lists the restrictions that NetworkPolicies place on the external
	// destinations.
	Limits []EgressLimit `json:"limits,omitempty"`
	// Observed marks undeclared access that observe mode allows for all pods in a
	// namespace. Nodes record its use.
	Observed bool `json:"observed,omitempty"`
	// Denied is the target, as "namespace/name", if its provider has not consented.
	// The Grant then allows nothing.
	Denied string `json:"denied,omitempty"`
	// Nodes lists the sorted names of the nodes that run pods of the consumer or the
	// target.
	Nodes []string `json:"nodes,omitempty"`
}

// ListExternal returns all destinations outside the pod network: External, then Public.
func (g *GrantSpec) ListExternal() []ExternalTarget {
	if len(g.Public) == 0 {
		return g.External
	}
	return slices.Concat(g.External, g.Public)
}

// Concerns reports whether the named node needs the Grant. A Grant that has pods but
// no Nodes was stored by an earlier version, and concerns every node until it is
// rewritten.
func (g *GrantSpec) Concerns(node string) bool {
	return slices.Contains(g.Nodes, node) || len(g.Nodes) == 0 && len(g.From) > 0
}

// Pods yields the UID and IP address of each pod of the consumer and the target. It
// may yield a pod more than once.
func (g *GrantSpec) Pods(yield func(uid, ip string) bool) {
	for _, f := range g.From {
		if !yield(f.PodUID, f.IP) {
			return
		}
	}
	for _, p := range g.Ports {
		for _, list := range [][]GrantEndpoint{p.Endpoints, p.NotReady} {
			for _, e := range list {
				if !yield(e.PodUID, e.IP) {
					return
				}
			}
		}
	}
}

// GrantPort is one Service port with the endpoints behind it.
type GrantPort struct {
	// Name is the name of the Service port, if it has one.
	Name string `json:"name,omitempty"`
	// Protocol is the protocol of the Service port, such as TCP or UDP.
	Protocol string `json:"protocol"`
	// Port is the Service port number. For every port it is 0, and so is each endpoint's port.
	Port int32 `json:"port"`
	// Endpoints lists the addresses and target ports of the Service's ready pods.
	Endpoints []GrantEndpoint `json:"endpoints,omitempty"`
	// NotReady lists the Service's pods that are starting, unready or terminating, and
	// those that have just left it. They stay reachable so that requests in flight can
	// finish, but are excluded from load balancing and DNS.
	NotReady []GrantEndpoint `json:"notReady,omitempty"`
	// Closed lists the connections that NetworkPolicies block.
	Closed []GrantClosure `json:"closed,omitempty"`
}

// GrantClosure blocks traffic from one set of pods to another.
type GrantClosure struct {
	// From lists the sorted UIDs of the source pods. An empty list matches all pods.
	From []string `json:"from,omitempty"`
	// To lists the sorted UIDs of the destination pods. An empty list matches all
	// pods.
	To []string `json:"to,omitempty"`
	// By is a comma-separated list of the NetworkPolicies that block the traffic, each
	// as "namespace/name".
	By string `json:"by"`
}

// ClosedBy returns the NetworkPolicies that block the pod with UID from from
// connecting to the pod with UID to, in the form of [GrantClosure.By]. It returns ""
// if the connection is allowed. A pod may always connect to itself.
func (p *GrantPort) ClosedBy(from, to string) string {
	if from == to {
		return ""
	}
	has := func(list []string, uid string) bool {
		_, found := slices.BinarySearch(list, uid)
		return found || len(list) == 0
	}
	for _, c := range p.Closed {
		if has(c.From, from) && has(c.To, to) {
			return c.By
		}
	}
	return ""
}

// GrantEndpoint is one backend of a Service port.
type GrantEndpoint struct {
	// IP is the IP address of the endpoint.
	IP string `json:"ip"`
	// Port is the target port on the endpoint.
	Port int32 `json:"port"`
	// PodUID is the UID of the endpoint's pod, if any.
	PodUID string `json:"podUID,omitempty"`
	// Hostname is the pod's DNS hostname in a headless Service, if any.
	Hostname string `json:"hostname,omitempty"`
}

// GrantSource is a pod of the consumer.
type GrantSource struct {
	// IP is the IP address of the pod.
	IP string `json:"ip"`
	// PodUID is the UID of the pod.
	PodUID string `json:"podUID"`
	// Workload is the pod's owner, such as "Deployment/web". It is set in observe mode.
	Workload string `json:"workload,omitempty"`
}

// Release records the latest apply of a configuration, and the inventory that the next
// plan uses for pruning. Every apply also creates a ReleaseRevision. It is namespaced.
// The writ command and Git sync write it on behalf of the user who applies.
type Release struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// Spec records the latest apply and the objects that the release owns.
	Spec ReleaseSpec `json:"spec"`
}

// ReleaseSpec is the state of a release. It is written in the same transaction as the
// objects that it describes.
type ReleaseSpec struct {
	// Application describes the latest apply.
	Application `json:",inline"`
	// Inventory lists every object that the release owns.
	Inventory []InventoryItem `json:"inventory,omitempty"`
	// Transaction is a unique ID for each apply attempt. A client that loses its
	// connection uses it to find out whether the apply was committed.
	Transaction string `json:"transaction,omitempty"`
	// PendingHooks names the hooks that have not succeeded yet: "pre-apply" for the
	// hooks and waves before the next revision, or "post-apply" or "post-delete" for
	// the hooks after this revision. It is empty if none are pending.
	PendingHooks string `json:"pendingHooks,omitempty"`
	// Installing is true if the pending hooks include post-install hooks.
	Installing bool `json:"installing,omitempty"`
	// UnfinishedHooks lists the post-apply hooks of this and earlier revisions that have
	// not succeeded. A rollback to such a revision runs them.
	UnfinishedHooks []UnfinishedHook `json:"unfinishedHooks,omitempty"`
	// Awaiting lists the workloads of other releases' instances that this revision
	// updated and that have not been observed ready yet.
	Awaiting []object.Key `json:"awaiting,omitempty"`
	// MissingApprovals lists the manual approvals that this revision, a rollback, could
	// not restore.
	MissingApprovals []MissingApproval `json:"missingApprovals,omitempty"`
	// AlertOrigins maps each alert, as "NAMESPACE/MONITOR/ALERT", to its source
	// position, such as "app.cue:12:3".
	AlertOrigins map[string]string `json:"alertOrigins,omitempty"`
	// Canary is set while a canary of the next revision is running, and after it has
	// failed.
	Canary *ReleaseCanary `json:"canary,omitempty"`
	// ProtectData is set only in the records of earlier versions, and has no effect.
	ProtectData bool `json:"protectData,omitempty"`
	// ProtectAvailability is set only in the records of earlier versions, and has no effect.
	ProtectAvailability bool `json:"protectAvailability,omitempty"`
	// PodLabel, if set, replaces the release's name in the label writ.dev/release of its
	// pods and policies on Kubernetes. A renamed release keeps its label, so no pod restarts.
	PodLabel string `json:"podLabel,omitempty"`
	// RenamedFrom lists the releases that this release continues, oldest first.
	RenamedFrom []FormerRelease `json:"renamedFrom,omitempty"`
	// Journal is set until every step of the last apply has passed.
	Journal ReleaseJournal `json:"journal,omitempty,omitzero"`
}

// FormerRelease identifies a release at the time that it was renamed.
type FormerRelease struct {
	// Name is the old name.
	Name string `json:"name"`
	// UID is the UID of the old Release.
	UID string `json:"uid"`
	// Revision is the last revision under the old name.
	Revision int64 `json:"revision,omitempty"`
}

// Application records one apply of a release.
type Application struct {
	// Revision is the sequence number of the apply, starting at 1.
	Revision int64 `json:"revision"`
	// Digest identifies the rendered manifests.
	Digest string `json:"digest"`
	// AppliedAt is the time of the apply.
	AppliedAt metav1.Time `json:"appliedAt"`
	// AppliedBy is the user who applied the release.
	AppliedBy string `json:"appliedBy,omitempty"`
	// Source is the origin of the manifests, such as a Git commit.
	Source string `json:"source,omitempty"`
	// Inputs are the values that were passed to the configuration.
	Inputs map[string]string `json:"inputs,omitempty"`
	// Documents holds what a rollback applies: the rendered documents, without the
	// values of Secrets, as a gzipped JSON array. For a large release it is instead a
	// JSON object that names the ConfigMaps holding the array.
	Documents []byte `json:"documents,omitempty"`
	// Rollback is the revision that was restored, if this apply was a rollback.
	Rollback int64 `json:"rollback,omitempty"`
	// Summary counts the changes in the plan.
	Summary PlanSummary `json:"summary,omitzero"`
}

// PlanSummary counts the changes made by an apply.
type PlanSummary struct {
	// Created is the number of objects that were created.
	Created int `json:"created,omitempty"`
	// Changed is the number of objects that were updated in place.
	Changed int `json:"changed,omitempty"`
	// Replaced is the number of objects that were deleted and created again.
	Replaced int `json:"replaced,omitempty"`
	// Deleted is the number of objects that were deleted.
	Deleted int `json:"deleted,omitempty"`
	// Orphaned is the number of objects that were removed from the release but not
	// deleted.
	Orphaned int `json:"orphaned,omitempty"`
	// Opened is the number of network access paths that were granted.
	Opened int `json:"opened,omitempty"`
	// Closed is the number of network access paths that were revoked.
	Closed int `json:"closed,omitempty"`
}

// String formats the nonzero counts, such as "2 created, 1 access opened". It returns
// "nothing" if all are zero.
func (s PlanSummary) String() string {
	var parts []string
	for _, p := range []struct {
		n    int
		what string
	}{
		{s.Created, "created"}, {s.Changed, "changed"}, {s.Replaced, "replaced"},
		{s.Deleted, "deleted"}, {s.Orphaned, "orphaned"},
		{s.Opened, "access opened"}, {s.Closed, "access closed"},
	} {
		if p.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", p.n, p.what))
		}
	}
	if len(parts) == 0 {
		return "nothing"
	}
	return strings.Join(parts, ", ")
}

// ReleaseRevision records one apply of a release, and is named RELEASE.REVISION. It is
// namespaced. The writ command and Git sync write it on behalf of the user who
// applies, in the same transaction as the apply. Revisions beyond the history limit
// are deleted.
type ReleaseRevision struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// Spec records the apply. It is immutable.
	Spec ReleaseRevisionSpec `json:"spec"`
}

// ReleaseRevisionSpec is the immutable record of one apply.
type ReleaseRevisionSpec struct {
	// Release is the name of the Release that the revision belongs to.
	Release string `json:"release"`
	// Application describes the apply.
	Application `json:",inline"`
}

// InventoryItem is one object of a release.
type InventoryItem struct {
	// Group is the API group of the object. It is empty for the core group.
	Group string `json:"group,omitempty"`
	// Kind is the kind of the object.
	Kind string `json:"kind"`
	// Namespace is the namespace of the object. It is empty for a cluster-scoped
	// object.
	Namespace string `json:"namespace,omitempty"`
	// Name is the name of the object.
	Name string `json:"name"`
	// UID is the UID of the object. The server sets it for objects that are created in
	// the same transaction.
	UID string `json:"uid,omitempty"`
	// Origin is the source position of the object, such as "app.cue:12:3".
	Origin string `json:"origin,omitempty"`
	// RetainedFor is set on a Secret that was renamed. It is the last revision that
	// uses the Secret, which is kept as long as a rollback to that revision is
	// possible.
	RetainedFor int64 `json:"retainedFor,omitempty"`
}

// DeepCopyObject implements [runtime.Object].
func (d *Dependency) DeepCopyObject() runtime.Object { return copyJSON(d) }

// DeepCopyObject implements [runtime.Object].
func (g *Grant) DeepCopyObject() runtime.Object { return copyJSON(g) }

// DeepCopyObject implements [runtime.Object].
func (r *ReleaseRevision) DeepCopyObject() runtime.Object { return copyJSON(r) }

// DeepCopyObject implements [runtime.Object].
func (r *Release) DeepCopyObject() runtime.Object { return copyJSON(r) }

// DeepCopy returns an independent copy.
func (d *Dependency) DeepCopy() *Dependency { return copyJSON(d) }

// DeepCopy returns an independent copy.
func (g *Grant) DeepCopy() *Grant { return copyJSON(g) }

// DeepCopy returns an independent copy.
func (r *Release) DeepCopy() *Release { return copyJSON(r) }

func copyJSON[T any](v *T) *T {
	b, err := json.Marshal(v)
	if err != nil {
		panic("api: " + err.Error())
	}
	c := new(T)
	if err := json.Unmarshal(b, c); err != nil {
		panic("api: " + err.Error())
	}
	return c
}
