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

// Group and Version of Writ's own kinds.
const (
	Group   = "writ.dev"
	Version = "v1alpha1"
)

// The names under which Writ's own programs write, in managedFields.
const (
	// ManagerSystem are the controllers and the rest of the control plane.
	ManagerSystem = "writ-controllers"
	// ManagerApply is the command line, as it applies releases.
	ManagerApply = "writ"
)

// Annotations, labels and conditions that Writ itself writes.
const (
	// AnnotationPrune with the value "keep" on an object says that it stays,
	// as nobody's, when its release lets go of it. With "allow", Git sync deletes
	// a claim or volume without approval.
	AnnotationPrune = "writ.dev/prune"
	// AnnotationReplace, set to "allow" in a document, lets a plan replace the
	// object even if that loses data.
	AnnotationReplace = "writ.dev/replace"
	// AnnotationIgnoreFields in a document lists the paths of fields that keep
	// their live values.
	AnnotationIgnoreFields = "writ.dev/ignore-fields"
	// AnnotationHookRun on a hook's object says which apply created it, as
	// NAMESPACE/RELEASE/REVISION/PHASE/DIGEST.
	AnnotationHookRun = "writ.dev/hook-run"
	// AnnotationTransient, set to "true" on a Dependency, says that its consumer
	// exists only while it runs, as a hook does.
	AnnotationTransient = "writ.dev/transient-consumer"
	// AnnotationIncomplete on a Release is the digest of the bundle that was last
	// being applied when that ended halfway, where there are no transactions.
	AnnotationIncomplete = "writ.dev/incomplete"
	// AnnotationRelease is on Kubernetes objects that an editor of their release's
	// record might not be allowed to change. It names the release as NAMESPACE/NAME,
	// followed by digests of the documents that were last applied.
	AnnotationRelease = "writ.dev/release"
	// AnnotationAuthor on a ReleaseRevision is its writer, as a SourceUser in JSON.
	// The server sets it, unless the writer is in system:masters.
	AnnotationAuthor = "writ.dev/author"
	// ConditionOutdated on a Dependency says why its instance lacks the latest
	// change of its class.
	ConditionOutdated = "Outdated"
	// ConditionGranted on a Pod says that every grant naming the pod was
	// committed no later than this condition. A node agent starts no container
	// before it.
	ConditionGranted = "writ.dev/Granted"
	// MessageAwaitingGrants is the waiting message of a container until its node
	// enforces the pod's grants.
	MessageAwaitingGrants = "the cluster has not resolved the pod's dependencies yet"
	// AnnotationFrom and AnnotationTo are on Events of refused access: the
	// consumer workload "Deployment/web" and the target "namespace/service:port".
	AnnotationFrom = "writ.dev/from"
	AnnotationTo   = "writ.dev/to"
	// ReasonUndeclared is the reason of the Event that records refused access,
	// and ReasonClosed that of access which NetworkPolicies refuse although it is
	// declared.
	ReasonUndeclared = "UndeclaredAccess"
	ReasonClosed     = "ClosedByNetworkPolicy"
)

// Dependency declares that a workload uses a Service or an external destination. DNS
// lookups and connections to undeclared destinations are denied.
type Dependency struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              DependencySpec   `json:"spec"`
	Status            DependencyStatus `json:"status,omitempty,omitzero"`
}

// DependencySpec identifies the consumer and its target.
type DependencySpec struct {
	// Consumer is a workload in the same namespace.
	Consumer WorkloadReference `json:"consumer"`
	Target   DependencyTarget  `json:"target"`
	// Start sets what the consumer's containers wait for before starting: "none"
	// (default) waits only for the network rules, and "ready" also waits for a ready
	// endpoint of the target.
	Start string `json:"start,omitempty"`
	// BindingName is the directory of an instance's credentials; the default is the name.
	BindingName string `json:"bindingName,omitempty"`
	// DeletionPolicy is "retain" (default), or "delete" to delete a provisioned
	// instance's PersistentVolumeClaims with it.
	DeletionPolicy string `json:"deletionPolicy,omitempty"`
	// Mode is "enforce", the default. Observe mode is set per namespace.
	Mode string `json:"mode,omitempty"`
}

// WorkloadReference names a workload.
type WorkloadReference struct {
	// Kind and Name identify the workload, such as a Deployment.
	Kind string `json:"kind"`
	Name string `json:"name"`
}

// DependencyTarget is a Service, an external destination, or an instance of a class.
type DependencyTarget struct {
	Service  *ServiceTarget  `json:"service,omitempty"`
	External *ExternalTarget `json:"external,omitempty"`
	// Class is a ServiceClass.
	Class string `json:"class,omitempty"`
	// Instance is "dedicated" (default), "shared", "exact" (default with an offer) or "any".
	Instance string `json:"instance,omitempty"`
	// Offer is the exact instance.
	Offer *OfferReference `json:"offer,omitempty"`
	// Where has the labels of any instance. The key "namespace" matches the Offer's namespace.
	Where *map[string]string `json:"where,omitempty"`
	// Key tells the shared instances of a namespace apart.
	Key string `json:"key,omitempty"`
	// Params are the parameters of a dedicated or shared instance.
	Params *runtime.RawExtension `json:"params,omitempty"`
}

// ServiceTarget is a Service of the same cluster; it need not exist yet.
type ServiceTarget struct {
	// Namespace defaults to the dependency's.
	Namespace string `json:"namespace,omitempty"`
	// Name is the name of the Service.
	Name string `json:"name"`
	// Ports are names or numbers of the Service's ports; empty means all.
	Ports []PortName `json:"ports,omitempty"`
}

// PortName is a Service port's name, or its number as decimal text. In JSON a
// number or a string is accepted.
type PortName string

// UnmarshalJSON accepts 6379 and "6379" alike.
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

// DependencyStatus is written by the control plane.
type DependencyStatus struct {
	// Phase is Pending, AwaitingConsent, Denied, Ready or Degraded.
	Phase string `json:"phase,omitempty"`
	// Conditions explain the phase.
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// Consent cannot be written by clients.
	Consent *Consent `json:"consent,omitempty"`
	// Offer is the instance of a class.
	Offer *PinnedOffer `json:"offer,omitempty"`
	// Provisioned lists what was made for the Dependency, transitively.
	Provisioned []ProvisionedObject `json:"provisioned,omitempty"`
	// Nodes shows how far the latest change of the network rules has spread.
	Nodes NodeCounts `json:"nodes,omitempty,omitzero"`
}

// NodeCounts counts the nodes that enforce a Dependency.
type NodeCounts struct {
	// Total is the number of nodes with pods of the consumer or the target.
	Total int32 `json:"total"`
	// Applied is how many of them have confirmed the current rules.
	Applied int32 `json:"applied"`
}

// Grant holds the network rules that nodes enforce for one Dependency, or for a
// workload's access to its own Services. It allows traffic from the consumer's pods
// to the target unless a NetworkPolicy blocks it. It is cluster-scoped and written
// only by the control plane.
type Grant struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              GrantSpec `json:"spec"`
}

// GrantSpec is resolved from the live pods and endpoints.
type GrantSpec struct {
	// Dependency is "namespace/name" and DependencyUID its UID.
	Dependency    string `json:"dependency"`
	DependencyUID string `json:"dependencyUID"`
	// Consumer is "Deployment/web", in ConsumerNamespace.
	ConsumerNamespace string `json:"consumerNamespace"`
	Consumer          string `json:"consumer"`
	// ServiceName, in ServiceNamespace, is the target; ClusterIP is empty or "None"
	// when it has none, or the Service does not exist yet.
	ServiceNamespace string      `json:"serviceNamespace"`
	ServiceName      string      `json:"serviceName"`
	ClusterIP        string      `json:"clusterIP,omitempty"`
	Ports            []GrantPort `json:"ports,omitempty"`
	// From are the pods of the consumer.
	From []GrantSource `json:"from,omitempty"`
	// Alias is the ExternalName Service, "namespace/name", that resolves to the target.
	Alias string `json:"alias,omitempty"`
	// External lists destinations outside the pod network. An entry without ports allows
	// all ports.
	External []ExternalTarget `json:"external,omitempty"`
	// Limits are the NetworkPolicy restrictions on External.
	Limits []EgressLimit `json:"limits,omitempty"`
	// Observed marks undeclared access that observe mode allows for all pods in a
	// namespace. Nodes record its use.
	Observed bool `json:"observed,omitempty"`
	// Denied is the target, "namespace/name", if its provider has not consented. The
	// Grant then allows nothing.
	Denied string `json:"denied,omitempty"`
	// Nodes are the sorted names of the nodes that run the pods on either end.
	Nodes []string `json:"nodes,omitempty"`
}

// Concerns reports whether a node needs the Grant. One with pods and no Nodes was
// stored by an earlier version, and concerns all until it is rewritten.
func (g *GrantSpec) Concerns(node string) bool {
	return slices.Contains(g.Nodes, node) || len(g.Nodes) == 0 && len(g.From) > 0
}

// Pods yields the UID and address of the pods on either end, some repeatedly.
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
	// Name and Protocol are copied from the Service port.
	Name     string `json:"name,omitempty"`
	Protocol string `json:"protocol"`
	// Port is the Service port number.
	Port int32 `json:"port"`
	// Endpoints are the ready pods' addresses and target ports.
	Endpoints []GrantEndpoint `json:"endpoints,omitempty"`
	// NotReady lists the Service's pods that are starting, unready or terminating. They
	// stay reachable so that requests in flight can finish, but are excluded from load
	// balancing and DNS.
	NotReady []GrantEndpoint `json:"notReady,omitempty"`
	// Closed lists the connections that NetworkPolicies block.
	Closed []GrantClosure `json:"closed,omitempty"`
}

// GrantClosure blocks traffic from the pods in From to the pods in To. Both are
// sorted lists of UIDs; an empty list matches all pods.
type GrantClosure struct {
	From []string `json:"from,omitempty"`
	To   []string `json:"to,omitempty"`
	// By is a comma-separated list of NetworkPolicies, each as "namespace/name".
	By string `json:"by"`
}

// ClosedBy names the NetworkPolicies that keep one pod from another, by their
// UIDs; "" if it may connect. Nothing keeps a pod from itself.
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

// GrantEndpoint is one backend.
type GrantEndpoint struct {
	// IP and Port are the endpoint's address, and PodUID is the UID of its pod.
	IP     string `json:"ip"`
	Port   int32  `json:"port"`
	PodUID string `json:"podUID,omitempty"`
	// Hostname is the pod's DNS hostname in a headless Service, if any.
	Hostname string `json:"hostname,omitempty"`
}

// GrantSource is a pod of the consumer.
type GrantSource struct {
	// IP is the pod's address, PodUID its UID.
	IP     string `json:"ip"`
	PodUID string `json:"podUID"`
	// Workload is the pod's owner, such as "Deployment/web". It is set in observe mode.
	Workload string `json:"workload,omitempty"`
}

// Release records the latest apply of a configuration and the inventory that the
// next plan uses for pruning. Every apply also creates a ReleaseRevision.
type Release struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              ReleaseSpec `json:"spec"`
}

// ReleaseSpec is written in the same transaction as the objects it describes.
type ReleaseSpec struct {
	Application `json:",inline"`
	// Inventory names every object that the release owns.
	Inventory []InventoryItem `json:"inventory,omitempty"`
	// Transaction is a unique ID for each apply attempt. A client that loses its
	// connection uses it to find out whether the apply was committed.
	Transaction string `json:"transaction,omitempty"`
	// PendingHooks is "pre-apply" while the hooks and waves before the next revision have
	// yet to succeed, and "post-apply" or "post-delete" while the hooks after this one have.
	PendingHooks string `json:"pendingHooks,omitempty"`
	// Installing says that post-install hooks are among those that are pending.
	Installing bool `json:"installing,omitempty"`
	// Awaiting are the workloads of other releases' instances that this revision has
	// updated, until they have been seen ready.
	Awaiting []object.Key `json:"awaiting,omitempty"`
	// AlertOrigins has the source position of each alert, in the form of
	// InventoryItem.Origin, by "NAMESPACE/MONITOR/ALERT".
	AlertOrigins map[string]string `json:"alertOrigins,omitempty"`
	// Canary is set while the next revision has a canary, and after that has failed.
	Canary *ReleaseCanary `json:"canary,omitempty"`
}

// Application records one apply of a release.
type Application struct {
	// Revision is the sequence number of the apply, starting at 1.
	Revision int64 `json:"revision"`
	// Digest identifies the rendered manifests. AppliedAt and AppliedBy record the time
	// and the user.
	Digest    string      `json:"digest"`
	AppliedAt metav1.Time `json:"appliedAt"`
	AppliedBy string      `json:"appliedBy,omitempty"`
	// Source is the origin of the manifests, such as a Git commit.
	Source string `json:"source,omitempty"`
	// Inputs are the values that were passed to the configuration.
	Inputs map[string]string `json:"inputs,omitempty"`
	// Documents is the gzipped JSON array of the documents as rendered, without
	// the values of Secrets: what a rollback applies. For a large release it is
	// instead a JSON object that names the ConfigMaps holding the array.
	Documents []byte `json:"documents,omitempty"`
	// Rollback is the revision that was restored, if this apply was a rollback.
	Rollback int64 `json:"rollback,omitempty"`
	// Summary counts the changes in the plan.
	Summary PlanSummary `json:"summary,omitzero"`
}

// PlanSummary counts the changes made by an apply.
type PlanSummary struct {
	// Created, Changed, Replaced, Deleted and Orphaned are object counts.
	Created  int `json:"created,omitempty"`
	Changed  int `json:"changed,omitempty"`
	Replaced int `json:"replaced,omitempty"`
	Deleted  int `json:"deleted,omitempty"`
	Orphaned int `json:"orphaned,omitempty"`
	// Opened and Closed count the network access that was granted and revoked.
	Opened int `json:"opened,omitempty"`
	Closed int `json:"closed,omitempty"`
}

// String is the summary in words: "2 created, 1 access opened".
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

// ReleaseRevision records one apply of a release and is named "release.revision". It
// is written in the same transaction as the apply. Revisions beyond the history
// limit are deleted.
type ReleaseRevision struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              ReleaseRevisionSpec `json:"spec"`
}

// ReleaseRevisionSpec is immutable.
type ReleaseRevisionSpec struct {
	// Release is the name of the release.
	Release     string `json:"release"`
	Application `json:",inline"`
}

// InventoryItem is one object of a release.
type InventoryItem struct {
	// Group, Kind, Namespace and Name identify the object.
	Group     string `json:"group,omitempty"`
	Kind      string `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	// UID is set by the server for objects created in the same transaction.
	UID string `json:"uid,omitempty"`
	// Origin is the source position "app.cue:12:3".
	Origin string `json:"origin,omitempty"`
	// RetainedFor is set on a renamed Secret. It is the last revision that uses
	// the Secret, which stays as long as that revision can be rolled back to.
	RetainedFor int64 `json:"retainedFor,omitempty"`
}

// DeepCopyObject copies through JSON: these kinds are small and rare.
func (d *Dependency) DeepCopyObject() runtime.Object { return copyJSON(d) }

// DeepCopyObject copies through JSON.
func (g *Grant) DeepCopyObject() runtime.Object { return copyJSON(g) }

// DeepCopyObject copies through JSON.
func (r *ReleaseRevision) DeepCopyObject() runtime.Object { return copyJSON(r) }

// DeepCopyObject copies through JSON.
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
