package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/cutoff"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang/diag"
)

// Impact is what a plan does to data, connections and pods.
type Impact struct {
	// Risks lists the harms that the plan does.
	Risks []Risk `json:"risks,omitempty"`
	// Interruptions lists what will be unavailable during the apply. No other request fails
	// because of the order of its changes.
	Interruptions []Interruption `json:"interruptions,omitempty"`
	// Opened lists the connections that the plan newly allows.
	Opened []Access `json:"opened,omitempty"`
	// Closed lists the connections that the plan no longer allows.
	Closed []Access `json:"closed,omitempty"`
	// CutOffs lists the known callers that lose a connection on Kubernetes.
	CutOffs []cutoff.CutOff `json:"cutOffs,omitempty"`
	// Isolations lists the running workloads that policies begin to isolate, unless observations
	// show all their connections.
	Isolations []Isolation `json:"isolations,omitempty"`
	// ProviderChanges lists the Dependencies that another server will serve.
	ProviderChanges []ProviderChange `json:"providerChanges,omitempty"`
	// LeftData lists the data that the application no longer sees.
	LeftData []LeftData `json:"leftData,omitempty"`
	// Closures lists the objects that are created and removed with instances.
	Closures []Closure `json:"closures,omitempty"`
	// ReusedClaims lists the claims of earlier instances that new instances take over, with their data.
	ReusedClaims []object.Key `json:"reusedClaims,omitempty"`
	// UnusedClaims lists the claims that the release no longer uses after the plan. They keep their data.
	UnusedClaims []object.Key `json:"unusedClaims,omitempty"`
	// MissingApprovals lists the manual approvals that a rollback cannot restore. The
	// release is not ready without them.
	MissingApprovals []api.MissingApproval `json:"missingApprovals,omitempty"`
	// Rollouts lists the workloads whose pods start or stop.
	Rollouts []Rollout `json:"rollouts,omitempty"`
	// Capacity lists the resources whose total requests change.
	Capacity []Capacity `json:"capacity,omitempty"`
}

// Isolation is the start of enforcement for the running pods of a namespace.
type Isolation struct {
	Namespace string `json:"namespace"`
	// Workloads has their kinds and names.
	Workloads []string `json:"workloads"`
}

// Risk is a harm that applying a plan does. Unless something has accepted it, the apply needs
// consent to its name.
type Risk struct {
	// Name identifies the harm and what it befalls, such as "delete:pvc/uploads". The
	// interruptions of one object share a name, and so do the cut-offs of one caller.
	Name string `json:"name"`
	// Kind is the type of harm.
	Kind RiskKind `json:"kind"`
	// Source is the object of the plan whose change causes it, if a single object does.
	Source object.Key `json:"source,omitzero"`
	// Text says what the plan does. For an interruption, it says what is unavailable, and why.
	Text string `json:"text"`
	// Details say what is affected, and how to avoid the risk.
	Details []string `json:"details,omitempty"`
	// AcceptedBy names the setting or the annotation because of which it needs no consent.
	AcceptedBy string `json:"acceptedBy,omitempty"`
}

// Describe returns a phrase that follows a subject such as "the plan".
func (r Risk) Describe() string {
	if r.Kind == RiskInterruption {
		return "interrupts " + r.Text
	}
	return r.Text
}

// RiskKind classifies a [Risk].
type RiskKind string

// The kinds of a [Risk].
const (
	// RiskDataLoss is the deletion of data.
	RiskDataLoss RiskKind = "dataLoss"
	// RiskLeftData is the move of a workload to other or empty storage.
	RiskLeftData RiskKind = "leftData"
	// RiskInterruption means that requests may fail during the apply.
	RiskInterruption RiskKind = "interruption"
	// RiskCutOff means that a known caller loses a connection, or that unknown callers may.
	RiskCutOff RiskKind = "cutOff"
	// RiskMassDeletion is the deletion of all or most of a release's objects.
	RiskMassDeletion RiskKind = "massDeletion"
)

// Waiver accepts all risks of some kinds, for a release that is disposable.
type Waiver struct {
	// By becomes [Risk.AcceptedBy].
	By    string
	Kinds []RiskKind
}

// NameRisks returns the distinct names of some risks, in their order.
func NameRisks(risks []Risk) (names []string) {
	for _, r := range risks {
		if !slices.Contains(names, r.Name) {
			names = append(names, r.Name)
		}
	}
	return names
}

// FormatAcceptFlags returns the flags that accept some risks.
func FormatAcceptFlags(risks []Risk) string {
	var flags []string
	for _, name := range NameRisks(risks) {
		flags = append(flags, "--accept "+shellword.Quote(name))
	}
	return strings.Join(flags, " ")
}

// Interruption is something that will be unavailable during an apply, in whatever order its
// changes are made.
type Interruption struct {
	// Key identifies the workload or the Service whose requests fail.
	Key object.Key `json:"key"`
	// Reason classifies the cause, such as Restart or NoOverlap.
	Reason string `json:"reason"`
	// Why explains the cause, and Hint how to avoid it.
	Why  string `json:"why"`
	Hint string `json:"hint"`
	// Workloads lists the workloads of the release that depend on it, directly or not.
	Workloads []object.Key `json:"workloads,omitempty"`
	// Hosts lists the public hosts that depend on it.
	Hosts []string `json:"hosts,omitempty"`
}

// String returns what is unavailable, and why.
func (i Interruption) String() string { return fmt.Sprintf("%s: %s", i.Key, i.Why) }

// DescribeDependents names the hosts and the workloads that depend on it, or returns "".
func (i Interruption) DescribeDependents() string {
	var parts []string
	for _, names := range [][]string{i.Hosts, manifest.FormatKeys(i.Workloads)} {
		if len(names) > 0 {
			parts = append(parts, display.ListSome(names))
		}
	}
	return strings.Join(parts, "; ")
}

// ListDetails returns the clauses that follow [Interruption.String] in a plan: what depends on
// it, if anything does, and how to avoid it.
func (i Interruption) ListDetails() (details []string) {
	if dependents := i.DescribeDependents(); dependents != "" {
		details = append(details, "this affects "+dependents)
	}
	return append(details, "to avoid it: "+i.Hint)
}

// Access is a network connection that a consumer is allowed to make.
type Access struct {
	// Namespace is the consumer's namespace.
	Namespace string `json:"namespace"`
	// Consumer is the workload that connects, such as "Deployment/web".
	Consumer string `json:"consumer"`
	// Target is the destination, such as "default/store:6379". A target without a port
	// means all ports.
	Target string `json:"target"`
	// Backend is the workload behind a Service, as "Kind/name" in the Service's
	// namespace, and Port is the port of its pods. Both are zero if none is known.
	Backend string `json:"backend,omitempty"`
	Port    int32  `json:"port,omitempty"`
	// Protocol is set if it is not TCP and Target does not name it.
	Protocol string `json:"protocol,omitempty"`
	// Indirect reports whether the connection opens or closes because of another
	// change, such as to a selector, a port or a NetworkPolicy, and not because its
	// declaration was added or removed.
	Indirect bool `json:"indirect,omitempty"`
	// Unmanaged reports whether no declaration of the release names the consumer. Consumer may
	// then be "*", "pods(SELECTOR)" or an address range. Both it and Namespace are "*" for every source.
	Unmanaged bool `json:"unmanaged,omitempty"`
	// Blocked, if set, says why the connection fails on Kubernetes although the release
	// allows its own end of it.
	Blocked string `json:"blocked,omitempty"`
	// Pos is the source position of the cause, if known.
	Pos diag.Position `json:"pos,omitzero"`
}

// FormatTarget returns Target for display, followed by the backend, its port and the
// protocol if they are set.
func (a Access) FormatTarget() string {
	if a.IsAnyPublicHost() {
		_, port, _ := strings.Cut(a.Target, ":")
		return "ANY PUBLIC HOST on " + strings.TrimSuffix(cmp.Or(port, "all ports")+"/"+a.Protocol, "/")
	}

	text := a.Target
	if a.Backend != "" && strings.HasSuffix(a.Target, ":*") {
		text += " at " + a.Backend + ":*"
	} else if a.Backend != "" {
		text += fmt.Sprintf(" at %s:%d", a.Backend, a.Port)
	}
	return strings.TrimSuffix(text+"/"+a.Protocol, "/")
}

// IsAnyPublicHost reports whether Target stands for every public host, as "*:443" does.
func (a Access) IsAnyPublicHost() bool {
	host, _, _ := strings.Cut(a.Target, ":")
	return host == api.AnyPublicHost
}

// FormatConsumer returns Namespace and Consumer for display.
func (a Access) FormatConsumer() string {
	if a.Unmanaged && a.Namespace == "*" && a.Consumer == "*" {
		return "every source"
	}
	return strings.TrimPrefix(a.Namespace+"/"+a.Consumer, "/")
}

// DescribeOpened returns the sentence about an entry of [Plan.Opened].
func (a Access) DescribeOpened() string {
	if a.Blocked != "" {
		return fmt.Sprintf("%s is allowed %s by this release, but cannot reach it: %s", a.FormatConsumer(), a.FormatTarget(), a.Blocked)
	}
	return a.FormatConsumer() + " may now reach " + a.FormatTarget()
}

// ProviderChange says that another server will serve a Dependency on a class. Writ moves
// no data between them.
type ProviderChange struct {
	// Dependency identifies the Dependency as "namespace/name".
	Dependency string `json:"dependency"`
	// Old and New describe the providers.
	Old string `json:"old"`
	New string `json:"new"`
	// DeletesData says that the old provider's data is deleted with its last consumer.
	DeletesData bool `json:"deletesData,omitempty"`
}

// Describe returns a phrase that follows the name of the Dependency.
func (c ProviderChange) Describe() string {
	fate := "the old data is kept"
	if c.DeletesData {
		fate = "the old data is deleted with its last consumer"
	}
	return fmt.Sprintf("moves from %s to %s; data does not move, and %s", c.Old, c.New, fate)
}

// LeftData is data that a workload no longer sees after a change, because it moves to another
// instance, provider or volume. Each is a [Risk].
type LeftData struct {
	// Store describes the instance, the existing service or the claim that has the data.
	Store string `json:"store"`
	// Key identifies the store: as a ServiceInstance, as its first Dependency, or as a claim.
	Key object.Key `json:"key,omitzero"`
	// Source is the object that declared or used the store.
	Source object.Key `json:"source"`
	// Why says what the change does.
	Why string `json:"why"`
	// Hint says how to keep the data in use.
	Hint string `json:"hint"`
}

// Closure lists the objects that are created or removed with one instance, transitively.
type Closure struct {
	// Instance identifies the instance as "namespace/name".
	Instance string `json:"instance,omitempty"`
	// Dependency identifies, as "namespace/name", a Dependency with which the instance comes or
	// goes. It is empty if a ServiceInstance decides that.
	Dependency string `json:"dependency"`
	// Added lists the objects that are provisioned.
	Added []api.ProvisionedObject `json:"added,omitempty"`
	// Released lists the objects that nothing uses any longer.
	Released []api.ProvisionedObject `json:"released,omitempty"`
}

// FindHolder returns the key of the closure's Dependency or ServiceInstance.
func (c *Closure) FindHolder() object.Key {
	namespace, name, _ := strings.Cut(cmp.Or(c.Dependency, c.Instance), "/")
	if c.Dependency == "" {
		return api.ServiceInstanceKind.Key(namespace, name)
	}
	return api.DependencyKind.Key(namespace, name)
}

// ListReleasedClaims returns the claims that the plan deletes with a Dependency or a ServiceInstance.
func (p *Impact) ListReleasedClaims(holder object.Key) (claims []object.Key) {
	for _, c := range p.Closures {
		if c.FindHolder() != holder {
			continue
		}
		for _, o := range c.Released {
			if o.Kind == api.PersistentVolumeClaim.Kind && !o.Retained {
				claims = append(claims, o.Key(holder.Namespace))
			}
		}
	}
	return claims
}

// Rollout describes a workload whose pods start, stop or are replaced.
type Rollout struct {
	// Key identifies the workload.
	Key object.Key `json:"key"`
	// Starts is the number of pods that start, including replacements.
	Starts int64 `json:"starts,omitempty"`
	// Stops is the number of pods that stop, including those that are replaced.
	Stops int64 `json:"stops,omitempty"`
	// Path is the first of the user's changed fields that cause running pods to be replaced, if any.
	Path string `json:"path,omitempty"`
	// Pos is the source position of that change.
	Pos diag.Position `json:"pos,omitzero"`
	// Sources lists the ConfigMaps and Secrets whose new values cause that.
	Sources []object.Key `json:"sources,omitempty"`
	// Provisioned is set for a workload of a provisioned instance.
	Provisioned bool `json:"provisioned,omitempty"`
	// Rebound is set if the server replaces the pods, because their Dependencies' variables change.
	Rebound bool `json:"rebound,omitempty"`
	// PerNode is set for a new DaemonSet, whose number of pods is not known yet.
	PerNode bool `json:"perNode,omitempty"`
}

// ChangesPods reports whether any pod starts or stops.
func (r Rollout) ChangesPods() bool { return r.Starts+r.Stops > 0 || r.PerNode }

// Capacity is the total request for one resource by all pods of a plan's workloads.
type Capacity struct {
	// Resource is the resource's name, such as "cpu" or "memory".
	Resource string `json:"resource"`
	// Before is the total before the apply, as a Kubernetes quantity such as "500m".
	Before string `json:"before"`
	// After is the total after the apply, as a Kubernetes quantity.
	After string `json:"after"`
}
